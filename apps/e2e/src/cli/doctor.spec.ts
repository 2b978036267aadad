/** Creates each condition that `conclavectl doctor` detects, and checks that it is reported. */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Random, encodeUtf8 } from '@conclave/base';
import {
  AlarmAction,
  AlarmType,
  ImportService,
  ImportStep,
  MaintenanceService,
} from '@conclave/wire';
import { Shims } from '../testing/chaos/disk-faults.js';
import { type MemberSlot, TestCluster, memberAddressFlags } from '../testing/cluster/cluster.js';
import { startCorruptedCluster } from '../testing/cluster/corrupted-cluster.js';
import {
  EXISTING,
  address,
  conclavectl,
  leaderOf,
  memberIds,
} from '../testing/cluster/membership.js';
import { freePorts } from '../testing/ports.js';
import {
  type CommandResult,
  bundle,
  healthy,
  httpGet,
  run,
  runApp,
  until,
} from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { SecurePair, startNode } from '../testing/tls/secure-server.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';

const MIB = 1024 * 1024;
const [FINE, WARNINGS, TROUBLE, UNKNOWN] = [0, 1, 2, 3];

interface Finding {
  readonly code: string;
  readonly level: string;
  readonly what: string;
  readonly cure: string;
}

const open: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of open.splice(0).reverse()) await close();
});

async function start(options: Parameters<typeof TestCluster.start>[0]): Promise<TestCluster> {
  const cluster = await TestCluster.start(options);
  open.push(() => cluster.stop());
  return cluster;
}

async function runDoctor(endpoints: string): Promise<{ code: number | null; found: Finding[] }> {
  const result = await conclavectl(endpoints, ['doctor', '-w', 'json']);
  if (result.stderr !== '') throw new Error(result.stderr);
  return {
    code: result.code,
    found: (JSON.parse(result.stdout) as { findings: Finding[] }).findings,
  };
}

/** Waits until doctor reports the finding. */
async function finding(endpoints: string, code: string): Promise<Finding> {
  let found: Finding | undefined;
  await until(`doctor finds ${code}`, async () => {
    found = (await runDoctor(endpoints)).found.find((one) => one.code === code);
    return found !== undefined;
  });
  return found as Finding;
}

async function codesOf(endpoints: string): Promise<readonly string[]> {
  return (await runDoctor(endpoints)).found.map(({ code }) => code);
}

function clientOf(endpoint: string): RawClient {
  const client = new RawClient(endpoint);
  open.push(() => client.close());
  return client;
}

/** Overwrites a few keys until the quota is exceeded, so that most of the data is history. */
async function fill(client: RawClient): Promise<void> {
  const value = new Uint8Array(MIB / 4).fill(7);
  for (let i = 0; ; i++) {
    const key = encodeUtf8(`big/data/${i % 3}`);
    const text = await client.put({ key, value }).then(() => '', String);
    if (text !== '') return expect(text).toContain('database space exceeded');
  }
}

/** Runs the commands that doctor suggests, and checks that writes succeed again. */
async function applyFix(endpoints: string, { cure }: Finding, client: RawClient): Promise<void> {
  const [commands = ''] = cure.split(';');
  const script = `conclavectl() { '${process.execPath}' '${bundle('cli')}' "$@"; }; ${commands}`;
  const env = { ETCDCTL_ENDPOINTS: endpoints, ETCDCTL_COMMAND_TIMEOUT: '30s' };
  const result = await run('sh', ['-c', script], { env, timeoutMs: 60_000 });
  expect(result).toMatchObject({ code: 0, stderr: '' });
  await client.put({ key: encodeUtf8('big/data/0'), value: new Uint8Array(MIB / 4) });
  expect(await codesOf(endpoints)).not.toContain('no-space');
}

