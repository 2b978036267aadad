/** A delete that is staged in slices, written to RocksDB in parts and watched through history. */
import { PutRequest, type WatchResponse } from '@conclave/wire';
import { RawClient } from '../testing/clients/raw-client.js';
import { type GatewaySlot, type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { hashesAt } from '../testing/cluster/load.js';
import { until } from '../testing/process.js';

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

beforeAll(async () => {
  const flags = ['--max-txn-ops', `${TXN_KEYS}`];
  cluster = await TestCluster.start({ members: 3, gateways: 1, flags });
}, 120_000);

afterAll(async () => {
  for (const client of clients) client.close();
  await cluster.stop();
});

test('a large delete is one revision for watchers and reads, and survives a restart', async () => {
  const gateway = connect(cluster.gateways[0] as GatewaySlot);
  const member = cluster.members[0] as MemberSlot;
  let filled = 0;
  for (let from = 0; from < KEYS; from += TXN_KEYS) {
    const success = Array.from({ length: TXN_KEYS }, (_, i) => {
      const requestPut = PutRequest.create({ key: Buffer.from(`old/${from + i}`) });
      return { request: { $case: 'requestPut' as const, requestPut } };
    });
    filled = (await gateway.txn({ success })).header?.revision ?? 0;
  }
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
}, 240_000);
