/** Tests that the read cache never serves a stale or forbidden response. */
import {
  type UnaryServerCall,
  type UnaryResponder,
  CallerMetadata,
  EMPTY_BYTES,
  type Metadata,
  type StatusCode,
  decodeUtf8,
  encodeUtf8,
  peerAt,
} from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { KvService, RangeRequest, RangeResponse } from '@conclave/wire';
import type { RouterOptions } from '../options.js';
import { FakeCluster, type FakeMember, SeededClock } from '../testing/fake-cluster.js';
import { type HeldResponse, StoreModel } from '../testing/store-model.js';

interface GetResult {
  readonly value: string;
  readonly modRevision: number;
  readonly revision: number;
}

class Client implements UnaryResponder {
  readonly results = new Map<number, GetResult>();
  readonly failures: string[] = [];
  onResult: (id: number, result: GetResult) => void = () => {};

  onResponse({ callId: id }: UnaryServerCall, message: Uint8Array): void {
    const { header, kvs } = RangeResponse.decode(message);
    const { value, modRevision } = kvs[0] ?? { value: EMPTY_BYTES, modRevision: 0 };
    const result = { value: decodeUtf8(value), modRevision, revision: header?.revision ?? 0 };
    this.results.set(id, result);
    this.onResult(id, result);
  }

  onError(_call: UnaryServerCall, code: StatusCode, text: string): void {
    this.failures.push(`${code} ${text}`);
  }
}

class CacheFixture {
  readonly clock: SeededClock;
  readonly store = new StoreModel();
  readonly client = new Client();
  readonly cluster: FakeCluster;
  #lastId = 0;

  constructor(seed = 1, options: Partial<RouterOptions> = {}) {
    this.clock = new SeededClock(seed);
    const all = { readsBeforeCache: 0, cacheBytesMax: 100_000, ...options };
    this.cluster = new FakeCluster(this.clock, 3, this.store, all);
    for (const member of this.cluster.members) {
      member.delayMaxMs = 1;
      member.unaryProbability = 1;
    }
    this.cluster.upAll();
    this.clock.run(100);
  }

  startGet(key: string, timeoutMs: number | null = null, metadata: Metadata = new Map()): number {
    const method = KvService.range.path;
    const headers = { method, metadata, timeoutMs: null, peer: peerAt('') };
    const request = RangeRequest.encode(RangeRequest.create({ key: encodeUtf8(key) }));
    const id = ++this.#lastId;
    this.cluster.router.unary(headers)?.handle(this.client, id, request, timeoutMs, null);
    return id;
  }

  valueOf(id: number): string | undefined {
    return this.client.results.get(id)?.value;
  }

  get(key: string): string | undefined {
    const id = this.startGet(key);
    this.clock.run(10);
    return this.valueOf(id);
  }

  /** Reads the keys until they are cached. */
  warm(...keys: string[]): void {
    // The first attempt to validate only records the leader.
    for (let i = 0; i < 3; i++) for (const key of keys) this.get(key);
    expect(this.sent(() => this.get(keys[0] as string))).toEqual([0, 1]);
  }

  /** Returns the responses that members compute during `run`, without sending them. */
  held(run: () => void): readonly HeldResponse[] {
    const held: HeldResponse[] = [];
    this.store.held = held;
    run();
    this.clock.run(5);
    this.store.held = null;
    return held;
  }

  /** Returns the number of gets and validations that members receive during `run`. */
  sent(run: () => void): [gets: number, questions: number] {
    const { gets, validations } = this.store;
    run();
    return [this.store.gets - gets, this.store.validations - validations];
  }
}

test('serves the gets of one iteration with one validation if nothing changed', () => {
  const fixture = new CacheFixture();
  const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
  for (const key of keys) fixture.store.put(key, `${key}!`);
  fixture.warm(...keys);
  let ids: number[] = [];
  const sent = fixture.sent(() => {
    ids = keys.map((key) => fixture.startGet(key));
    fixture.clock.run(10);
  });
  expect(sent).toEqual([0, 1]);
  expect(ids.map((id) => fixture.valueOf(id))).toEqual(keys.map((key) => `${key}!`));
  expect(fixture.cluster.router.openCalls).toBe(0);
});

test('sends the first readsBeforeCache gets of an iteration to a member', () => {
  const fixture = new CacheFixture(1, { readsBeforeCache: 2 });
  fixture.store.put('a', '1');
  const iteration = (count: number): void => {
    for (let i = 0; i < count; i++) fixture.startGet('a');
    fixture.clock.run(10);
  };
  for (let i = 0; i < 3; i++) iteration(3);
  expect([1, 2, 3, 9, 9, 1, 1].map((count) => fixture.sent(() => iteration(count)))).toEqual([
    [1, 0],
    [2, 0],
    [2, 1],
    [2, 1],
    // After a large batch, the next iteration batches from its first get.
    [0, 1],
    [0, 1],
    [1, 0],
  ]);
});