test('reports frequent leader changes, a member that its peers cannot reach, and failed members', async () => {
  const cluster = await start({ members: 3, proxied: new Random(1) });
  const [first, second, third] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  const well = await runDoctor(cluster.endpoints);
  expect(well.code).toBe(FINE);
  expect(well.found.map(({ code }) => code)).toEqual(['no-compaction', 'no-backup']);
  const withDirectory = (dataDir: string) =>
    conclavectl(cluster.endpoints, ['doctor', '--data-dir', dataDir]);
  expect((await withDirectory(first.dataDir)).stdout).not.toContain('check-failed');
  expect(await withDirectory(`${first.dataDir}-typo`)).toMatchObject({
    code: WARNINGS,
    stdout: expect.stringContaining(`check-failed: cannot check ${first.dataDir}-typo`),
  });
  const ids = await memberIds(address(first));
  for (let i = 0; i < 6; i++) {
    const leader = await leaderOf(cluster);
    const next = cluster.members.find((one) => one !== leader) as MemberSlot;
    await conclavectl(cluster.endpoints, ['move-leader', ids.get(next.name) ?? '']);
  }
  await finding(cluster.endpoints, 'leader-changes');
  for (const other of ['m1', 'm2']) {
    cluster.mesh.set('m3', other, { blocked: true });
    cluster.mesh.set(other, 'm3', { blocked: true });
  }
  const cut = await finding(cluster.endpoints, 'cut-off');
  expect(cut.what).toContain('m3: disconnected from the leader');
  expect(cut.cure).toContain(first.peerUrl);
  await third.process.stop('SIGKILL');
  // One endpoint is enough, because the member list supplies the others.
  const down = await finding(address(first), 'member-down');
  expect(down).toMatchObject({
    level: 'trouble',
    what: expect.stringContaining('m3 is unreachable'),
  });
  expect(down.cure).toContain(`member replace ${ids.get('m3')} `);
  expect((await runDoctor(address(first))).code).toBe(TROUBLE);
  const [port] = await freePorts(1);
  const silent = await finding(`${address(first)},127.0.0.1:${port}`, 'silent-endpoint');
  expect(silent.what).toContain(`127.0.0.1:${port} is unreachable`);
  expect(await codesOf(cluster.endpoints)).not.toContain('silent-endpoint');
  await second.process.stop('SIGKILL');
  const lost = await finding(address(first), 'no-quorum');
  expect(lost.what).toBe('quorum is lost: 1 of 3 voting members available, 2 required');
  await first.process.stop('SIGKILL');
  const none = await runDoctor(address(first));
  expect(none).toMatchObject({ code: TROUBLE, found: [{ code: 'no-answer' }] });
});

test('without a quorum, compares a restarted member, a data directory and the backup', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'doctor-'));
  open.push(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, 'archive'));
  const url = `file://${directory}/archive`;
  const cluster = await start({ members: 3, flags: ['--auto-join', '--backup-url', url] });
  const [survivor, wiped, stale] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  const succeeds = (args: string[]) => async () =>
    (await conclavectl(address(survivor), args)).code === 0;
  await until('a full backup', succeeds(['backup', 'verify', '--from', url]));
  await stale.process.stop('SIGTERM');
  await until('a write', succeeds(['put', 'secret-key', 'v']));
  await Promise.all([survivor, wiped].map((one) => one.process.stop('SIGKILL')));
  rmSync(wiped.dataDir, { recursive: true });
  for (const one of [survivor, wiped]) cluster.startMember(one);
  const files = (): unknown[] =>
    readdirSync(stale.dataDir, { recursive: true, encoding: 'utf8' })
      .sort()
      .map((name) => [name, statSync(join(stale.dataDir, name)).ctimeMs]);
  const before = files();

  let result!: CommandResult;
  await until('both processes are found', async () => {
    result = await conclavectl(address(survivor), [
      'doctor',
      '--data-dir',
      stale.dataDir,
      '--from',
      url,
    ]);
    return (
      /m2 is waiting to join, and has no data; reason: .*without a quorum/.test(result.stdout) &&
      /no-quorum/.test(result.stdout)
    );
  });
  expect(result.code).toBe(TROUBLE);
  expect(result.stdout).toMatch(/m1: term \d+, index \d+, newest \(running without a leader\)/);
  expect(result.stdout).toMatch(/the backup: term \d+, index \d+/);
  expect(result.stdout).toMatch(/\d \(data directory of m3\)/);
  expect(result.stdout).toContain(
    `conclavectl recover continue -- USUAL-FLAGS --data-dir ${survivor.dataDir}`,
  );
  expect(result.stdout).not.toMatch(/member replace|secret-key/);
  expect(files()).toEqual(before);

  // A cluster that is created again with the same flags has the same ID, and a backup at the same URL.
  const old = join(directory, 'old');
  await Promise.all([survivor, wiped].map((one) => one.process.stop('SIGKILL')));
  renameSync(stale.dataDir, old);
  for (const { dataDir } of [survivor, wiped]) rmSync(dataDir, { recursive: true });
  rmSync(join(directory, 'archive'), { recursive: true });
  mkdirSync(join(directory, 'archive'));
  for (const one of cluster.members) cluster.startMember(one);
  await until('another full backup', succeeds(['backup', 'verify', '--from', url]));
  await Promise.all(cluster.members.map((one) => one.process.stop('SIGKILL')));
  result = await conclavectl(address(survivor), ['doctor', '--data-dir', old, '--from', url]);
  expect(result.stdout).toContain('the copies are on different timelines');
  expect(result.stdout).not.toContain('the newest copy');
  const flags = [...memberAddressFlags({ ...stale, dataDir: old }), '--auto-join'];
  result = await runApp('cli', ['recover', 'restore', url, '--dry-run', '--', ...flags]);
  expect(result.code).not.toBe(0);
  expect(result.stdout + result.stderr).toContain('committed writes may exist after revision');
  expect(result.stdout).toContain(`loses: the separate timeline of ${old}`);
  result = await runApp('cli', ['recover', 'continue', '--dry-run', '--', ...flags]);
  expect(result.stdout).toMatch(/^warning: \w+ and \w+ could not be checked/m);
});

