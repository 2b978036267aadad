import { Status } from '@conclave/base';
import { WatchCreateRequest, WatchRequest, WatchResponse } from '@conclave/wire';
import { testSeed } from '@conclave/testkit';
import {
  type FakeClient,
  FakeCluster,
  type FakeMember,
  SeededClock,
} from '../testing/fake-cluster.js';
import { WatchModel, WatchObserver, expected } from '../testing/watch-model.js';

const WATCH = '/etcdserverpb.Watch/Watch';

interface Fixture {
  readonly clock: SeededClock;
  readonly model: WatchModel;
  readonly cluster: FakeCluster;
  readonly client: FakeClient;
  readonly observer: WatchObserver;
}

function setUp(seed = 1, count = 3): Fixture {
  const clock = new SeededClock(seed);
  const model = new WatchModel(clock);
  const cluster = new FakeCluster(clock, count, model).upAll();
  const client = cluster.call(WATCH);
  const observer = new WatchObserver();
  client.onMessage = (bytes) => observer.take(bytes);
  return { clock, model, cluster, client, observer };
}

function create(client: FakeClient, fields: Partial<WatchCreateRequest> = {}): void {
  const createRequest = WatchCreateRequest.create(fields);
  const requestUnion = { $case: 'createRequest' as const, createRequest };
  client.events.message(WatchRequest.encode({ requestUnion }));
}

function cancel(client: FakeClient, watchId: number): void {
  const requestUnion = { $case: 'cancelRequest' as const, cancelRequest: { watchId } };
  client.events.message(WatchRequest.encode({ requestUnion }));
}

function progress(client: FakeClient): void {
  const requestUnion = { $case: 'progressRequest' as const, progressRequest: {} };
  client.events.message(WatchRequest.encode({ requestUnion }));
}

/** Cuts the link that serves the watch stream. */
function cutServing(cluster: FakeCluster): FakeMember {
  const member = cluster.members.find((m) => [...m.calls].some((c) => c.method === WATCH));
  cluster.cut(member as FakeMember);
  return member as FakeMember;
}

test('resumes a watcher on another member without missed changes, duplicates or a second created response', () => {
  const { clock, model, cluster, client, observer } = setUp();
  create(client);
  clock.run(100);
  for (let i = 0; i < 5; i++) model.commit(2);
  clock.run(200);
  cutServing(cluster);
  for (let i = 0; i < 5; i++) model.commit(1);
  clock.run(300);
  expect(observer.created).toEqual([0]);
  expect(observer.seen.get(0)).toEqual(expected(model, 2));
});

test('resumes a lost stream only once its client reads again', () => {
  const { clock, model, cluster, client, observer } = setUp();
  create(client);
  clock.run(100);
  client.isFull = true;
  model.commit(1);
  clock.run(200);
  cutServing(cluster);
  model.commit(1);
  clock.run(300);
  expect(observer.seen.get(0)).toEqual(expected(model, 2).slice(0, 1));
  client.isFull = false;
  client.events.drained();
  clock.run(300);
  expect(observer.seen.get(0)).toEqual(expected(model, 2));
});

test('resumes a watcher without a start revision that has received no events yet', () => {
  const { clock, model, cluster, client, observer } = setUp();
  model.commit(1);
  create(client);
  clock.run(100);
  for (const m of cluster.members) m.delayMaxMs = 300;
  model.commit(3);
  cutServing(cluster);
  clock.run(2_000);
  expect(observer.seen.get(0)).toEqual(expected(model, 3));
});

test.each([
  [false, false],
  [true, false],
  [false, true],
])(
  'starts a watcher after the revision floor on a lagging member (fragments: %s, compaction: %s)',
  (fragment, skips) => {
    const { clock, model, cluster, client, observer } = setUp(1, 2);
    create(client);
    clock.run(100);
    const serving = cluster.members.find((m) => [...m.calls].some((c) => c.method === WATCH));
    const lagging = cluster.members.find((m) => m !== serving) as FakeMember;
    model.applied.set(lagging.id, model.revision);
    for (let i = 0; i < 4; i++) model.commit(3);
    clock.run(200);
    expect(observer.last(0)).toBe(5);
    const second = cluster.call(WATCH);
    const later = new WatchObserver();
    const heads: (number | undefined)[] = [];
    second.onMessage = (bytes) => {
      heads.push(WatchResponse.decode(bytes).header?.revision);
      later.take(bytes);
    };
    create(second, { fragment });
    clock.run(100);
    expect([later.created, heads]).toEqual([[0], [5]]);
    // The member catches up from a snapshot in which the revisions that the client does not need
    // are compacted.
    if (skips) model.compacted = 4;
    model.applied.clear();
    model.commit(3);
    clock.run(500);
    expect(later.canceled.size).toBe(0);
    expect(later.seen.get(0)).toEqual(expected(model, 6));
  },
);