test('reads only the changed keys again', () => {
  const fixture = new CacheFixture();
  fixture.store.put('a', '1');
  fixture.store.put('b', '1');
  fixture.warm('a', 'b', 'c');
  fixture.store.put('a', '2');
  fixture.store.put('c', '1');
  expect([fixture.get('a'), fixture.get('b'), fixture.get('c')]).toEqual(['2', '1', '1']);
  fixture.store.put('d', '1');
  const sent = fixture.sent(() => expect([fixture.get('a'), fixture.get('b')]).toEqual(['2', '1']));
  expect(sent).toEqual([0, 2]);
});

test('retains unchanged keys however many other keys changed', () => {
  const fixture = new CacheFixture(1, { cacheBytesMax: 16 * 1024 * 1024 });
  fixture.store.put('a', '1');
  fixture.warm('a');
  // The hashes exceed one link frame.
  for (let i = 0; i < 17_000; i++) fixture.store.put(`b${i}`, '');
  expect(fixture.sent(() => expect(fixture.get('a')).toBe('1'))).toEqual([0, 1]);
});

test('does not serve a get from a validation that was sent before the get arrived', () => {
  const fixture = new CacheFixture();
  fixture.store.put('a', 'old');
  fixture.warm('a');
  const ids: number[] = [];
  const held = fixture.held(() => {
    ids.push(fixture.startGet('a'));
    fixture.clock.run(5);
    fixture.store.put('a', 'new');
    ids.push(fixture.startGet('a'));
  });
  fixture.store.release(...held);
  fixture.clock.run(20);
  expect(ids.map((id) => fixture.valueOf(id))).toEqual(['old', 'new']);
});

test('does not cache a response that arrives after a validation reported its key as changed', () => {
  const fixture = new CacheFixture();
  fixture.store.put('b', '1');
  fixture.warm('b');
  const [get, validation] = fixture.held(() => {
    fixture.startGet('a');
    fixture.clock.run(5);
    fixture.store.put('a', 'new');
    fixture.startGet('b');
  });
  expect([get?.isValidation, validation?.isValidation]).toEqual([false, true]);
  fixture.store.release(validation);
  fixture.clock.run(5);
  fixture.store.release(get);
  fixture.clock.run(5);
  expect(fixture.get('a')).toBe('new');
});

test('evicts a response that overtook a validation if its key changes later', () => {
  const fixture = new CacheFixture();
  fixture.store.put('b', '1');
  fixture.warm('b');
  const held = fixture.held(() => {
    fixture.startGet('b');
    fixture.startGet('a');
  });
  fixture.store.release(held.find(({ isValidation }) => !isValidation));
  fixture.clock.run(5);
  fixture.store.put('a', 'new');
  fixture.store.release(held.find(({ isValidation }) => isValidation));
  fixture.clock.run(5);
  expect(fixture.get('a')).toBe('new');
});

test('never returns a value newer than the header revision when validations are reordered', () => {
  const fixture = new CacheFixture();
  fixture.store.put('a', '1');
  fixture.store.put('b', '1');
  fixture.warm('a', 'b');
  let slow = 0;
  const held = fixture.held(() => {
    slow = fixture.startGet('a');
  });
  fixture.store.put('a', '2');
  // A later validation reports the change, and the new response is cached.
  expect([fixture.get('b'), fixture.get('a'), fixture.get('a')]).toEqual(['1', '2', '2']);
  fixture.store.release(...held);
  fixture.clock.run(10);
  const { modRevision = 0, revision = 0 } = fixture.client.results.get(slow) ?? {};
  expect(modRevision).toBeGreaterThan(0);
  expect(modRevision).toBeLessThanOrEqual(revision);
});

test('clears the cache if the leader cannot list all changes', () => {
  const fixture = new CacheFixture();
  fixture.store.put('a', '1');
  fixture.warm('a');
  fixture.store.put('a', '2');
  fixture.store.changes = [];
  fixture.store.floor = fixture.store.revision;
  expect(fixture.get('a')).toBe('2');
  fixture.get('a');
  expect(fixture.sent(() => fixture.get('a'))).toEqual([0, 1]);
});