test('reports an unstarted member, a leftover learner and an even number of voters', async () => {
  const cluster = await start({ members: 1 });
  const [first] = cluster.members as [MemberSlot];
  expect(await codesOf(address(first))).toContain('one-member');
  const slot = await cluster.newMember('m2');
  await conclavectl(address(first), [
    'member',
    'add',
    'm2',
    '--learner',
    '--peer-urls',
    slot.peerUrl,
  ]);
  const id = (await memberIds(address(first))).get(slot.peerUrl) ?? '';
  const unstarted = await finding(address(first), 'not-started');
  expect(unstarted.cure).toContain(`conclavectl member remove ${id}`);
  cluster.startMember(slot, EXISTING);
  const learner = await finding(address(first), 'learner');
  expect(learner.cure).toBe(`conclavectl member promote ${id}`);
  await until('it is promoted', async () => {
    return (await conclavectl(address(first), ['member', 'promote', id])).code === 0;
  });
  expect(await finding(address(first), 'even-members')).toMatchObject({ level: 'warning' });
  expect((await runDoctor(address(first))).code).toBe(WARNINGS);
});

test('reports an exhausted quota with the largest prefix and the recovery commands', async () => {
  const flags = ['--quota-backend-bytes', String(6 * MIB)];
  const cluster = await start({ members: 1, flags });
  const client = clientOf(cluster.endpoints);
  await fill(client);
  const full = await finding(cluster.endpoints, 'no-space');
  expect(full.what).toMatch(/largest prefixes: big\/data\/ [\d.]+ .iB plus .* of history/);
  expect((await runDoctor(cluster.endpoints)).code).toBe(TROUBLE);
  await applyFix(cluster.endpoints, full, client);
});

