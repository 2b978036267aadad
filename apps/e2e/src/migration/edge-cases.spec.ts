/** Edge cases of live migration: authentication, very large revisions, and compaction. */
import { assertDefined } from '@conclave/base';
import {
  type ImportRequest,
  type ImportResponse,
  ImportService,
  ImportStep,
  type RequestOp,
  type WatchResponse,
} from '@conclave/wire';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import {
  type CommandResult,
  type TestProcess,
  httpGet,
  runApp,
  startApp,
  until,
} from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { ReferenceEtcd, STOCK_LIMITS } from '../testing/etcd/reference-etcd.js';

/** Together, these keys exceed the 1 MiB that a migration replicates as one revision. */
const KEYS = 1_100;
const KEY_BYTES = 1_000;
const OPS = 128;

const conclavectl = (...args: string[]): Promise<CommandResult> =>
  runApp('cli', args, { timeoutMs: 90_000 });

async function putMany(client: RawClient, prefix: string): Promise<void> {
  const flags = { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false };
  const value = new Uint8Array(0);
  for (let at = 0; at < KEYS; at += OPS) {
    const success: RequestOp[] = [];
    for (let i = at; i < Math.min(KEYS, at + OPS); i++) {
      const key = Buffer.from(`${prefix}${i}`.padEnd(KEY_BYTES, '.'));
      success.push({ request: { $case: 'requestPut', requestPut: { key, value, ...flags } } });
    }
    await client.txn({ success });
  }
}