test('does not cache a response from an earlier generation', () => {
  const fixture = new CacheFixture();
  fixture.store.put('a', 'original');
  fixture.store.put('b', '1');
  fixture.warm('b');
  const held = fixture.held(() => fixture.startGet('a'));
  // An import replaces the store and reaches the same revision.
  fixture.store.keys.set('a', { value: 'replaced', modRevision: 2 });
  fixture.store.floor = Number.POSITIVE_INFINITY;
  expect(fixture.get('b')).toBe('1');
  fixture.store.floor = fixture.store.revision;
  fixture.store.release(...held);
  fixture.clock.run(5);
  expect([fixture.get('a'), fixture.get('a')]).toEqual(['replaced', 'replaced']);
});

describe('with authentication enabled', () => {
  const token = (value: string): Metadata => new Map([['token', value]]);
  const [ANN, BOB] = [token('ann'), token('bob')];

  /** Caches `a` and `b`, enables authentication, and lets ann read `a` and bob read `b`. */
  function secured(options: Partial<RouterOptions> = {}): CacheFixture {
    const fixture = new CacheFixture(1, options);
    fixture.store.put('a', '1');
    fixture.store.put('b', '2');
    fixture.warm('a', 'b');
    fixture.store.isOpen = false;
    fixture.store.readableKeys.set('token=ann', ['a']).set('token=bob', ['b']);
    // The first validation finds that authentication is enabled. The get must not be a hit.
    expect(read(fixture, ['a', new Map()])).toEqual({ values: [undefined], forwarded: 1 });
    return fixture;
  }

  /** Issues the gets in one event-loop iteration. A get that fails has an undefined value. */
  function read(fixture: CacheFixture, ...gets: [key: string, metadata: Metadata][]) {
    const before = fixture.store.gets;
    const ids = gets.map(([key, metadata]) => fixture.startGet(key, null, metadata));
    fixture.clock.run(10);
    expect(fixture.cluster.router.openCalls).toBe(0);
    return { values: ids.map((id) => fixture.valueOf(id)), forwarded: fixture.store.gets - before };
  }

  test('checks each client once per batch and receives its permissions once', () => {
    const fixture = secured();
    for (let batch = 1; batch <= 3; batch++) {
      const sent = fixture.sent(() => {
        for (let i = 0; i < 50; i++)
          fixture.startGet(i % 2 ? 'a' : 'b', null, token(i % 2 ? 'ann' : 'bob'));
        fixture.clock.run(10);
      });
      const { readersChecked, permissionsSent } = fixture.store;
      expect([sent, readersChecked, permissionsSent]).toEqual([[0, 1], 2 * batch, 2]);
    }
    expect(fixture.client.failures).toHaveLength(1);
  });

  test("does not serve one user's entry to a client without permission", () => {
    const fixture = secured();
    // The same string as a certificate name is a different credential.
    const certificate = new Map([[CallerMetadata.COMMON_NAME, 'ann']]);
    expect(
      read(fixture, ['a', ANN], ['a', BOB], ['b', BOB], ['a', certificate], ['a', new Map()]),
    ).toEqual({ values: ['1', undefined, '2', undefined, undefined], forwarded: 3 });
    fixture.store.readableKeys.set(`${CallerMetadata.COMMON_NAME}=ann`, ['a']);
    expect(read(fixture, ['a', certificate])).toEqual({ values: ['1'], forwarded: 0 });
  });

  test('applies a changed permission to the next get', () => {
    const fixture = secured();
    expect(read(fixture, ['a', ANN], ['b', ANN])).toEqual({
      values: ['1', undefined],
      forwarded: 1,
    });
    fixture.store.readableKeys.set('token=ann', ['b']);
    fixture.store.authVersion++;
    expect(read(fixture, ['a', ANN], ['b', ANN])).toEqual({
      values: [undefined, '2'],
      forwarded: 1,
    });
  });

  test('rejects a token that expired, although the auth version is unchanged', () => {
    const fixture = secured();
    expect(read(fixture, ['a', ANN])).toEqual({ values: ['1'], forwarded: 0 });
    fixture.store.readableKeys.delete('token=ann');
    expect(read(fixture, ['a', ANN])).toEqual({ values: [undefined], forwarded: 1 });
  });

  test('does not authorize a get by a validation that was sent before it arrived', () => {
    const fixture = secured();
    const ids: number[] = [];
    const held = fixture.held(() => {
      ids.push(fixture.startGet('a', null, ANN));
      fixture.clock.run(5);
      fixture.store.readableKeys.delete('token=ann');
      ids.push(fixture.startGet('a', null, ANN));
    });
    fixture.store.release(...held);
    fixture.clock.run(20);
    expect(ids.map((id) => fixture.valueOf(id))).toEqual(['1', undefined]);
  });

  test('discards permissions when the leader changes, because its auth versions are unrelated', () => {
    const fixture = secured();
    read(fixture, ['a', ANN]);
    fixture.store.readableKeys.set('token=ann', []).set('token=bob', ['a']);
    fixture.cluster.elect(fixture.cluster.members[1] as FakeMember);
    for (let i = 0; i < 3; i++) read(fixture, ['a', BOB]);
    expect(read(fixture, ['a', BOB], ['a', ANN])).toEqual({
      values: ['1', undefined],
      forwarded: 1,
    });
  });

  test('serves every client again once authentication is disabled', () => {
    const fixture = secured();
    fixture.store.isOpen = true;
    expect(read(fixture, ['a', BOB], ['b', new Map()])).toEqual({
      values: ['1', '2'],
      forwarded: 0,
    });
  });

  test('stays active while a client with an invalid token floods it', () => {
    const fixture = secured();
    for (let i = 0; i < 500; i++) fixture.startGet('a', null, token('expired'));
    fixture.clock.run(10);
    expect(read(fixture, ['a', ANN])).toEqual({ values: ['1'], forwarded: 0 });
  });

  test('splits a batch whose credentials exceed one frame, and bypasses oversized credentials', () => {
    const fixture = secured();
    const names = Array.from({ length: 100 }, (_, i) => String(i).padEnd(1_000, 'x'));
    names.push('x'.repeat(60_000));
    for (const name of names) fixture.store.readableKeys.set(`token=${name}`, ['a']);
    const sent = fixture.sent(() => {
      const { values } = read(
        fixture,
        ...names.map((name): [string, Metadata] => ['a', token(name)]),
      );
      expect(values).toEqual(names.map(() => '1'));
    });
    expect(sent).toEqual([1, 3]);
  });

  test('evicts the oldest permissions at the memory limit, and fetches them again', () => {
    // The limit holds the permissions of one client.
    const fixture = secured({ permissionBytesMax: 600 });
    const counts = [ANN, ANN, BOB, ANN].map((metadata) => {
      expect(read(fixture, [metadata === ANN ? 'a' : 'b', metadata]).forwarded).toBe(0);
      return fixture.store.permissionsSent;
    });
    expect(counts).toEqual([1, 1, 2, 3]);
  });
});

