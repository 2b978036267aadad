/**
 * Quotas by prefix, as an operator uses them: the commands, enforcement on members and a gateway,
 * `doctor`, the console, backups and permissions.
 */
import { join } from 'node:path';
import { Client, type ClientError } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { consoleSteps } from '../testing/doc-blocks.js';
import { type CommandResult, runApp, until } from '../testing/process.js';
import { CURRENT_FEATURE, featuresOf } from '../testing/release/features.js';

const TIMEOUT = '--command-timeout=30s';

let cluster: TestCluster;
let client: Client;
let memberUrl: string;
let gatewayUrl: string;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 2, gateways: 1, flags: ['--bcrypt-cost=4'] });
  memberUrl = cluster.members[0]?.clientUrl ?? '';
  gatewayUrl = cluster.gateways[0]?.clientUrl ?? '';
  client = new Client({ endpoints: [gatewayUrl], timeoutMs: 30_000 });
  for (const member of cluster.members) {
    const isEnabled = async () => (await featuresOf(member))[0] === CURRENT_FEATURE;
    await until('quotas are enabled', isEnabled);
  }
});

afterAll(async () => {
  client?.close();
  await cluster?.stop();
});

/** Runs conclavectl. The arguments are separated by spaces. */
function ctl(line: string, url = gatewayUrl): Promise<CommandResult> {
  return runApp('cli', [...line.split(' '), '--endpoints', url, TIMEOUT], { timeoutMs: 60_000 });
}

async function succeed(line: string, url = gatewayUrl): Promise<string> {
  const result = await ctl(line, url);
  expect(result).toMatchObject({ code: 0 });
  return result.stdout;
}

async function quotaOf(prefix: string, url = gatewayUrl): Promise<unknown> {
  const { quotas } = JSON.parse(await succeed('quota list -w json', url));
  return (quotas as { prefix: string }[]).find((quota) => quota.prefix === prefix);
}

test('the commands of the guide print the documented output', async () => {
  for (const { command, output } of consoleSteps('docs/guides/operators/quotas.md')) {
    const { stdout, stderr } = await ctl(command.replace('conclavectl ', ''), memberUrl);
    expect({ command, output: (stdout + stderr).trim() }).toEqual({ command, output });
  }
  expect(await ctl('quota remove jobs/')).toMatchObject({
    code: 1,
    stdout: '',
    stderr: expect.stringContaining('no quota is set for prefix "jobs/"'),
  });
  expect(await ctl('quota list')).toEqual({ code: 0, stdout: '', stderr: 'No quotas are set\n' });
});

test('a full prefix rejects only growth, on a member and through a gateway', async () => {
  await succeed('quota set full/ --bytes 10');
  await client.kv.put('full/a', '1234');
  for (const url of [memberUrl, gatewayUrl]) {
    const { code, stderr } = await etcdctl(url, ['put', 'full/b', '1', TIMEOUT]);
    expect(code).toBe(1);
    expect(stderr).toContain('FailedPrecondition');
    expect(stderr).toContain('quota exceeded for prefix "full/": 10 of 10 bytes used');
    for (const key of ['full/a', 'other']) {
      expect(await etcdctl(url, ['put', key, '5678', TIMEOUT])).toMatchObject({ code: 0 });
    }
  }
  await expect(client.kv.put('full/b', '1')).rejects.toMatchObject({ code: 'quota-exceeded' });
  expect(await client.maintenance.alarms()).toEqual([]);
  await client.kv.delete('full/a');
  await client.kv.put('full/b', '1234');
  expect(await quotaOf('full/')).toMatchObject({ used_bytes: 10, warnings: ['full'] });
});

test('a limit below the usage prints a warning, and a prefix is escaped', async () => {
  await client.kv.put('\x1b[2J/a', 'value');
  expect(await ctl('quota set \x1b[2J/ --bytes 1')).toEqual({
    code: 0,
    stdout: 'Quota for prefix "\\x1b[2J/" set: 1 B\n',
    stderr: expect.stringContaining('Warning: the prefix already exceeds --bytes: 11 B of 1 B'),
  });
  expect(await succeed('quota list -w table')).toContain('| \\x1b[2J/ |');
});

test('doctor reports a full prefix, and a rate limit that another member enforced', async () => {
  await succeed('quota set busy/ --writes-per-second 1');
  const writer = new Client({
    endpoints: [cluster.members[1]?.clientUrl ?? ''],
    timeoutMs: 30_000,
  });
  const put = (): Promise<unknown> =>
    writer.kv.put('busy/a', '').catch((error: ClientError) => error.code);
  const isLimited = async (): Promise<boolean> =>
    (await Promise.all([put(), put(), put()])).includes('rate-limited');
  await until('a write is rate limited', isLimited, 60_000).finally(() => writer.close());
  const { stdout } = await ctl('doctor', memberUrl);
  expect(stdout).toContain('warning prefix-rate-limited: prefix "busy/"');
  expect(stdout).toContain('warning prefix-full: prefix "full/" has reached its byte limit');
});

testWithPrograms('chromium')('the console shows the quotas and their findings', async () => {
  await succeed('quota set jobs/ --bytes 4MiB --keys 2 --priority high');
  const page = await ConsolePage.open(gatewayUrl);
  try {
    await page.waitForText('Quotas by prefix');
    await page.waitForText(/full\/\s+full\s+10 B of 10 B \(100%\)/);
    await page.waitForText('has reached its byte limit');
    await page.saveScreenshots('quotas');
  } finally {
    await page.close();
  }
});

test('a restored backup has the quotas and enforces them', async () => {
  const file = join(cluster.directory, 'backup.db');
  await succeed(`snapshot save ${file}`, memberUrl);
  const restored = await TestCluster.start({
    members: 1,
    before: async ({ members }) => {
      const [{ name, dataDir, peerUrl }] = members as [MemberSlot];
      const result = await runApp('cli', [
        'snapshot',
        'restore',
        file,
        '--data-dir',
        dataDir,
        '--name',
        name,
        `--initial-cluster=${name}=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      ]);
      expect(result).toMatchObject({ code: 0 });
    },
  });
  try {
    const { endpoints } = restored;
    expect(await quotaOf('full/', endpoints)).toMatchObject({ max_bytes: 10, used_bytes: 10 });
    expect((await ctl('put full/c 1', endpoints)).stderr).toContain('quota exceeded');
  } finally {
    await restored.stop();
  }
});

test('with authentication enabled, only root manages quotas, and they apply to root', async () => {
  for (const user of ['root', 'ann']) await succeed(`user add ${user}:secret`);
  await succeed('role add root');
  await succeed('user grant-role root root');
  await succeed('auth enable');
  for (const command of ['set full/ --bytes none', 'remove full/', 'list']) {
    const { code, stderr } = await ctl(`quota ${command} --user ann:secret`);
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: expect.stringContaining('permission denied'),
    });
  }
  expect((await ctl('put full/c 1 --user root:secret')).stderr).toContain('quota exceeded');
  await succeed('quota remove full/ --user root:secret');
  await succeed('put full/c 1 --user root:secret');
});