describe('a live migration', () => {
  let source: ReferenceEtcd;
  let cluster: TestCluster;
  const running: { stop(): Promise<unknown> }[] = [];

  beforeEach(async () => {
    source = await ReferenceEtcd.start([...STOCK_LIMITS, '--bcrypt-cost=4']);
    cluster = await TestCluster.start({ members: 1, gateways: 1 });
  }, 60_000);

  afterEach(async () => {
    await Promise.allSettled(running.splice(0).map((one) => one.stop()));
    await Promise.all([source.stop(), cluster.stop()]);
  }, 60_000);

  it('copies authentication, and blocks writes on the source', async () => {
    const root = ['--user', 'root:secret'];
    const ask = (...args: string[]): ReturnType<typeof etcdctl> => etcdctl(source.endpoint, args);
    await ask('user', 'add', 'root:secret');
    await ask('user', 'grant-role', 'root', 'root');
    await ask('user', 'add', 'ann:hers');
    await ask('role', 'add', 'reader');
    await ask('role', 'grant-permission', 'reader', 'read', 'a');
    await ask('user', 'grant-role', 'ann', 'reader');
    await ask('auth', 'enable');
    expect((await ask(...root, 'put', 'a', 'b')).stdout).toBe('OK\n');

    const sides = ['--from', source.endpoint, '--to', cluster.endpoints];
    const nobody = await conclavectl('migrate', ...sides);
    expect(nobody).toMatchObject({ code: 1, stdout: '' });
    expect(nobody.stderr).toContain('user name is empty');
    const unchosen = await conclavectl('migrate', 'switch', ...sides, ...root);
    expect(unchosen).toMatchObject({ code: 2, stdout: '' });
    const done = await conclavectl('migrate', 'switch', ...sides, ...root, '--stop-writes');
    expect(done).toMatchObject({ code: 0, stderr: '' });
    expect(done.stdout).toContain('switched at revision 2');
    expect(done.stdout).toContain('still accepts changes to users, roles and members');

    for (const write of ['put a late', 'del a', 'lease grant 60'])
      expect((await ask(...root, ...write.split(' '))).stderr).toContain('corrupt cluster');
    expect((await ask(...root, 'get', 'a')).stdout).toBe('a\nb\n');
    await ask(...root, 'alarm', 'disarm');
    expect((await ask(...root, 'put', 'a', 'back')).stdout).toBe('OK\n');
    expect((await cluster.etcdctl(['get', 'a'])).stderr).toContain('user name is empty');
    const hers = ['--user', 'ann:hers'];
    expect((await cluster.etcdctl([...hers, 'get', 'a'])).stdout).toBe('a\nb\n');
    expect((await cluster.etcdctl([...hers, 'put', 'a', 'c'])).stderr).toContain('denied');
    expect((await cluster.etcdctl([...root, 'put', 'a', 'c'])).stdout).toBe('OK\n');
  });

  it('leaves the target healthy but not ready until the copy is complete, across a restart', async () => {
    const member = assertDefined(cluster.members[0], 'there is a member');
    const client = new RawClient(member.clientUrl);
    const step = (fields: Partial<ImportRequest>): Promise<ImportResponse> =>
      client.call(ImportService.step, { id: 'a test', ...fields });
    await until('the cluster knows imports', () =>
      step({ step: ImportStep.BEGIN }).then(
        () => true,
        () => false,
      ),
    );
    const kv = { key: Buffer.from('a'), value: Buffer.from('b'), version: 3, lease: 0n };
    const version = { kv: { ...kv, createRevision: 5, modRevision: 9 }, sub: 0 };
    await step({ step: ImportStep.COPY, versions: [version] });
    const health = async (path: string): Promise<number> =>
      (await httpGet(`${member.clientUrl}${path}`)).status;
    for (const isRestarted of [false, true]) {
      if (isRestarted) {
        await member.process.stop('SIGTERM');
        cluster.startMember(member, ['--experimental-initial-corrupt-check']);
        await until('it lives again', async () => (await health('/livez')) === 200);
        await until('it leads', async () => (await cluster.leader()) === member);
      }
      expect([await health('/livez'), await health('/readyz')]).toEqual([200, 503]);
      const asked = [client.range({ key: kv.key }), client.hashKv(), client.put({ key: kv.key })];
      const answers = await Promise.allSettled<unknown>(asked);
      for (const response of answers) {
        expect(response.status === 'rejected' && String(response.reason)).toContain('being filled');
      }
    }
    await step({ step: ImportStep.OPEN, compactRevision: 7 });
    const { kvs } = await client.range({ key: kv.key });
    expect(kvs[0]).toMatchObject({ createRevision: 5, modRevision: 9, version: 3 });
    const lost = ['migrate', 'switch', '--source-lost', '--to', cluster.endpoints];
    expect((await conclavectl(...lost)).stdout).toContain(
      'switched at revision 9 without verifying',
    );
    expect((await conclavectl(...lost)).stderr).toContain('no migration is in progress on --to');
    expect((await client.put({ key: kv.key })).header?.revision).toBe(10);
    client.close();
  });

  it('fails with a reason if both sides are one cluster, the target is in use, or an address is unreachable', async () => {
    await source.client.put({ key: Buffer.from('a') });
    const refusal = async (from: string, to: string): Promise<string> => {
      const { code, stderr } = await conclavectl('migrate', '--from', from, '--to', to);
      expect(code).toBe(1);
      return stderr;
    };
    const member = cluster.members[0]?.clientUrl ?? '';
    const twice = refusal(source.endpoint, source.endpoint.replace('127.0.0.1', 'localhost'));
    const [free] = await freePorts(1);
    const nobody = refusal(source.endpoint, `127.0.0.1:${free}`);
    expect(await twice).toContain('--from and --to are the same cluster');
    for (const value of ['c', 'd']) {
      expect(await cluster.etcdctl(['put', 'b', value])).toMatchObject({ code: 0, stdout: 'OK\n' });
    }
    expect(await refusal(source.endpoint, member)).toContain('must be a new, empty cluster');
    expect(await nobody).toContain('--to is unavailable: ');
  });

  it('copies again if a revision is too large to follow, and watchers of the target miss nothing', async () => {
    await putMany(source.client, 'many/');
    const sides = ['--from', source.endpoint, '--to', cluster.endpoints];
    const first = startApp('cli', ['migrate', ...sides]);
    running.push(first);
    await waitForOutput(first, /copied up to revision/);
    const client = new RawClient(cluster.members[0]?.clientUrl ?? '');
    const seen: string[] = [];
    const note = ({ events }: WatchResponse): void => {
      for (const { kv } of events) seen.push(Buffer.from(kv?.key ?? []).toString());
    };
    const watch = client.watch({ response: note, end: () => undefined });
    watch.create({ key: Buffer.from('m'), rangeEnd: Buffer.from('o') });

    const many = { key: Buffer.from('many/'), rangeEnd: Buffer.from('many0') };
    expect((await source.client.deleteRange(many)).deleted).toBe(KEYS);
    await waitForOutput(first, /cannot resume .* too large to replicate[^]*copied up to revision/);
    await source.client.put({ key: Buffer.from('next') });
    await until('the watcher has all', () => seen.length > KEYS);
    expect(seen.length).toBe(KEYS + 1);
    expect(seen.at(-1)).toBe('next');
    watch.close();
    client.close();
    const done = await conclavectl('migrate', 'switch', ...sides, '--keep-source-writable');
    expect(done.stdout).toMatch(/switched at revision.*\n--from still accepts writes/);
    await source.client.put({ key: Buffer.from('rehearsal') });
    expect(await first.ended).toEqual({ code: 0, signal: null });
  });
});

async function waitForOutput(process: TestProcess, text: RegExp): Promise<void> {
  const hasSaid = (): boolean => {
    if (process.exit !== null) throw new Error(`it ended: ${process.output}`);
    return text.test(process.output);
  };
  await until(`the migration prints ${text.source}`, hasSaid);
}