test('serves gets that arrive as opened calls, with their own metadata and deadlines', () => {
  const fixture = new CacheFixture();
  fixture.store.put('a', '1');
  fixture.warm('a');
  const request = RangeRequest.encode(RangeRequest.create({ key: encodeUtf8('a') }));
  const sent = fixture.sent(() => {
    const calls = [1, 2, 3].map((i) => {
      const metadata = new Map(Object.entries({ 'x-request-id': `${i}`, traceparent: `${i}` }));
      const options = { metadata, timeoutMs: 5_000 + i };
      return fixture.cluster.call(KvService.range.path, options).request(request);
    });
    fixture.clock.run(10);
    const counts = calls.map(({ messages }) => messages.map((m) => RangeResponse.decode(m).count));
    expect(counts).toEqual([[1], [1], [1]]);
  });
  expect(sent).toEqual([0, 1]);
});

test('completes gets in time if the leader is disconnected or silent', () => {
  for (const loss of ['cut', 'silent']) {
    const fixture = new CacheFixture();
    fixture.store.put('a', '1');
    fixture.warm('a');
    const { leader } = fixture.cluster;
    const [patient, hasty] = [fixture.startGet('a'), fixture.startGet('a', 500)];
    if (loss === 'cut') fixture.cluster.cut(leader);
    else leader.isSilent = true;
    fixture.cluster.elect(fixture.cluster.members[1] as FakeMember);
    fixture.clock.run(450);
    expect([loss, fixture.valueOf(patient), fixture.valueOf(hasty)]).toEqual([loss, '1', '1']);
    expect(fixture.cluster.router.openCalls).toBe(0);
  }
});

test('discards the cache if the store is replaced', () => {
  for (const revision of [2, 3, 50]) {
    const fixture = new CacheFixture();
    fixture.store.put('a', 'original');
    fixture.store.put('b', 'original');
    fixture.warm('a');
    for (const member of fixture.cluster.members) fixture.cluster.cut(member);
    fixture.store.keys = new Map([['a', { value: 'replaced', modRevision: 2 }]]);
    fixture.store.changes = [];
    fixture.store.revision = revision;
    fixture.cluster.upAll();
    fixture.clock.run(100);
    expect([revision, fixture.get('a'), fixture.get('a')]).toEqual([
      revision,
      'replaced',
      'replaced',
    ]);
  }
});

