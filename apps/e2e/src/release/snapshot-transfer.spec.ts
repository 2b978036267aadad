/** A snapshot is sent in each direction between this build and each release, as rows. */
import { encodeUtf8 } from '@conclave/base';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { testWithCommits } from '@conclave/testkit/prerequisites';
import { RawClient } from '../testing/clients/raw-client.js';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { hashesAt } from '../testing/cluster/load.js';
import { memberIds } from '../testing/cluster/membership.js';
import { type MemberBuild, RELEASES, bundleRelease, until } from '../testing/process.js';
import { TIMEOUT_MS } from '../testing/release/releases.js';

jest.setTimeout(TIMEOUT_MS);

const FLAGS = [
  '--snapshot-count=10',
  '--snapshot-catchup-entries=1',
  '--strict-reconfig-check=false',
];
const ALL_KEYS = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

let cluster: TestCluster;
const clients: RawClient[] = [];

afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  await cluster?.stop();
});

function connect({ clientUrl }: MemberSlot): RawClient {
  const client = new RawClient(clientUrl, { deadlineMs: 20_000 });
  clients.push(client);
  return client;
}

/** Retries an etcdctl command until it succeeds. */
async function eventually({ clientUrl }: MemberSlot, ...args: string[]): Promise<void> {
  const succeeds = async (): Promise<boolean> => (await etcdctl(clientUrl, args)).code === 0;
  await until(args.join(' '), succeeds, TIMEOUT_MS);
}

/** Writes a history with a lease, overwritten and deleted keys, and rows larger than a chunk. */
async function writeHistory(member: MemberSlot, prefix: string, lease: bigint): Promise<void> {
  const client = connect(member);
  await client.leaseGrant(lease, 3_600);
  for (let i = 0; i < 30; i++) {
    const value = new Uint8Array(i % 10 === 0 ? 200_000 : i).fill(i);
    await client.put({
      key: encodeUtf8(`${prefix}/${i % 20}`),
      value,
      lease: i % 3 === 0 ? lease : 0n,
    });
  }
  await eventually(member, 'del', `${prefix}/7`);
}

/** Adds a voter that catches up from a snapshot of `leader`. */
async function join(leader: MemberSlot, name: string, build: MemberBuild): Promise<MemberSlot> {
  const member = await cluster.newMember(name);
  member.build = build;
  await eventually(leader, 'member', 'add', name, '--learner', '--peer-urls', member.peerUrl);
  cluster.startMember(member, ['--initial-cluster-state', 'existing']);
  await until(`${name} serves`, () => member.process.output.includes('ready to serve'), TIMEOUT_MS);
  await until('the leader reports the snapshot', () =>
    leader.process.output.includes('sent snapshot'),
  );
  await eventually(leader, 'member', 'promote', await idOf(leader, name));
  return member;
}

async function idOf(via: MemberSlot, name: string): Promise<string> {
  return (await memberIds(via.clientUrl)).get(name) as string;
}

sampledEach(
  testWithCommits(...RELEASES),
  RELEASES.slice(0, 1),
  RELEASES.slice(1),
)('a member of this build joins a leader of %s, and the reverse', async (release) => {
  await bundleRelease(release);
  cluster = await TestCluster.start({ members: 1, build: `node-${release}`, flags: FLAGS });
  const [old] = cluster.members as [MemberSlot];
  await writeHistory(old, 'old', 1n);
  // A member flushes its state and truncates its log when it stops.
  await old.process.stop('SIGTERM');
  cluster.startMember(old);
  await cluster.ready();

  const current = await join(old, 'm2', 'node');
  expect(current.process.output).toContain('"format":"rows"');
  await eventually(old, 'move-leader', await idOf(old, 'm2'));
  await writeHistory(current, 'current', 2n);
  await join(current, 'm3', `node-${release}`);

  await cluster.ready();
  const members = cluster.members.map(connect);
  const [first, ...others] = await Promise.all(members.map((client) => client.range(ALL_KEYS)));
  expect(first?.kvs).toHaveLength(38);
  for (const other of others)
    expect(JSON.stringify(other.kvs, text)).toBe(JSON.stringify(first?.kvs, text));
  expect(new Set(await hashesAt(members, first?.header?.revision ?? 0)).size).toBe(1);
});

function text(_name: string, value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex');
  return typeof value === 'bigint' ? String(value) : value;
}
