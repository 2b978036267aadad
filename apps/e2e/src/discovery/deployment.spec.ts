/** `doctor` and the console's overview show the gateways and the state of discovery. */
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { conclavectl } from '../testing/cluster/membership.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { DiscoveryEnvironment } from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { healthy, startApp, until } from '../testing/process.js';

const WAIT_MS = 60_000;

let environment: DiscoveryEnvironment;
let page: ConsolePage | undefined;

beforeEach(() => {
  environment = new DiscoveryEnvironment();
});

afterEach(async () => {
  await page?.close();
  await environment.stop();
});

async function startGateway(name: string, flags: string[]): Promise<void> {
  const { clientUrl } = await environment.reserve(name);
  const gateway = startApp('gateway', [
    '--name',
    name,
    '--listen-client-urls',
    clientUrl,
    ...flags,
  ]);
  environment.keep(gateway);
  await healthy({ name, clientUrl, process: gateway });
}

testWithPrograms('chromium')('shows the gateways, and an outage of discovery', async () => {
  const [port = 0] = await freePorts(1);
  const service = await environment.startDiscovery(port, ['--initial-tokens', 'my-cluster=1']);
  const flags = ['--discovery', `http://127.0.0.1:${port}/my-cluster`];
  const member = await environment.startMember('conclave', 'n1', flags);
  await Promise.all([startGateway('g1', flags), startGateway('g2', flags)]);
  const doctor = async (...args: string[]): Promise<string> =>
    (await conclavectl(member.clientUrl, ['doctor', ...args])).stdout;
  const shows = (text: string): Promise<void> =>
    until(`doctor shows ${text}`, async () => (await doctor()).includes(text), WAIT_MS);

  await shows('\ndiscovery: membership published by n1\n');
  expect(await doctor()).toMatch(
    /^gateways: 2 connected\n {2}g1 at 127.0.0.1: version \d+\.\d+\.\d+.*, connected to n1\n {2}g2 at 127.0.0.1: version \d/m,
  );
  page = await ConsolePage.open(member.clientUrl);
  await page.waitForText(/g1\s+127[^\n]* version \d[^]*g2\s+127[^\n]* version \d/);
  await page.waitForText(/Discovery\s+State\s+membership published by n1/);

  await service.stop('SIGKILL');
  await page.waitForText(/failing on n1 since .*; the discovery service is unreachable/);
  await page.saveScreenshots('overview-deployment');
  expect(await page.violations()).toEqual([]);
  expect(JSON.parse(await doctor('-w', 'json'))).toMatchObject({
    gateways: [
      { name: 'g1', version: expect.stringMatching(/^\d/), members: ['n1'] },
      { name: 'g2', version: expect.stringMatching(/^\d/), addresses: ['127.0.0.1'] },
    ],
    discovery: { state: 'failing', leader: 'n1', cause: 'unreachable', since: expect.any(String) },
  });
  await environment.startDiscovery(port);
  await shows('membership published');
});
