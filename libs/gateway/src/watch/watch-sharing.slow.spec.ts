import { testSeed } from '@conclave/testkit';
import { WatchCreateRequest, WatchRequest, WatchResponse } from '@conclave/wire';
import type { RouterOptions } from '../options.js';
import {
  type FakeClient,
  FakeCluster,
  type FakeMember,
  SeededClock,
} from '../testing/fake-cluster.js';
import { WatchModel, WatchObserver, expected } from '../testing/watch-model.js';

const WATCH = '/etcdserverpb.Watch/Watch';

class Client {
  readonly side: FakeClient;
  readonly observer = new WatchObserver();
  /** The create requests, by watch ID. */
  readonly creates = new Map<number, Partial<WatchCreateRequest>>();

  constructor(cluster: FakeCluster, metadata: ReadonlyMap<string, string> = new Map()) {
    this.side = cluster.call(WATCH, { metadata });
    this.side.onMessage = (bytes) => this.observer.take(bytes);
  }

  watch(fields: Partial<WatchCreateRequest> = {}): this {
    this.creates.set(this.creates.size, fields);
    const createRequest = WatchCreateRequest.create(fields);
    this.#send({ $case: 'createRequest', createRequest });
    return this;
  }

  cancel(watchId: number): void {
    this.#send({ $case: 'cancelRequest', cancelRequest: { watchId } });
  }

  requestProgress(): void {
    this.#send({ $case: 'progressRequest', progressRequest: {} });
  }

  #send(requestUnion: WatchRequest['requestUnion']): void {
    this.side.events.message(WatchRequest.encode({ requestUnion }));
  }

  /** Resumes reading. */
  read(): void {
    this.side.isFull = false;
    this.side.events.drained();
  }

  seen(id = 0): readonly string[] {
    return this.observer.seen.get(id) as string[];
  }
}

function setUp(options: Partial<RouterOptions> = {}, seed = 1) {
  const clock = new SeededClock(seed);
  const model = new WatchModel(clock);
  const cluster = new FakeCluster(clock, 3, model, options).upAll();
  const clients = (count: number, metadata?: ReadonlyMap<string, string>): Client[] =>
    Array.from({ length: count }, () => new Client(cluster, metadata));
  return { clock, model, cluster, clients };
}

/** Cuts and restores the link of each member, one at a time. */
function cutAll(cluster: FakeCluster, clock: SeededClock): void {
  for (const member of cluster.members) {
    cluster.cut(member);
    clock.run(200);
    cluster.up(member);
  }
}

test('serves 100 watchers of one range with one watch, also after a failover', () => {
  const { clock, model, cluster, clients } = setUp();
  const all = clients(20);
  for (const client of all) for (let i = 0; i < 5; i++) client.watch();
  clock.run(200);
  model.commit(2);
  clock.run(200);
  expect(model.watchers).toBe(1);
  cutAll(cluster, clock);
  model.commit(1);
  clock.run(300);
  expect(model.watchers).toBe(1);
  for (const client of all) {
    for (let id = 0; id < 5; id++) expect(client.seen(id)).toEqual(expected(model, 2));
  }
  for (const client of all) client.side.events.cancelled();
  clock.run(100);
  expect([model.watchers, cluster.router.openCalls]).toEqual([0, 0]);
});

test('does not share between different credentials or key patterns', () => {
  const { clock, model, clients } = setUp();
  for (const metadata of [{ token: 'a' }, { token: 'b' }, { 'key-glob': 'a*' }]) {
    for (const client of clients(3, new Map(Object.entries(metadata)))) client.watch();
  }
  clock.run(100);
  model.commit(1);
  clock.run(100);
  expect(model.watchers).toBe(3);
});

test('applies the filters, previous values and fragments of each watcher', () => {
  const { clock, model, clients } = setUp({ fragmentBytesMax: 40 });
  const creates = [
    { prevKv: true },
    {},
    { filters: [0] },
    { filters: [1], prevKv: true },
    { fragment: true },
    { filters: [0, 1] },
  ];
  const all = clients(creates.length);
  for (const [i, client] of all.entries()) {
    client.watch(creates[i]);
    clock.run(100);
  }
  for (let i = 0; i < 5; i++) {
    model.commit(6);
    clock.run(100);
  }
  expect(model.watchers).toBe(1);
  for (const [i, client] of all.entries()) {
    const events = expected(model, 2, model.revision, creates[i]);
    expect(client.seen()).toEqual(events);
    expect(client.observer.previous.get(0) ?? 0).toBe(
      creates[i]?.prevKv === true ? events.length : 0,
    );
  }
  const messageCount = (client: Client | undefined): number => client?.side.messages.length ?? 0;
  expect(messageCount(all[4])).toBeGreaterThan(messageCount(all[1]));
});

