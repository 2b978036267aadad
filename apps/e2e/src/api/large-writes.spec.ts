/** A delete that is staged in slices, written to RocksDB in parts and watched through history. */
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { PutRequest, RangeRequest, type WatchResponse } from '@conclave/wire';
import { RawClient } from '../testing/clients/raw-client.js';
import { type GatewaySlot, type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { hashesAt } from '../testing/cluster/load.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { until } from '../testing/process.js';

const exhaustiveTest = exhaustiveOnly(test);

const KEYS = 12_000;
const TXN_KEYS = 1_000;
const WAIT_MS = 60_000;
const ALL = { key: Buffer.from('old/'), rangeEnd: Buffer.from('old0') };

let cluster: TestCluster;
const clients: RawClient[] = [];

function connect({ clientUrl }: MemberSlot | GatewaySlot): RawClient {
  const client = new RawClient(clientUrl, { deadlineMs: WAIT_MS });
  clients.push(client);
  return client;
}

async function start(...flags: string[]): Promise<void> {
  flags.push('--max-txn-ops', `${TXN_KEYS}`, '--memory-limit', '256MiB');
  cluster = await TestCluster.start({ members: 3, gateways: 1, flags });
}

async function stop(): Promise<void> {
  for (const client of clients.splice(0)) client.close();
  await cluster.stop();
}

beforeAll(() => start());
afterAll(stop);

/** Returns the last revision. */
async function fill(client: RawClient, keys: number, valueBytes = 0): Promise<number> {
  let revision = 0;
  for (let from = 0; from < keys; from += TXN_KEYS) {
    const success = Array.from({ length: TXN_KEYS }, (_, i) => {
      const key = Buffer.from(`old/${from + i}`);
      const requestPut = PutRequest.create({ key, value: Buffer.alloc(valueBytes, i) });
      return { request: { $case: 'requestPut' as const, requestPut } };
    });
    revision = (await client.txn({ success })).header?.revision ?? 0;
  }
  return revision;
}

test('a large delete is one revision for watchers and reads, and survives a restart', async () => {
  const gateway = connect(cluster.gateways[0] as GatewaySlot);
  const member = cluster.members[0] as MemberSlot;
  const filled = await fill(gateway, KEYS);
  const responses: WatchResponse[] = [];
  const watch = connect(member).watch({ response: (r) => void responses.push(r), end: () => {} });
  watch.create({ ...ALL, startRevision: filled + 1, prevKv: true });
  await until('the watch is created', () => responses.length > 0, WAIT_MS);

  const { deleted, header } = await gateway.deleteRange(ALL);
  expect([deleted, header?.revision]).toEqual([KEYS, filled + 1]);
  await until('the events', () => responses.length > 1, WAIT_MS);
  watch.close();
  const events = responses[1]?.events ?? [];
  expect(new Set(events.map(({ prevKv }) => `${Buffer.from(prevKv?.key ?? [])}`)).size).toBe(KEYS);
  expect(events.filter(({ kv }) => kv?.modRevision === filled + 1)).toHaveLength(KEYS);

  await member.process.stop('SIGTERM');
  cluster.startMember(member);
  await cluster.ready();
  const hashes = await hashesAt(cluster.members.map(connect), filled + 1, WAIT_MS);
  expect(new Set(hashes).size).toBe(1);
  const count = async (revision: number): Promise<number> =>
    (await gateway.range({ ...ALL, revision, countOnly: true })).count;
  expect([await count(filled), await count(0)]).toEqual([KEYS, 0]);
});

test('large responses and revisions reach clients despite a compaction, also through a gateway', async () => {
  const gateway = connect(cluster.gateways[0] as GatewaySlot);
  const member = connect(cluster.members[0] as MemberSlot);
  const filled = await fill(gateway, KEYS, 1_000);
  const requestRange = RangeRequest.create(ALL);
  const requestPut = PutRequest.create({ key: Buffer.from('other') });
  const { responses } = await gateway.txn({
    success: [
      { request: { $case: 'requestPut', requestPut } },
      { request: { $case: 'requestRange', requestRange } },
    ],
  });
  const read = responses[1]?.response;
  expect(read?.$case === 'responseRange' && read.responseRange.kvs.length).toBe(KEYS);

  // The two watchers on the gateway share one watch on a member.
  const received = [member, gateway, gateway].map((client) => {
    const all: WatchResponse[] = [];
    const watch = client.watch({ response: (r) => void all.push(r), end: () => {} });
    watch.create({ ...ALL, startRevision: filled + 1, prevKv: true });
    return { all, watch };
  });
  await gateway.put({ key: Buffer.from('old/0') });
  const eventsOf = (all: WatchResponse[]) => all.flatMap(({ events }) => events);
  await until(
    'the watchers are synced',
    () => received.every(({ all }) => all.length > 1),
    WAIT_MS,
  );
  expect((await gateway.deleteRange({ ...ALL, prevKv: true })).prevKvs).toHaveLength(KEYS);
  await fill(gateway, KEYS);
  await gateway.deleteRange(ALL);
  const { header } = await gateway.put({ key: Buffer.from('old/last') });
  await gateway.compact({ revision: header?.revision ?? 0 });
  for (const { all, watch } of received) {
    const isDone = () => all.some((r) => r.canceled) || eventsOf(all).length === 3 * KEYS + 2;
    await until('the events', isDone, WAIT_MS);
    watch.close();
    expect(all.filter(({ canceled }) => canceled)).toEqual([]);
    expect(eventsOf(all).filter(({ prevKv }) => prevKv !== null)).toHaveLength(2 * KEYS + 1);
  }
});

exhaustiveTest(
  'a large delete is applied once if the leader crashes and then needs a snapshot',
  async () => {
    await stop();
    // A member that misses a few entries needs a snapshot. In the tests above, that would cancel watchers.
    await start('--snapshot-count', '1', '--snapshot-catchup-entries', '1');
    const gateway = connect(cluster.gateways[0] as GatewaySlot);
    const filled = await fill(gateway, 5 * KEYS);
    const leader = await leaderOf(cluster);
    const direct = connect(leader);
    const { raftIndex } = await direct.status();
    const deletion = gateway.deleteRange({ ...ALL, prevKv: true });
    // Status is served between slices, so this normally ends while the entry is being staged.
    while ((await direct.status()).raftIndex === raftIndex);
    await leader.process.stop('SIGKILL');
    const { deleted, prevKvs, header } = await deletion;
    expect([deleted, prevKvs.length, header?.revision]).toEqual([5 * KEYS, 5 * KEYS, filled + 1]);

    const others = cluster.members.filter((member) => member !== leader);
    const before = others.map(({ process }) => process.output.length);
    await fill(gateway, 5 * KEYS);
    const isCut = ({ process }: MemberSlot, i: number): boolean =>
      process.output.slice(before[i]).includes('compacted Raft logs');
    await until('the logs are cut', () => others.every(isCut), WAIT_MS);
    cluster.startMember(leader);
    // The snapshot is taken while this delete is staged or written to RocksDB in parts.
    const revision = (await gateway.deleteRange(ALL)).header?.revision ?? 0;
    await cluster.ready();
    expect(new Set(await hashesAt(cluster.members.map(connect), revision, WAIT_MS)).size).toBe(1);
  },
);
