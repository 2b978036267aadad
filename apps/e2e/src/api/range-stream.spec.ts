/**
 * Tests two features of etcd 3.7, RangeStream and keys-only reads, on a member and a gateway. If
 * the etcd on PATH is 3.7 or later, it is tested too.
 */
import { encodeUtf8, fromByteString } from '@conclave/base';
import {
  HealthService,
  KvService,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  RangeStreamResponse,
  SortOrder,
  SortTarget,
} from '@conclave/wire';
import { type GatewaySlot, type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { featuresOf } from '../testing/release/features.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { ReferenceEtcd, STOCK_LIMITS } from '../testing/etcd/reference-etcd.js';
import { outcomeOf, plain } from '../testing/etcd/differential-targets.js';
import { NEWEST_ETCD } from '../testing/etcd/releases.js';

const KEYS = 100;
const b = encodeUtf8;
const ALL = { key: b('k'), rangeEnd: b('l') };
const LEASE = 77n;

const fronts = ['member', 'gateway', 'etcd'];
const clients = new Map<string, RawClient>();
let cluster: TestCluster;
let reference: ReferenceEtcd | null = null;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1 });
  reference = await ReferenceEtcd.start(STOCK_LIMITS, NEWEST_ETCD);
  const [member, gateway] = [cluster.members[0], cluster.gateways[0]] as [MemberSlot, GatewaySlot];
  clients.set('member', new RawClient(member.clientUrl));
  clients.set('gateway', new RawClient(gateway.clientUrl));
  clients.set('etcd', new RawClient(reference.endpoint));
  for (const [front, client] of clients) {
    if (front === 'gateway') continue;
    await client.leaseGrant(LEASE, 600);
    // Write revisions 2 to 101, then 102 to 106, and compact at 103.
    for (let i = 0; i < KEYS; i++) {
      const key = b(`k${String(i).padStart(2, '0')}`);
      await client.put({ key, value: b('v'.repeat(i)), lease: i === 7 ? LEASE : 0n });
    }
    for (let i = 0; i < 5; i++) await client.put({ key: b('k00'), value: b(String(i)) });
    await client.compact({ revision: 103 });
  }
  // The 3.7 behavior is enabled once all members are known to support it.
  await until('the features of the cluster', async () => {
    const [feature, supported] = await featuresOf(member);
    return feature === supported;
  });
});

afterAll(async () => {
  for (const client of clients.values()) client.close();
  await Promise.all([cluster?.stop(), reference?.stop()]);
});

const front = (name: string): RawClient => clients.get(name) as RawClient;

/** Returns the key count of each message and the other fields of the last one, or the error. */
async function streamed(client: RawClient, fields: Partial<RangeRequest>): Promise<string> {
  const stream = client.streamBytes(KvService.rangeStream.path);
  const seen: string[] = [];
  return new Promise((resolve) => {
    stream.on('data', (bytes: Uint8Array) => {
      const { header, kvs, more, count } = RangeStreamResponse.decode(bytes).rangeResponse ?? {};
      const rest = header === null ? '' : ` at ${header?.revision}, ${count} in all`;
      seen.push(`${kvs?.length}${rest}${more === true ? ', more' : ''}`);
    });
    stream.on('error', (error: Error & { code: number; details: string }) => {
      resolve([...seen, `${error.code} ${error.details}`].join('; '));
    });
    stream.on('end', () => resolve(seen.join('; ')));
    stream.write(RangeRequest.encode(RangeRequest.create({ ...ALL, ...fields })));
    stream.end();
  });
}