test('keeps caching a hot key that changes occasionally', () => {
  const fixture = new CacheFixture();
  fixture.store.put('a', '0');
  fixture.warm('a');
  const burst = (): void => {
    for (let i = 0; i < 500; i++) fixture.startGet('a');
    fixture.clock.run(10);
  };
  for (let i = 0; i < 3; i++) {
    for (let n = 0; n < 5; n++) burst();
    expect(fixture.sent(burst)).toEqual([0, 1]);
    fixture.store.put('a', String(i));
  }
});

test('sends few validations while every get misses', () => {
  const fixture = new CacheFixture();
  const sent = fixture.sent(() => {
    for (let i = 0; i < 1_000; i++) {
      fixture.store.put('a', String(i));
      expect(fixture.get('a')).toBe(String(i));
    }
  });
  expect(sent[0]).toBe(1_000);
  expect(sent[1]).toBeLessThan(400);
});

test('bypasses the cache for range options and for metadata that affects the response', () => {
  const fixture = new CacheFixture();
  fixture.store.put('a', '1');
  fixture.warm('a');
  const glob = new Map([['key-glob', 'b*']]);
  const globbed = fixture.sent(() => {
    fixture.startGet('a', null, glob);
    fixture.clock.run(10);
  });
  expect(globbed).toEqual([1, 0]);
  const headers = { method: KvService.range.path, timeoutMs: null, peer: peerAt('') };
  const handler = fixture.cluster.router.unary({ ...headers, metadata: new Map() });
  const key = encodeUtf8('a');
  for (const more of [{ revision: 2 }, { rangeEnd: encodeUtf8('b') }, { keysOnly: true }]) {
    const request = RangeRequest.encode(RangeRequest.create({ key, ...more }));
    const sent = fixture.sent(() => {
      handler?.handle(fixture.client, 1_000, request, null, null);
      fixture.clock.run(10);
    });
    expect([more, sent]).toEqual([more, [1, 0]]);
  }
});

test('releases a get that is cancelled while it waits', () => {
  const fixture = new CacheFixture();
  fixture.store.put('a', '1');
  fixture.warm('a');
  const headers = { method: KvService.range.path, metadata: new Map(), timeoutMs: null };
  const request = RangeRequest.encode(RangeRequest.create({ key: encodeUtf8('a') }));
  const handler = fixture.cluster.router.unary({ ...headers, peer: peerAt('') });
  const call = handler?.handle(fixture.client, 1_000, request, null, null);
  call?.cancel();
  expect(fixture.cluster.router.openCalls).toBe(0);
  fixture.clock.run(20);
  expect(fixture.client.results.has(1_000)).toBe(false);
  expect(fixture.cluster.router.openCalls).toBe(0);
});

const SEED = testSeed(process.env);

test(`every get reflects earlier writes, with random link delays (SEED=${SEED})`, () => {
  for (let seed = SEED; seed < SEED + 20; seed++) {
    const fixture = new CacheFixture(seed, { readsAtLeader: seed % 2 === 0 ? 3 : 256 });
    const { clock, client, cluster, store } = fixture;
    const { random } = clock;
    for (const member of cluster.members) member.delayMaxMs = 20;
    const history = new Map<string, { value: string; revision: number }[]>();
    const least = new Map<number, { key: string; revision: number }>();
    const errors: string[] = [];
    client.onResult = (id, { value, revision }) => {
      const { key, revision: from } = least.get(id) as { key: string; revision: number };
      const then = (history.get(key) ?? []).findLast((one) => one.revision <= revision);
      if (revision < from) errors.push(`${key} at ${revision}, requested at ${from}`);
      if (value !== (then?.value ?? '')) errors.push(`${key} was not ${value} at ${revision}`);
    };
    const until = clock.nowMs + 3_000;
    const step = (): void => {
      const key = `k${random.below(8)}`;
      if (random.chance(0.1)) {
        store.put(key, `${store.revision}`);
        const all = history.get(key) ?? [];
        all.push({ value: `${store.revision - 1}`, revision: store.revision });
        history.set(key, all);
      } else least.set(fixture.startGet(key), { key, revision: store.revision });
      if (random.chance(0.005)) cluster.elect(random.pick(cluster.members));
      if (random.chance(0.005)) store.floor = store.revision;
      if (clock.nowMs < until) clock.after(random.below(3), step);
    };
    step();
    clock.run(12_000);
    expect([seed, errors]).toEqual([seed, []]);
    expect([seed, client.results.size]).toEqual([seed, least.size]);
    expect([seed, store.gets < least.size]).toEqual([seed, true]);
    expect(cluster.router.openCalls).toBe(0);
  }
});