test('assigns IDs as etcd does, and preserves them across a failover', () => {
  const { clock, cluster, client, observer } = setUp();
  create(client, { watchId: 1 });
  create(client);
  create(client);
  create(client, { watchId: -7 });
  clock.run(100);
  expect(observer.created).toEqual([1, 0, 2, -7]);
  cancel(client, 0);
  clock.run(50);
  cutServing(cluster);
  create(client);
  clock.run(200);
  expect(observer.created).toEqual([1, 0, 2, -7, 3]);
  create(client, { watchId: 2 });
  clock.run(100);
  expect(observer.refused).toEqual(['mvcc: duplicate watch ID provided on the WatchStream']);
});

test('does not consume an ID for a rejected create request', () => {
  const { clock, client, observer } = setUp();
  create(client, { key: Uint8Array.of(0xff) });
  clock.run(50);
  create(client);
  clock.run(50);
  expect(observer.refused).toEqual(['mvcc: watcher range is empty']);
  expect(observer.created).toEqual([0]);
});

test('responds to a cancel request that was lost with its member', () => {
  const { clock, model, cluster, client, observer } = setUp();
  create(client);
  create(client);
  clock.run(100);
  cancel(client, 1);
  cutServing(cluster);
  model.commit(1);
  clock.run(300);
  expect([...observer.canceled.keys()]).toEqual([1]);
  expect(observer.canceled.get(1)?.header).toMatchObject({ clusterId: 5n });
  expect(observer.seen.get(1)).toEqual([]);
  expect(observer.seen.get(0)).toEqual(['2.0']);
});

test('reports a compaction once if a watcher resumes below the compacted revision', () => {
  const { clock, model, cluster, client, observer } = setUp();
  create(client);
  clock.run(100);
  for (let i = 0; i < 9; i++) model.commit(1);
  for (const m of cluster.members) m.delayMaxMs = 1;
  cutServing(cluster);
  for (const m of cluster.members) cluster.cut(m);
  model.compacted = 11;
  for (let i = 0; i < 5; i++) model.commit(1);
  clock.run(100);
  cluster.upAll();
  clock.run(300);
  expect(observer.canceled.get(0)).toMatchObject({ compactRevision: 11 });
  cutServing(cluster);
  clock.run(300);
  expect(observer.canceled.size).toBe(1);
  cancel(client, 0);
  clock.run(100);
  expect(client.end).toBeNull();
});

test.each([
  'Unauthenticated desc = etcdserver: invalid auth token',
  'InvalidArgument desc = etcdserver: revision of auth store is old',
])('ends the stream instead of cancelling watchers if a failover meets %s', (reason) => {
  const { clock, model, cluster, client, observer } = setUp();
  create(client);
  clock.run(100);
  model.rejection = `rpc error: code = ${reason}`;
  cutServing(cluster);
  clock.run(300);
  expect([client.end?.code, observer.canceled.size]).toEqual([Status.UNAVAILABLE, 0]);
});

test('reports progress only after all watchers have resumed, and never a lower revision', () => {
  const { clock, model, cluster, client, observer } = setUp();
  for (let i = 0; i < 10; i++) model.commit(1);
  create(client);
  create(client, { startRevision: 2 });
  clock.run(500);
  progress(client);
  clock.run(100);
  expect(observer.progress).toEqual([11]);
  // The other members lag, and must catch up before progress is reported.
  const [a, b, c] = cluster.members as [FakeMember, FakeMember, FakeMember];
  for (const m of [a, b, c]) model.applied.set(m.id, 4);
  cutServing(cluster);
  progress(client);
  clock.run(1_000);
  expect(observer.progress).toEqual([11]);
  model.applied.clear();
  clock.run(1_500);
  expect(observer.progress).toEqual([11, 11]);
  expect(observer.seen.get(1)).toEqual(expected(model, 2));
});

test('resumes an idle watcher at the revision of the stream, not of its last event', () => {
  const { clock, model, cluster, client, observer } = setUp();
  create(client);
  clock.run(100);
  // Revisions without events for this watcher.
  for (let i = 0; i < 10; i++) model.commit(0);
  clock.run(61_000);
  expect(observer.progress).toEqual([]);
  cutServing(cluster);
  model.compacted = 9;
  model.commit(2);
  clock.run(500);
  expect(observer.canceled.size).toBe(0);
  expect(observer.seen.get(0)).toEqual(['12.0', '12.1']);
});

