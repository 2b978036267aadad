/**
 * Follows the production guide on three simulated hosts, and then the emergency procedures. Each test
 * starts from the previous one's result. A directory takes the place of the S3 bucket.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { codeBlocks } from '../testing/doc-blocks.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { httpGet, until } from '../testing/process.js';
import { SERVICE_UID, SystemdHost } from '../testing/systemd-host.js';

const SETUP = 'docs/guides/operators/production.md';
const EMERGENCIES = 'docs/guides/operators/emergencies.md';

const directory = fs.mkdtempSync(join(tmpdir(), 'conclave-production-'));
let [n1, n2, n3, workstation] = [] as unknown as [
  SystemdHost,
  SystemdHost,
  SystemdHost,
  SystemdHost,
];
let hosts: SystemdHost[] = [];
let greeting = 'hello';

beforeAll(async () => {
  fs.chmodSync(directory, 0o755);
  fs.mkdirSync(join(directory, 'bucket'));
  fs.chownSync(join(directory, 'bucket'), SERVICE_UID, -1);
  const site = { directory, ports: await freePorts(3) };
  const host = (number: number): SystemdHost => new SystemdHost(site, number);
  [n1, n2, n3, workstation] = [host(1), host(2), host(3), host(9)];
  hosts = [n1, n2, n3];
});
afterAll(async () => {
  await crash(...hosts);
  fs.rmSync(directory, { recursive: true });
});

async function crash(...some: SystemdHost[]): Promise<void> {
  await Promise.all(some.flatMap(({ member }) => member?.stop('SIGKILL') ?? []));
}

/** Runs each shell block of a section on the hosts that its first line names. */
async function follow(page: string, heading: string): Promise<string> {
  let output = '';
  for (const block of codeBlocks(page, 'sh', heading)) {
    const where = /^# On (.*)/.exec(block)?.[1] ?? '';
    const named = {
      'the workstation': [workstation],
      'every host': hosts,
      'n2 and n3': [n2, n3],
      n1: [n1],
      n3: [n3],
    }[where];
    if (named === undefined) throw new Error(`${heading}: no host is named in ${block}`);
    output += (await Promise.all(named.map((host) => host.run(block)))).join('');
  }
  return output;
}

function admin(args: string, host = n1): Promise<string> {
  return host.run(`. /etc/conclave/admin.env; conclavectl ${args}`);
}

function probe(path: string): Promise<{ status: number; body: string }[]> {
  return Promise.all([1, 2, 3].map((n) => httpGet(n1.localize(`http://10.0.0.${n}:2381${path}`))));
}

/** Resolves when every member votes, has the latest greeting, and has it in the backup. */
async function expectHealthy(): Promise<void> {
  await until('every member votes', async () =>
    (await probe('/readyz')).every(({ status }) => status === 200),
  );
  const endpoint = '--endpoints https://10.0.0.3:2379';
  const [entry] = JSON.parse(await admin(`get app/greeting -w json ${endpoint}`)).kvs;
  expect(atob(entry.value)).toBe(greeting);
  await until('the upload', async () => {
    const uploaded = (await probe('/metrics')).map(
      ({ body }) => /^conclave_archive_revision (\S+)$/m.exec(body)?.[1],
    );
    return uploaded.some((revision) => Number(revision) >= entry.mod_revision);
  });
}

async function write(value: string): Promise<void> {
  await admin(`put app/greeting ${(greeting = value)}`);
  await expectHealthy();
}

test('the setup gives a cluster with TLS, authentication and a backup', async () => {
  await follow(SETUP, '1. Create the certificates and the backup key');
  await follow(SETUP, '2. Install the package and the keys');
  await follow(SETUP, '3. Configure and start the members');
  await follow(SETUP, '4. Enable authentication');
  await expectHealthy();
  const report = await follow(SETUP, '5. Check the cluster and the backup');
  expect(report).toContain(': 3 members');
  expect(report).not.toMatch(/open-to-all|no-backup|mixed-tls|localhost-urls/);
  const asApp = '--cacert pki/ca.crt --cert pki/user-app.crt --key pki/user-app.key';
  const outside = workstation.run(
    `conclavectl get other --endpoints https://10.0.0.1:2379 ${asApp}`,
  );
  await expect(outside).rejects.toThrow('permission denied');
  expect(await follow('docs/guides/operators/troubleshooting.md', 'Preview a start')).toContain(
    'plan: continue',
  );
});

testWithPrograms('promtool')(
  'Prometheus accepts the configuration and can reach its targets',
  async () => {
    const [config = ''] = codeBlocks(SETUP, 'yaml', '6. Set up monitoring');
    fs.writeFileSync(join(workstation.home, 'prometheus.yml'), config);
    fs.copyFileSync(
      join(REPO_ROOT, 'deploy/observe/alerts.yml'),
      join(workstation.home, 'alerts.yml'),
    );
    expect(await workstation.run('promtool check config prometheus.yml')).toContain('rules found');
    const targets = config.match(/10\.0\.0\.\d:\d+/g) ?? [];
    const pages = await Promise.all(
      targets.map((one) => httpGet(n1.localize(`http://${one}/metrics`))),
    );
    expect(pages.map(({ status }) => status)).toEqual([200, 200, 200]);
  },
);

test('the console accepts the exported certificate, also after a renewal', async () => {
  const installed = (): string => fs.readFileSync(join(n1.home, 'etc/conclave/member.crt'), 'utf8');
  const before = installed();
  await follow(EMERGENCIES, 'Renew the certificates');
  expect(installed()).not.toBe(before);
  const passphrase = /password (\w+)/.exec(await follow(SETUP, '7. Open the console'))?.[1];
  const read = (file: string): Buffer => fs.readFileSync(join(workstation.home, 'pki', file));
  const browser = { ca: read('ca.crt'), pfx: read('user-root.p12'), passphrase };
  const url = n1.localize('https://10.0.0.1:2379/console/');
  expect((await httpGet(url, browser)).status).toBe(200);
  expect((await httpGet(url, { ca: browser.ca })).status).toBe(0);
});

test('a change is undone from the backup after the space was freed', async () => {
  await write('mistake');
  expect(await follow(EMERGENCIES, 'Free database space')).toContain('compacted revision 3');
  await follow(EMERGENCIES, 'Undo a change');
  greeting = 'hello';
  await expectHealthy();
});

test('a dead member is replaced', async () => {
  const before = await admin('member list');
  await crash(n3);
  await follow(EMERGENCIES, 'Replace a dead member');
  await write('replaced');
  expect(await admin('member list')).not.toBe(before);
});

test('doctor finds a survivor on its peer port, and the cluster continues from it', async () => {
  await admin('get app/greeting --endpoints https://10.0.0.1:2379');
  await crash(...hosts);
  n1.start();
  await until('doctor finds n1', async () => {
    const report = await follow(EMERGENCIES, 'Compare the remaining copies');
    return (
      /n1: term .*running without a leader/.test(report) && report.includes('the backup: term')
    );
  });
  await follow(EMERGENCIES, 'Continue from one survivor');
  await expectHealthy();
  await write('continued');
});

test('the continuous backup is restored', async () => {
  await admin('snapshot save today.backup');
  for (const { home } of [n2, n3])
    fs.copyFileSync(join(n1.home, 'today.backup'), join(home, 'today.backup'));
  await write('later');
  await follow(EMERGENCIES, 'Restore the continuous backup');
  await expectHealthy();
});

test('a backup file is restored', async () => {
  await follow(EMERGENCIES, 'Restore a backup file');
  greeting = 'continued';
  await expectHealthy();
  expect(await admin('auth status')).toContain('Authentication Status: true');
});