test('a migration target rejects writes until the switch', async () => {
  const { endpoints } = await start({ members: 1 });
  const client = clientOf(endpoints);
  const step = (step: ImportStep, revision = 0): Promise<unknown> =>
    client.call(ImportService.step, { step, id: 'test', revision });
  const expectMigrating = async (): Promise<void> => {
    await expect(client.put({ key: encodeUtf8('k') })).rejects.toThrow('migrate');
    const json = await conclavectl(endpoints, ['doctor', '-w', 'json']);
    const { findings, ...summary } = JSON.parse(json.stdout) as { findings: Finding[] };
    expect([json.code, summary]).toMatchObject([
      TROUBLE,
      { status: 'trouble', writesRejected: true },
    ]);
    expect(findings.filter(({ level }) => level === 'trouble')).toMatchObject([
      { code: 'migrating', rejectsWrites: 'cluster' },
    ]);
  };
  await until('the copy has begun', () => step(ImportStep.BEGIN).then(Boolean, () => false));
  await expectMigrating();
  await step(ImportStep.OPEN, 1);
  await expectMigrating();
  const { stdout } = await conclavectl(endpoints, ['doctor']);
  expect(stdout).toMatch(/^critical migrating: [^]*\ncritical: the cluster rejects writes \(/);
  await step(ImportStep.END, 1);
  expect(await codesOf(endpoints)).not.toContain('migrating');
});

test('examines an etcd cluster too', async () => {
  const etcd = await StockEtcd.start(1, ['--quota-backend-bytes', String(16 * MIB)]);
  open.push(() => etcd.remove());
  expect((await runDoctor(etcd.endpoints)).code).toBe(FINE);
  const client = clientOf(etcd.endpoints);
  await fill(client);
  const full = await finding(etcd.endpoints, 'no-space');
  expect((await runDoctor(etcd.endpoints)).code).toBe(TROUBLE);
  await applyFix(etcd.endpoints, full, client);
});

test('reports an unreachable endpoint', async () => {
  const [port] = await freePorts(1);
  const flags = ['--advertise-client-urls', `http://127.0.0.1:${port}`];
  const dead = await finding((await start({ members: 1, flags })).endpoints, 'dead-url');
  expect(dead.what).toContain(`http://127.0.0.1:${port}`);
});

test('reports a member whose data differs, with and without an alarm', async () => {
  const [cluster, last, client] = await startCorruptedCluster();
  open.push(() => cluster.stop());
  open.push(() => client.close());
  cluster.startMember(last);
  await healthy(last);
  const differs = await finding(cluster.endpoints, 'hash-differs');
  expect(differs.what).toContain('m3: data differs from the other members');
  const { header } = await client.status();
  const alarm = { alarm: AlarmType.CORRUPT, memberID: header?.memberId ?? 0n };
  await client.call(MaintenanceService.alarm, { action: AlarmAction.ACTIVATE, ...alarm });
  const corrupt = await finding(cluster.endpoints, 'corrupt');
  expect(corrupt.what).toContain('CORRUPT alarm is active: the data on m1 differs');
});

const onLinux = process.platform === 'linux' ? test : test.skip;

onLinux('reports a slow disk, and a single member that still leads on a stalled disk', async () => {
  const shims = new Shims();
  open.push(() => shims.remove());
  expect(shims.missing).toBeNull();
  const [delayFile, stallFile] = [join(shims.directory, 'delay'), join(shims.directory, 'stall')];
  const cluster = await start({
    members: 1,
    before: async ({ members }) => {
      const member = members[0] as MemberSlot;
      member.env = {
        LD_PRELOAD: shims.disk,
        FAULT_PATH: member.dataDir,
        FAULT_DELAY_MS: '150',
        FAULT_DELAY_FILE: delayFile,
        FAULT_STALL_FILE: stallFile,
      };
    },
  });
  writeFileSync(delayFile, '');
  const client = clientOf(cluster.endpoints);
  for (let i = 0; i < 50; i++) await client.put({ key: encodeUtf8('k') });
  expect((await finding(cluster.endpoints, 'slow-disk')).cure).toContain('--wal-dir');

  writeFileSync(stallFile, '');
  open.push(() => rmSync(stallFile));
  // The first check finds the stall only through its own test write.
  const first = await conclavectl(cluster.endpoints, [
    'doctor',
    '-w',
    'json',
    '--command-timeout',
    '2s',
  ]);
  expect([first.code, JSON.parse(first.stdout)]).toMatchObject([TROUBLE, { writesRejected: true }]);
  const stalled = await finding(cluster.endpoints, 'disk-stalled');
  expect(stalled).toMatchObject({ level: 'trouble', rejectsWrites: 'cluster' });
});

test('reports a member without a leader although the login fails', async () => {
  const cluster = await start({ members: 2, flags: ['--bcrypt-cost', '4'] });
  const [survivor, other] = cluster.members as [MemberSlot, MemberSlot];
  for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable']) {
    expect(await conclavectl(address(survivor), line.split(' '))).toMatchObject({ code: 0 });
  }
  await other.process.stop('SIGKILL');
  await until('the survivor has no leader', async () =>
    /^etcd_server_has_leader 0$/m.test((await httpGet(`${survivor.clientUrl}/metrics`)).body),
  );
  const result = await conclavectl(address(survivor), ['doctor', '--user', 'root:secret']);
  expect(result).toMatchObject({
    code: TROUBLE,
    stdout: expect.stringContaining(
      `critical no-leader: endpoint ${survivor.clientUrl} is running`,
    ),
  });
  expect(result.stdout).toContain('continue from m1');
  const { body } = await httpGet(`${survivor.clientUrl}/debug/recovery`);
  expect(body).toContain('"lastIndex"');
  expect(body).not.toContain('/');
});

test('reports an expiring certificate and missing permissions', async () => {
  const pair = await SecurePair.start(startNode);
  open.push(() => pair.stop());
  const doctor = (...args: string[]): Promise<CommandResult> =>
    pair.conclavectl(['doctor', ...args]);
  const result = await doctor();
  expect([result.code, result.stdout]).toEqual([
    WARNINGS,
    expect.stringMatching(
      /^warning certificate-ends: secure: a TLS certificate expires in 1 day\n/m,
    ),
  ]);
  for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable']) {
    expect(await pair.conclavectl(line.split(' '))).toMatchObject({ code: 0 });
  }
  const outsider = await doctor();
  expect([outsider.code, outsider.stderr]).toEqual([
    UNKNOWN,
    expect.stringContaining('--user root'),
  ]);
  expect((await doctor('--user', 'root:secret')).code).toBe(WARNINGS);
  expect((await doctor('--user', 'root:wrong')).code).toBe(UNKNOWN);
  expect((await doctor('what')).code).toBe(UNKNOWN);
});
