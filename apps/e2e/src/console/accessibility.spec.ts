/**
 * Checks every console page in both themes and at phone width for serious accessibility violations
 * and horizontal scrolling. `CONCLAVE_PICTURES=FOLDER` saves a screenshot of each.
 */
import { Client } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { ConsolePage } from '../testing/console/console-page.js';

jest.setTimeout(600_000);
const withBrowser = testWithPrograms('chromium');

/** The route, a text that shows that the page has loaded, and the screenshot name. */
const PAGES = [
  ['overview', 'Tolerates', 'overview'],
  ['keys?at=app/&key=app/config', 'JSON (detected)', 'keys'],
  ['history?key=app/config', 'created', 'history'],
  ['live?view=changes&at=app/', 'Watching', 'live-changes'],
  ['live?view=locks', 'jobs/nightly', 'live-locks'],
  ['live?view=leases', 'Attached keys', 'live-leases'],
  ['members', /Safe to restart\?[^]*Connected to[^]* started /, 'members'],
  ['access?user=ann', 'app/', 'access'],
  ['slow', 'slowest', 'slow'],
] as const;

let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1, flags: ['--bcrypt-cost=4'] });
  await ctl('role add app', 'role grant-permission app --prefix=true readwrite app/');
  await ctl('user add root:secret', 'user grant-role root root');
  await ctl('user add ann:secret', 'user grant-role ann app', 'auth enable');
  const clientUrl = cluster.gateways[0]?.clientUrl ?? '';
  client = new Client({ endpoints: clientUrl, user: { name: 'root', password: 'secret' } });
  const config = { host: 'app.example', port: 443, features: { search: true } };
  for (const port of [443, 8443]) {
    await client.kv.put('app/config', JSON.stringify({ ...config, port }));
  }
  for (let i = 0; i < 40; i++) await client.kv.put(`app/instance/${i}`, `10.0.0.${i}:8080`);
  await client.acquire('jobs/nightly', { value: 'worker-1' });
});

afterAll(async () => {
  client?.close();
  await cluster?.stop();
});

async function ctl(...commands: readonly string[]): Promise<void> {
  for (const command of commands) {
    const result = await etcdctl(cluster.endpoints, command.split(' '));
    if (result.code !== 0) throw new Error(`${command}: ${result.stderr}`);
  }
}

withBrowser('each page is accessible in the light and dark themes and on a phone', async () => {
  const page = await ConsolePage.open(cluster.gateways[0]?.clientUrl ?? '', PAGES[0][0]);
  await page.logIn('root', 'secret');
  const faults: unknown[] = [];
  for (const [at, word, name] of PAGES) {
    await page.goTo(at);
    await page.waitForText(word);
    await page.inEachView(async (view) => {
      const width = 'document.documentElement.scrollWidth - innerWidth';
      const beyond = await page.browser.evaluate<number>(width);
      if (beyond > 0) faults.push([name, view, `${beyond} pixels too wide`]);
      for (const fault of await page.violations()) faults.push([name, view, fault]);
    });
    await page.saveScreenshots(name);
  }
  expect(faults).toEqual([]);
  await page.close();
});