test('a slow client blocks no other client and misses no events', () => {
  const { clock, model, clients } = setUp({ sharedBytesMax: 4_096 });
  const [slow, ...others] = clients(4) as [Client, ...Client[]];
  for (const client of [slow, ...others]) client.watch();
  clock.run(100);
  model.commit(1);
  clock.run(100);
  slow.side.isFull = true;
  for (let i = 0; i < 100; i++) {
    model.commit(1);
    clock.run(20);
  }
  clock.run(100);
  for (const client of others) expect(client.seen()).toEqual(expected(model, 2));
  expect(slow.seen().length).toBeLessThan(5);
  expect(model.watchers).toBe(1);
  slow.read();
  clock.run(2_000);
  expect(slow.seen()).toEqual(expected(model, 2));
  model.commit(1);
  clock.run(200);
  expect([slow.seen(), model.watchers]).toEqual([expected(model, 2), 1]);
});

test('retained events give way to other memory, and a slow client still misses none', () => {
  const { clock, model, clients, cluster } = setUp({});
  const all = clients(2) as [Client, Client];
  for (const client of all) client.watch();
  clock.run(100);
  all[0].side.isFull = true;
  for (let i = 0; i < 5_000; i++) {
    model.commit(1);
    clock.run(20);
  }
  const { caches } = cluster.router;
  const bytes = (): number => caches.reduce((sum, cache) => sum + cache.bytes, 0);
  expect(bytes()).toBeGreaterThan(2 * 2 ** 20);
  for (const cache of caches) cache.resize(0);
  expect(bytes()).toBeLessThanOrEqual(2 * 2 ** 20);
  all[0].read();
  clock.run(60_000);
  for (const client of all) expect(client.seen()).toEqual(expected(model, 2));
});

test('a slow client is not cancelled by a compaction of idle revisions', () => {
  const { clock, model, clients } = setUp({ sharedBytesMax: 4_096 });
  const all = clients(4) as [Client, ...Client[]];
  for (const client of all) client.watch();
  clock.run(100);
  model.commit(1);
  clock.run(100);
  const [slow] = all;
  slow.side.isFull = true;
  model.commit(1);
  for (let i = 0; i < 20; i++) model.commit(0);
  clock.run(1_000);
  model.compacted = model.revision;
  for (let i = 0; i < 100; i++) {
    model.commit(1);
    clock.run(20);
  }
  slow.read();
  clock.run(2_000);
  expect(slow.observer.canceled.size).toBe(0);
  expect(slow.seen()).toEqual(expected(model, 2));
});

test('shares a range again after its shared watch was compacted, and reports its progress', () => {
  const { clock, model, clients } = setUp();
  for (let i = 0; i < 6; i++) model.commit(1);
  model.compacted = 5;
  const all = clients(2);
  for (const client of all) client.watch({ startRevision: 5 });
  clock.run(300);
  for (const client of all) client.watch({ key: Uint8Array.of(7) });
  clock.run(300);
  model.commit(1);
  clock.run(300);
  expect(model.watchers).toBe(2);
  for (const client of all) client.requestProgress();
  clock.run(2_000);
  expect(all.map(({ observer }) => observer.progress)).toEqual([[8], [8]]);
});

test("forwards the member's reason to every watcher that loses its permission", () => {
  const { clock, model, clients } = setUp();
  const all = clients(3);
  for (const client of all) client.watch();
  clock.run(100);
  model.commit(1);
  clock.run(100);
  const reason = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
  model.rejection = reason;
  model.revoke();
  // The router must not create the watchers again, which would now succeed.
  model.rejection = '';
  clock.run(200);
  for (const { observer } of all) {
    expect(observer.canceled.get(0)).toMatchObject({ cancelReason: reason, created: false });
  }
});

test('reports progress for a stream with shared and unshared watchers', () => {
  const { clock, model, clients } = setUp();
  const [one, other] = clients(2) as [Client, Client];
  one.watch();
  other.watch();
  clock.run(100);
  model.commit(2);
  clock.run(100);
  one.watch({ key: Uint8Array.of(7), startRevision: 2 });
  clock.run(200);
  one.requestProgress();
  other.requestProgress();
  clock.run(1_500);
  expect([one.observer.progress, other.observer.progress]).toEqual([[2], [2]]);
});

test('reports progress for a shared watch without events', () => {
  const { clock, model, clients } = setUp();
  model.isStrict = true;
  model.commit(1);
  const [client] = clients(1) as [Client];
  client.watch().watch().requestProgress();
  clock.run(1_500);
  expect(client.observer.progress).toEqual([2]);
});

test('does not apply a progress response to a shared watch that started after the request', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const { clock, model, clients } = setUp({}, seed);
    const all = clients(2) as [Client, Client];
    for (const client of all) client.watch();
    clock.run(100);
    for (let i = 0; i < 20; i++) model.commit(2);
    clock.run(100);
    all[0].requestProgress();
    for (const client of all) client.watch({ key: Uint8Array.of(7), startRevision: 2 });
    clock.run(2_000);
    for (const client of all) checkClient(client, model);
  }
});