test('ends a stream if no member is reachable for orphanMs', () => {
  const { clock, cluster, client } = setUp();
  create(client);
  clock.run(100);
  for (const m of cluster.members) cluster.cut(m);
  clock.run(9_000);
  expect(client.end).toBeNull();
  clock.run(2_000);
  expect(client.end?.code).toBe(Status.UNAVAILABLE);
  expect(cluster.router.openCalls).toBe(0);
});

test('moves a stream within 2 s from a member that lost its quorum', () => {
  const { clock, model, cluster, client, observer } = setUp();
  create(client);
  clock.run(100);
  const serving = cluster.members.find((m) => m.calls.size > 0) as FakeMember;
  model.applied.set(serving.id, model.revision);
  serving.hasQuorum = false;
  if (cluster.leader === serving) {
    cluster.elect(cluster.members.find((m) => m !== serving) as FakeMember);
  }
  model.commit(3);
  clock.run(1_500);
  expect(observer.seen.get(0)).toEqual(expected(model, 2));
});

test.each([
  ['cut short', Uint8Array.of(0x0a, 50, 1), 'unexpected EOF'],
  [
    'a varint for a create',
    Uint8Array.of(0x08, 5),
    'proto: wrong wireType = 0 for field CreateRequest',
  ],
  [
    'a varint for the key of a create',
    Uint8Array.of(0x0a, 2, 0x08, 5),
    'proto: wrong wireType = 0 for field Key',
  ],
])("ends the stream with etcd's error for a malformed request (%s)", (_what, bytes, why) => {
  const { client } = setUp();
  client.events.message(bytes);
  expect(client.end?.code).toBe(Status.INTERNAL);
  expect(client.end?.text).toBe(`grpc: failed to unmarshal the received message: ${why}`);
});

test('accepts a create request with an unknown group field', () => {
  const { clock, client, observer } = setUp();
  const body = [0x0a, 1, 0x61, 0xbb, 0x06, 0x08, 1, 0xbc, 0x06];
  client.events.message(Uint8Array.of(0x0a, body.length, ...body));
  clock.run(100);
  expect(client.end).toBeNull();
  expect(observer.seen.has(0)).toBe(true);
});

test('resumes 5,000 watchers on one stream', () => {
  const { clock, model, cluster, client, observer } = setUp(1, 2);
  for (const m of cluster.members) m.delayMaxMs = 1;
  for (let i = 0; i < 5_000; i++) create(client);
  clock.run(100);
  cutServing(cluster);
  clock.run(100);
  model.commit(1);
  clock.run(200);
  expect(observer.created).toHaveLength(5_000);
  expect([...observer.seen.values()].every((s) => s.join() === '2.0')).toBe(true);
});

/**
 * Runs several watchers on lagging members, and cuts links at random times, including between
 * fragments.
 */
function reliableWatch(seed: number): void {
  const { clock, model, cluster, client, observer } = setUp(seed);
  const { random } = clock;
  const starts = new Map<number, number>();
  let watchers = 0;
  for (let round = 0; round < 80; round++) {
    for (let n = random.below(3); n > 0; n--) model.commit(1 + random.below(6));
    if (watchers < 6 && random.chance(0.2)) {
      const startRevision = random.chance(0.5) ? 1 + random.below(model.revision + 3) : 0;
      starts.set(watchers++, startRevision);
      create(client, { startRevision, fragment: random.chance(0.7) });
    }
    if (random.chance(0.1)) progress(client);
    const member = random.pick(cluster.members);
    if (random.chance(0.25)) cluster.cut(member);
    else cluster.up(member);
    const lag = model.appliedAt(member) + random.below(3);
    if (random.chance(0.5)) model.applied.set(member.id, lag);
    clock.run(random.below(80));
  }
  model.applied.clear();
  cluster.upAll();
  clock.run(5_000);
  expect(client.end).toBeNull();
  for (const [id, start] of starts) {
    const seen = observer.seen.get(id) as string[];
    // Without a start revision, the first event determines where the watcher started.
    const from = start > 0 ? start : Number((seen[0] ?? `${model.revision + 1}`).split('.')[0]);
    expect({ id, seen }).toEqual({ id, seen: expected(model, from) });
  }
  expect(observer.created).toEqual([...starts.keys()]);
  // The router must not produce a larger response than any that a member sent.
  const largest = Math.max(0, ...client.messages.map((message) => message.length));
  expect(largest).toBeLessThanOrEqual(model.responseBytesMax);
}

test('delivers each event once and in order under random link failures', () => {
  const given = process.env['SEED'];
  const first = testSeed(process.env);
  for (let seed = first; seed < first + (given === undefined ? 60 : 1); seed++) {
    try {
      reliableWatch(seed);
    } catch (error) {
      throw new Error(`SEED=${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
});
