/**
 * Follows the discovery guide's autoscaling group, and the gateway guide's load balancer. Each test starts
 * from the previous one's result.
 */
import { join } from 'node:path';
import { isExhaustive } from '@conclave/testkit/exhaustive';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { Bystander } from '../testing/cluster/bystander.js';
import { codeBlocks } from '../testing/doc-blocks.js';
import { withBalancer } from '../testing/hosts/balancer.js';
import {
  DISCOVERY,
  GATEWAYS,
  SETUP,
  SETUP_STEPS,
  follow,
  run,
  withDiscovery,
} from '../testing/hosts/manual.js';
import { type ProcessSite, processSite } from '../testing/hosts/process-site.js';
import {
  ADD_SERVICE,
  SERVICE,
  expectGatewaysServe,
  newClient,
  userTls,
  withBystanders,
} from '../testing/hosts/services.js';
import { httpGet, until } from '../testing/process.js';

const [CERTIFICATES = '', BOOT = ''] = codeBlocks(DISCOVERY, 'sh', 'Run an autoscaling group');
const [RESET = '', RESTORE = ''] = codeBlocks(DISCOVERY, 'sh', 'Restore on new machines');
const [INSTALL = ''] = codeBlocks(SETUP, 'sh', SETUP_STEPS[1]);
const [AUTHENTICATE = ''] = codeBlocks(SETUP, 'sh', SETUP_STEPS[3]);
/** Six replace every machine twice. Two cost the quorum unless dead members are removed. */
const REPLACEMENTS = isExhaustive ? 6 : 2;
/** Detects a hang. A replacement takes a start, an election and three membership changes. */
const READY_MS = 150_000;

interface Machine {
  readonly host: ReturnType<ProcessSite['addHost']>;
  readonly metricsUrl: string;
}

let site: ProcessSite;
let group: Machine[] = [];
let nextNumber = 10;
let greeting = 'hello';

beforeAll(async () => void (site = await processSite()));
afterEach(() => expectGatewaysServe(site, greeting));
afterAll(() => site.stop());

async function launch(): Promise<Machine> {
  const number = nextNumber++;
  const host = site.addHost(number);
  const pki = join(site.workstation.root, 'root/pki');
  const fetch = `cp ${pki}/{*.cr[lt],member.key,user-root.key,backup.key,token.env} .`;
  await run(host, [fetch, INSTALL, BOOT.replace('DEAD_AFTER=1m', 'DEAD_AFTER=1s')].join('\n'));
  return { host, metricsUrl: site.url(`http://10.0.0.${number}:2381`) };
}

async function untilReady({ host, metricsUrl }: Machine): Promise<void> {
  const isReady = async () => (await httpGet(`${metricsUrl}/readyz`)).status === 200;
  await until('the machine is ready', isReady, READY_MS).catch((error: Error) => {
    throw new Error(`${error.message}: ${host.log.slice(-3_000)}`);
  });
}

async function replaceOldest(launchesFirst = false): Promise<void> {
  const early = launchesFirst ? await launch() : null;
  if (early)
    await until(
      'the machine waits',
      () => early.host.log.includes('the discovery token is full'),
      READY_MS,
    );
  await group.shift()?.host.crash();
  const machine = early ?? (await launch());
  group.push(machine);
  await untilReady(machine);
}

function admin(args: string): Promise<string> {
  return run(group[0]!.host, `. /etc/conclave/admin.env; conclavectl ${args}`);
}

test('the group bootstraps at addresses that no setting names', async () => {
  await run(site.workstation, CERTIFICATES);
  await follow(site, DISCOVERY, 'Install the service');
  group = await Promise.all([launch(), launch(), launch()]);
  await Promise.all(group.map(untilReady));
  await run(group[0]!.host, AUTHENTICATE + ADD_SERVICE);
  await admin(`put app/greeting ${greeting}`);
  await follow(site, GATEWAYS, 'Run gateways', (block) => withDiscovery(site, block));
});

test(
  'machines are replaced without disturbing a service',
  async () => {
    await withBystanders(site, async () => {
      for (let count = 0; count < REPLACEMENTS; count++) await replaceOldest(count % 2 === 1);
    });
    expect(JSON.parse(await admin('member list -w json')).members).toHaveLength(3);
  },
  REPLACEMENTS * READY_MS,
);

test('the backup is restored after all machines are lost', async () => {
  const { header } = JSON.parse(await admin(`put app/greeting ${(greeting = 'last')} -w json`));
  await until('the upload', async () => {
    const pages = await Promise.all(
      group.map(({ metricsUrl }) => httpGet(`${metricsUrl}/metrics`)),
    );
    const uploaded = pages.map(({ body }) => /^conclave_archive_revision (\S+)$/m.exec(body)?.[1]);
    return uploaded.some((revision) => Number(revision) >= header.revision);
  });
  await Promise.all(group.map(({ host }) => host.crash()));
  group = await Promise.all([launch(), launch(), launch()]);
  await until('the advice', () =>
    group.every(({ host }) => host.log.includes('Restore on new machines')),
  );
  await run(site.workstation, RESET + RESET);
  await Promise.all(group.map(({ host }) => run(host, RESTORE)));
  await expectGatewaysServe(site, greeting);
  if (isExhaustive) await replaceOldest();
});

testWithPrograms('haproxy')('a balancer that terminates TLS requires a password', () =>
  withBalancer(site, async (url) => {
    const tls = { ca: userTls(site).ca };
    const { name, password } = SERVICE;
    const curl = (flags: string): Promise<string> =>
      run(
        site.workstation,
        `curl -s -o /dev/null -w '%{http_code}' --cacert pki/ca.crt ${flags} -X PUT -d 1 ${url}/api/keys/app/k`,
      );
    for (const version of ['--http1.1', '--http2']) {
      expect(await curl(`${version} -u ${name}:${password}`)).toBe('204');
      expect(await curl(version)).toMatch(/^40[13]$/);
    }
    for (const endpoint of [url, url.replace('https', 'wss')]) {
      const put = (login = {}): Promise<unknown> => {
        const client = newClient({ endpoints: [endpoint], tls, ...login });
        return client.kv.put('app/k', '').finally(() => client.close());
      };
      await put({ user: SERVICE });
      await expect(put()).rejects.toThrow(/permission denied|user name is empty/);
    }
    // It starts only if its watch, lease and lock work.
    const options = { endpoint: url, user: name, password, prefix: 'app/', tls: () => tls };
    await (await Bystander.start(options)).stop();
  }),
);