describe.each(fronts)('a %s', (name) => {
  test.each<[Partial<RangeRequest>, string]>([
    [{}, '10; 20; 40; 30 at 106, 100 in all'],
    [{ serializable: true, keysOnly: true }, '10; 20; 40; 30 at 106, 100 in all'],
    [{ limit: 5 }, '5 at 106, 100 in all, more'],
    [{ limit: 30 }, '10; 20 at 106, 100 in all, more'],
    [{ limit: 99 }, '10; 20; 40; 29 at 106, 100 in all, more'],
    [{ limit: 100 }, '10; 20; 40; 30 at 106, 100 in all'],
    [{ countOnly: true }, '0 at 106, 100 in all'],
    [{ countOnly: true, limit: 3 }, '0 at 106, 100 in all'],
    [{ revision: 104, limit: 1 }, '1 at 106, 100 in all, more'],
    [{ rangeEnd: new Uint8Array(0), key: b('k07') }, '1 at 106, 1 in all'],
    [{ rangeEnd: new Uint8Array(0), key: b('none') }, '0 at 106, 0 in all'],
    [{ key: b('k95'), rangeEnd: fromByteString('\0') }, '5 at 106, 5 in all'],
    [{ sortOrder: SortOrder.ASCEND }, '10; 20; 40; 30 at 106, 100 in all'],
    [{ sortOrder: SortOrder.DESCEND }, '12 RangeStream does not support custom sort orders'],
    [
      { sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.MOD },
      '12 RangeStream does not support custom sort orders',
    ],
    [{ sortTarget: 9 }, '3 etcdserver: invalid sort option'],
    [{ minModRevision: 1 }, '12 RangeStream does not support revision filters'],
    [{ maxCreateRevision: 1 }, '12 RangeStream does not support revision filters'],
    [{ key: new Uint8Array(0) }, '3 etcdserver: key is not provided'],
    [{ revision: 102 }, '11 etcdserver: mvcc: required revision has been compacted'],
    [{ revision: 107 }, '11 etcdserver: mvcc: required revision is a future revision'],
    [
      { revision: 107, countOnly: true },
      '11 etcdserver: mvcc: required revision is a future revision',
    ],
  ])('streams %j', async (fields, expected) => {
    expect(await streamed(front(name), fields)).toBe(expected);
  });

  test('a keys-only read omits values, and only etcd omits leases', async () => {
    const request = { key: b('k07'), keysOnly: true };
    const bare = { key: 'k07', createRevision: 9, modRevision: 9, version: 1 };
    const leased = { ...bare, lease: String(LEASE) };
    const kv = name === 'etcd' ? bare : leased;
    const reported = (asked: Partial<RangeRequest>): Promise<unknown> =>
      outcomeOf(front(name).range(asked));
    expect(await reported(request)).toEqual({ ok: { header: 106, kvs: [kv], count: 1 } });
    const byValue = { ...request, sortTarget: SortTarget.VALUE };
    expect(await reported(byValue)).toEqual({ ok: { header: 106, kvs: [leased], count: 1 } });
    const requestRange = RangeRequest.create(request);
    const success = [{ request: { $case: 'requestRange' as const, requestRange } }];
    const txn = plain((await front(name).txn({ success })).responses) as object[];
    expect(txn).toMatchObject([{ response: { responseRange: { kvs: [kv] } } }]);
  });

  test('lists its health statuses', async () => {
    const value = { status: 1 };
    const names = name === 'etcd' ? [] : ['liveness', 'readiness'];
    const statuses = [{ value }, ...names.map((key) => ({ key, value }))];
    expect(plain(await front(name).call(HealthService.list, {}))).toEqual({ statuses });
  });
});

test('a stream through a gateway continues when the serving member is killed', async () => {
  const three = await TestCluster.start({ members: 3, gateways: 1 });
  const client = new RawClient((three.gateways[0] as GatewaySlot).clientUrl, {
    deadlineMs: 30_000,
  });
  try {
    const value = new Uint8Array(10_000);
    const names = Array.from({ length: 500 }, (_, i) => `k${String(i).padStart(3, '0')}`);
    for (let at = 0; at < names.length; at += 100) {
      const success = names.slice(at, at + 100).map((name) => {
        const requestPut = PutRequest.create({ key: b(name), value });
        return { request: { $case: 'requestPut' as const, requestPut } };
      });
      await client.txn({ success });
    }
    const stream = client.streamBytes(KvService.rangeStream.path);
    stream.write(RangeRequest.encode(RangeRequest.create(ALL)));
    stream.end();
    const seen: string[] = [];
    let last: RangeResponse | null = null;
    for await (const bytes of stream) {
      // The range is larger than the buffers in between, so the member has not read all of it yet.
      if (seen.length === 0) await (await leaderOf(three)).process.stop('SIGKILL');
      last = RangeStreamResponse.decode(bytes as Uint8Array).rangeResponse;
      seen.push(...(last?.kvs ?? []).map(({ key }) => Buffer.from(key).toString()));
    }
    expect(seen).toEqual(names);
    expect(last).toMatchObject({ count: 500, more: false, header: { revision: 6 } });
  } finally {
    client.close();
    await three.stop();
  }
});
