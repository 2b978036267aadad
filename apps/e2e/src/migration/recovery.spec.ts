/** A live migration that fails or is interrupted can be resumed or aborted as its error describes. */
import { assertDefined, encodeUtf8 } from '@conclave/base';
import { TestCluster } from '../testing/cluster/cluster.js';
import {
  type CommandResult,
  type TestProcess,
  httpGet,
  runApp,
  startApp,
  until,
} from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';
import { ROOT, addUsers } from '../testing/etcd/sample-state.js';

const KEY = encodeUtf8('a');
const LARGE_REQUESTS = ['--max-request-bytes', '4000000'];

let source: StockEtcd;
let target: TestCluster;
let sourceClient: RawClient;
let sides: string[];
const cleanups: (() => unknown)[] = [];

beforeEach(async () => {
  source = await StockEtcd.start(1, LARGE_REQUESTS);
  cleanups.push(() => source.remove());
  target = await TestCluster.start({ members: 1, gateways: 1 });
  cleanups.push(() => target.stop());
  sourceClient = new RawClient(source.endpoints);
  cleanups.push(() => sourceClient.close());
  sides = ['--from', source.endpoints, '--to', target.endpoints];
});

afterEach(async () => {
  await Promise.all(cleanups.splice(0).map((cleanup) => cleanup()));
});

const migrate = (...args: string[]): Promise<CommandResult> =>
  runApp('cli', ['migrate', ...args], { timeoutMs: 60_000 });

/** Starts a migration, and waits until it follows the source. */
async function follow(...flags: string[]): Promise<TestProcess> {
  const follower = startApp('cli', ['migrate', ...sides, ...flags]);
  cleanups.push(() => follower.stop());
  await until('the migration follows the source', () => follower.output !== '');
  expect(follower.output).toMatch(/^(copied up to|resuming after) revision/);
  return follower;
}

/** The arguments of the abort command that an error names. */
function abortArguments(error: string): string[] {
  const [, args] = /To abandon it, run: conclavectl migrate (.*)/.exec(error) ?? [];
  return assertDefined(args, `the error names the abort command: ${error}`).split(' ');
}

test('a first copy that failed is aborted, or resumed once the cause is fixed', async () => {
  await sourceClient.put({ key: KEY, value: new Uint8Array(3_000_000) });
  const failed = await migrate(...sides);
  expect(failed.code).toBe(1);
  expect(failed.stderr).toMatch(/--to rejected revision 2: .*Set --max-request-bytes on --to/);
  expect(failed.stderr).toContain('--to rejects reads and writes');
  expect(failed.stderr).toContain('fix the cause and run the same command again');

  const aborted = await migrate(...abortArguments(failed.stderr));
  expect(aborted.stdout).toBe(
    'migration aborted: --to is empty at revision 1 and accepts writes\n',
  );
  expect(await target.etcdctl(['get', 'a'])).toMatchObject({ code: 0, stdout: '' });

  // The target is as good as new, so the same command gets as far as before.
  expect((await migrate(...sides)).stderr).toContain('--to rejected revision 2');
  const member = assertDefined(target.members[0], 'there is a member');
  await member.process.stop('SIGKILL');
  target.startMember(member, LARGE_REQUESTS);
  const isLive = async () => (await httpGet(`${member.clientUrl}/livez`)).status === 200;
  await until('the member has restarted', isLive);
  const resumed = await migrate(
    'switch',
    '--keep-source-writable',
    '--from',
    source.endpoints,
    '--to',
    member.clientUrl,
  );
  expect(resumed.stdout).toContain('switched at revision 2');

  const late = await migrate('abort', '--to', member.clientUrl);
  expect(late.code).toBe(1);
  expect(late.stderr).toContain('no migration is in progress on --to; nothing was changed');
  expect((await target.etcdctl(['get', 'a', '--keys-only'])).stdout).toBe('a\n\n');
});

test('an interrupted migration resumes, and an abort ends it for every reader of the copy', async () => {
  await sourceClient.leaseGrant(7n, 600);
  await sourceClient.put({ key: KEY, value: KEY, lease: 7n });
  await addUsers(source.endpoints);
  const first = await follow(...ROOT);
  expect((await first.stop('SIGINT')).code).toBe(1);
  expect(first.output).toContain('interrupted\nTo resume the migration, run the same command');
  const second = await follow(...ROOT);
  expect(second.output).toContain('resuming after revision 3');
  expect((await target.etcdctl([...ROOT, 'get', 'a'])).stdout).toBe('a\na\n');

  const abort = abortArguments(first.output);
  expect((await migrate(...abort)).stderr).toContain('user name is empty');
  expect(await migrate(...abort, ...ROOT)).toMatchObject({ code: 0, stderr: '' });
  expect((await second.ended).code).toBe(1);
  expect(second.output).toContain('the migration was aborted by another command');
  const printed = async (...args: string[]): Promise<string> => {
    const { stdout, stderr } = await target.etcdctl(args);
    return stdout + stderr;
  };
  expect(await printed('get', '', '--from-key')).toBe('');
  expect(await printed('user', 'list')).toBe('');
  expect(await printed('lease', 'list')).toBe('found 0 leases\n');
  expect(await printed('watch', 'a', '--rev', '4')).toContain('has been compacted');

  // The empty cluster must not pass for a copy, even once the source reaches its revision.
  for (const key of ['x', 'y', 'z']) await source.etcdctl(...ROOT, 'put', key, 'v');
  expect((await migrate(...sides, ...ROOT)).stderr).toContain('must be a new, empty cluster');
  expect(await printed('put', 'a', 'new')).toBe('OK\n');
});

test('a source that was restored to an earlier revision is reported, and the copy is retained', async () => {
  const file = `${source.directory}/early.db`;
  await source.etcdctl('snapshot', 'save', file);
  await sourceClient.put({ key: KEY, value: KEY });
  const follower = await follow();
  await source.restore(file);
  const behind = '--from is at revision 1, below revision 2 of --to';
  expect((await follower.ended).code).toBe(1);
  expect(follower.output).toContain(behind);
  expect((await migrate(...sides, '--start-over')).stderr).toContain(behind);
  expect((await target.etcdctl(['get', 'a'])).stdout).toBe('a\na\n');
});