test('does not confuse ranges with similar names', () => {
  const { clock, model, clients } = setUp();
  const [key, end] = [Uint8Array.of(1), Uint8Array.of(43)];
  for (const create of [{ key, prevKv: true }, { key, rangeEnd: end }, { key }]) {
    for (const client of clients(2)) client.watch(create);
    clock.run(100);
  }
  model.commit(1);
  clock.run(100);
  expect(model.watchers).toBe(2);
});

test('treats the ID of a shared watcher as in use', () => {
  const { clock, model, clients } = setUp();
  const all = clients(2);
  for (const client of all) client.watch({ watchId: 5 });
  clock.run(100);
  const [client] = all as [Client];
  client.watch({ watchId: 5 });
  clock.run(100);
  const text = 'mvcc: duplicate watch ID provided on the WatchStream';
  expect(client.observer.refused).toEqual([text]);
  client.cancel(5);
  model.commit(1);
  clock.run(100);
  expect(client.observer.canceled.get(5)).toMatchObject({ cancelReason: '' });
  client.observer.seen.delete(5);
  client.watch({ watchId: 5 });
  clock.run(100);
  model.commit(1);
  clock.run(100);
  expect(client.seen(5)).toEqual(['3.0']);
});

/** Runs clients that create watchers and read slowly, while links break and members lag. */
function manyClients(seed: number): void {
  const limits = { sharedBytesMax: 6_000, fragmentBytesMax: 40 };
  const { clock, model, cluster, clients } = setUp(limits, seed);
  const { random } = clock;
  const all = clients(4);
  for (let round = 0; round < 80; round++) {
    for (let n = random.below(3); n > 0; n--) model.commit(random.below(6));
    const client = random.pick(all);
    if (random.chance(0.3) && client.creates.size < 5) {
      const startRevision = random.chance(0.4) ? 1 + random.below(model.revision + 3) : 0;
      const filters = random.chance(0.3) ? [random.below(2)] : [];
      client.watch({
        startRevision,
        filters,
        fragment: random.chance(0.5),
        prevKv: random.chance(0.3),
        progressNotify: random.chance(0.3),
      });
    }
    if (random.chance(0.1)) client.requestProgress();
    if (random.chance(0.1)) client.side.isFull = true;
    else if (client.side.isFull && random.chance(0.5)) client.read();
    const member = random.pick(cluster.members) as FakeMember;
    if (random.chance(0.2)) cluster.cut(member);
    else cluster.up(member);
    if (random.chance(0.4)) model.applied.set(member.id, model.appliedAt(member) + random.below(3));
    clock.run(random.below(80));
  }
  model.applied.clear();
  cluster.upAll();
  for (const client of all) client.read();
  clock.run(5_000);
  for (const client of all) checkClient(client, model);
  for (const client of all) client.side.events.cancelled();
  clock.run(1_000);
  expect([model.watchers, cluster.router.openCalls]).toEqual([0, 0]);
}

function checkClient({ side, creates, observer }: Client, model: WatchModel): void {
  expect(side.end).toBeNull();
  const starts = new Map<number, number>();
  for (const [id, create] of creates) {
    const seen = observer.seen.get(id) as string[];
    const first = Number((seen[0] ?? `${model.revision + 1}`).split('.')[0]);
    const from = (create.startRevision ?? 0) > 0 ? (create.startRevision as number) : first;
    starts.set(id, from);
    expect({ id, seen }).toEqual({ id, seen: expected(model, from, model.revision, create) });
    const previous = create.prevKv === true ? seen.length : 0;
    expect(observer.previous.get(id) ?? 0).toBe(previous);
  }
  for (const report of observer.reports) {
    for (const [id, count] of report.seen) {
      if (report.id !== -1 && report.id !== id) continue;
      const before = expected(model, starts.get(id) as number, report.revision, creates.get(id));
      expect({ id, report, count }).toEqual({ id, report, count: Math.max(count, before.length) });
    }
  }
}

test('delivers each event once and in order to shared watchers under random failures', () => {
  const given = process.env['SEED'];
  const first = testSeed(process.env);
  for (let seed = first; seed < first + (given === undefined ? 60 : 1); seed++) {
    try {
      manyClients(seed);
    } catch (error) {
      throw new Error(`SEED=${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
});

test('a watch from a skipped revision is canceled, although its range is shared', () => {
  const { clock, model, clients } = setUp();
  for (const client of clients(2)) client.watch();
  clock.run(200);
  model.skipped.add(50);
  const misled = clients(1).map((client) => client.watch({ startRevision: 50 }));
  clock.run(200);
  const responses = misled[0]?.side.messages.map((bytes) => WatchResponse.decode(bytes));
  expect(responses?.at(-1)).toMatchObject({ canceled: true, compactRevision: 1_000_050 });
});
