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
import { seedOf } from '@conclave/testkit';
import { KvService, RangeRequest, RangeResponse } from '@conclave/wire';
import type { RouterOptions } from '../options.js';
import { FakeCluster, type FakeMember, SeededClock } from '../testing/fake-cluster.js';
import { type HeldAnswer, StoreModel } from '../testing/store-model.js';

interface Answer {
  readonly value: string;
  readonly modRevision: number;
  readonly revision: number;
}

class Client implements UnaryResponder {
  readonly answers = new Map<number, Answer>();
  readonly failures: string[] = [];
  onAnswer: (ticket: number, answer: Answer) => void = () => {};

  onResponse({ callId: ticket }: UnaryServerCall, message: Uint8Array): void {
    const { header, kvs } = RangeResponse.decode(message);
    const { value, modRevision } = kvs[0] ?? { value: EMPTY_BYTES, modRevision: 0 };
    const answer = { value: decodeUtf8(value), modRevision, revision: header?.revision ?? 0 };
    this.answers.set(ticket, answer);
    this.onAnswer(ticket, answer);
  }

  onError(_call: UnaryServerCall, code: StatusCode, text: string): void {
    this.failures.push(`${code} ${text}`);
  }
}

class Stage {
  readonly clock: SeededClock;
  readonly store = new StoreModel();
  readonly client = new Client();
  readonly cluster: FakeCluster;
  #tickets = 0;

  constructor(seed = 1, options: Partial<RouterOptions> = {}) {
    this.clock = new SeededClock(seed);
    const all = { readsBeforeKept: 0, keptBytesMax: 100_000, ...options };
    this.cluster = new FakeCluster(this.clock, 3, this.store, all);
    for (const member of this.cluster.members) {
      member.delayMaxMs = 1;
      member.wholeChance = 1;
    }
    this.cluster.upAll();
    this.clock.run(100);
  }

  ask(key: string, timeoutMs: number | null = null, metadata: Metadata = new Map()): number {
    const method = KvService.range.path;
    const head = { method, metadata, timeoutMs: null, peer: peerAt('') };
    const request = RangeRequest.encode(RangeRequest.create({ key: encodeUtf8(key) }));
    const ticket = ++this.#tickets;
    this.cluster.router.unary(head)?.handle(this.client, ticket, request, timeoutMs, null);
    return ticket;
  }

  valueOf(ticket: number): string | undefined {
    return this.client.answers.get(ticket)?.value;
  }

  get(key: string): string | undefined {
    const ticket = this.ask(key);
    this.clock.run(10);
    return this.valueOf(ticket);
  }

  /** Reads the keys until they are cached. */
  warm(...keys: string[]): void {
    // The first attempt to validate only records the leader.
    for (let i = 0; i < 3; i++) for (const key of keys) this.get(key);
    expect(this.sent(() => this.get(keys[0] as string))).toEqual([0, 1]);
  }

  /** Returns the responses that members compute during `run`, without sending them. */
  held(run: () => void): readonly HeldAnswer[] {
    const held: HeldAnswer[] = [];
    this.store.held = held;
    run();
    this.clock.run(5);
    this.store.held = null;
    return held;
  }

  /** Returns the number of gets and validations that members receive during `run`. */
  sent(run: () => void): [gets: number, questions: number] {
    const { gets, questions } = this.store;
    run();
    return [this.store.gets - gets, this.store.questions - questions];
  }
}

test('serves the gets of one iteration with one validation if nothing changed', () => {
  const at = new Stage();
  const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
  for (const key of keys) at.store.put(key, `${key}!`);
  at.warm(...keys);
  let tickets: number[] = [];
  const sent = at.sent(() => {
    tickets = keys.map((key) => at.ask(key));
    at.clock.run(10);
  });
  expect(sent).toEqual([0, 1]);
  expect(tickets.map((ticket) => at.valueOf(ticket))).toEqual(keys.map((key) => `${key}!`));
  expect(at.cluster.router.openCalls).toBe(0);
});

test('sends the first readsBeforeCache gets of an iteration to a member', () => {
  const at = new Stage(1, { readsBeforeKept: 2 });
  at.store.put('a', '1');
  const turn = (count: number): void => {
    for (let i = 0; i < count; i++) at.ask('a');
    at.clock.run(10);
  };
  for (let i = 0; i < 3; i++) turn(3);
  expect([1, 2, 3, 9, 9, 1, 1].map((count) => at.sent(() => turn(count)))).toEqual([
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
  const at = new Stage();
  at.store.put('a', '1');
  at.store.put('b', '1');
  at.warm('a', 'b', 'c');
  at.store.put('a', '2');
  at.store.put('c', '1');
  expect([at.get('a'), at.get('b'), at.get('c')]).toEqual(['2', '1', '1']);
  at.store.put('d', '1');
  const sent = at.sent(() => expect([at.get('a'), at.get('b')]).toEqual(['2', '1']));
  expect(sent).toEqual([0, 2]);
});

test('retains unchanged keys however many other keys changed', () => {
  const at = new Stage(1, { keptBytesMax: 16 * 1024 * 1024 });
  at.store.put('a', '1');
  at.warm('a');
  // The hashes exceed one link frame.
  for (let i = 0; i < 17_000; i++) at.store.put(`b${i}`, '');
  expect(at.sent(() => expect(at.get('a')).toBe('1'))).toEqual([0, 1]);
});

test('does not serve a get from a validation that was sent before the get arrived', () => {
  const at = new Stage();
  at.store.put('a', 'old');
  at.warm('a');
  const tickets: number[] = [];
  const held = at.held(() => {
    tickets.push(at.ask('a'));
    at.clock.run(5);
    at.store.put('a', 'new');
    tickets.push(at.ask('a'));
  });
  at.store.release(...held);
  at.clock.run(20);
  expect(tickets.map((ticket) => at.valueOf(ticket))).toEqual(['old', 'new']);
});

test('does not cache a response that arrives after a validation reported its key as changed', () => {
  const at = new Stage();
  at.store.put('b', '1');
  at.warm('b');
  const [get, question] = at.held(() => {
    at.ask('a');
    at.clock.run(5);
    at.store.put('a', 'new');
    at.ask('b');
  });
  expect([get?.isQuestion, question?.isQuestion]).toEqual([false, true]);
  at.store.release(question);
  at.clock.run(5);
  at.store.release(get);
  at.clock.run(5);
  expect(at.get('a')).toBe('new');
});

test('evicts a response that overtook a validation if its key changes later', () => {
  const at = new Stage();
  at.store.put('b', '1');
  at.warm('b');
  const held = at.held(() => {
    at.ask('b');
    at.ask('a');
  });
  at.store.release(held.find(({ isQuestion }) => !isQuestion));
  at.clock.run(5);
  at.store.put('a', 'new');
  at.store.release(held.find(({ isQuestion }) => isQuestion));
  at.clock.run(5);
  expect(at.get('a')).toBe('new');
});

test('never returns a value newer than the header revision when validations are reordered', () => {
  const at = new Stage();
  at.store.put('a', '1');
  at.store.put('b', '1');
  at.warm('a', 'b');
  let slow = 0;
  const held = at.held(() => {
    slow = at.ask('a');
  });
  at.store.put('a', '2');
  // A later validation reports the change, and the new response is cached.
  expect([at.get('b'), at.get('a'), at.get('a')]).toEqual(['1', '2', '2']);
  at.store.release(...held);
  at.clock.run(10);
  const { modRevision = 0, revision = 0 } = at.client.answers.get(slow) ?? {};
  expect(modRevision).toBeGreaterThan(0);
  expect(modRevision).toBeLessThanOrEqual(revision);
});

test('clears the cache if the leader cannot list all changes', () => {
  const at = new Stage();
  at.store.put('a', '1');
  at.warm('a');
  at.store.put('a', '2');
  at.store.changes = [];
  at.store.floor = at.store.revision;
  expect(at.get('a')).toBe('2');
  at.get('a');
  expect(at.sent(() => at.get('a'))).toEqual([0, 1]);
});

test('does not cache a response from an earlier generation', () => {
  const at = new Stage();
  at.store.put('a', 'of the first');
  at.store.put('b', '1');
  at.warm('b');
  const held = at.held(() => at.ask('a'));
  // An import replaces the store and reaches the same revision.
  at.store.keys.set('a', { value: 'of the second', modRevision: 2 });
  at.store.floor = Number.POSITIVE_INFINITY;
  expect(at.get('b')).toBe('1');
  at.store.floor = at.store.revision;
  at.store.release(...held);
  at.clock.run(5);
  expect([at.get('a'), at.get('a')]).toEqual(['of the second', 'of the second']);
});

describe('with authentication enabled', () => {
  const token = (value: string): Metadata => new Map([['token', value]]);
  const [ANN, BOB] = [token('ann'), token('bob')];

  /** Caches `a` and `b`, enables authentication, and lets ann read `a` and bob read `b`. */
  function secured(options: Partial<RouterOptions> = {}): Stage {
    const at = new Stage(1, options);
    at.store.put('a', '1');
    at.store.put('b', '2');
    at.warm('a', 'b');
    at.store.isOpen = false;
    at.store.readableKeys.set('token=ann', ['a']).set('token=bob', ['b']);
    // The first validation finds that authentication is enabled. The get must not be a hit.
    expect(read(at, ['a', new Map()])).toEqual({ values: [undefined], forwarded: 1 });
    return at;
  }

  /** Issues the gets in one event-loop iteration. A get that fails has an undefined value. */
  function read(at: Stage, ...gets: [key: string, metadata: Metadata][]) {
    const before = at.store.gets;
    const ids = gets.map(([key, metadata]) => at.ask(key, null, metadata));
    at.clock.run(10);
    expect(at.cluster.router.openCalls).toBe(0);
    return { values: ids.map((id) => at.valueOf(id)), forwarded: at.store.gets - before };
  }

  test('checks each client once per batch and receives its permissions once', () => {
    const at = secured();
    for (let batch = 1; batch <= 3; batch++) {
      const sent = at.sent(() => {
        for (let i = 0; i < 50; i++) at.ask(i % 2 ? 'a' : 'b', null, token(i % 2 ? 'ann' : 'bob'));
        at.clock.run(10);
      });
      const { readersChecked, permissionsSent } = at.store;
      expect([sent, readersChecked, permissionsSent]).toEqual([[0, 1], 2 * batch, 2]);
    }
    expect(at.client.failures).toHaveLength(1);
  });

  test("does not serve one user's entry to a client without permission", () => {
    const at = secured();
    // The same string as a certificate name is a different credential.
    const certificate = new Map([[CallerMetadata.COMMON_NAME, 'ann']]);
    expect(
      read(at, ['a', ANN], ['a', BOB], ['b', BOB], ['a', certificate], ['a', new Map()]),
    ).toEqual({ values: ['1', undefined, '2', undefined, undefined], forwarded: 3 });
    at.store.readableKeys.set(`${CallerMetadata.COMMON_NAME}=ann`, ['a']);
    expect(read(at, ['a', certificate])).toEqual({ values: ['1'], forwarded: 0 });
  });

  test('applies a changed permission to the next get', () => {
    const at = secured();
    expect(read(at, ['a', ANN], ['b', ANN])).toEqual({ values: ['1', undefined], forwarded: 1 });
    at.store.readableKeys.set('token=ann', ['b']);
    at.store.authVersion++;
    expect(read(at, ['a', ANN], ['b', ANN])).toEqual({ values: [undefined, '2'], forwarded: 1 });
  });

  test('rejects a token that expired, although the auth version is unchanged', () => {
    const at = secured();
    expect(read(at, ['a', ANN])).toEqual({ values: ['1'], forwarded: 0 });
    at.store.readableKeys.delete('token=ann');
    expect(read(at, ['a', ANN])).toEqual({ values: [undefined], forwarded: 1 });
  });

  test('does not authorize a get by a validation that was sent before it arrived', () => {
    const at = secured();
    const ids: number[] = [];
    const held = at.held(() => {
      ids.push(at.ask('a', null, ANN));
      at.clock.run(5);
      at.store.readableKeys.delete('token=ann');
      ids.push(at.ask('a', null, ANN));
    });
    at.store.release(...held);
    at.clock.run(20);
    expect(ids.map((id) => at.valueOf(id))).toEqual(['1', undefined]);
  });

  test('discards permissions when the leader changes, because its auth versions are unrelated', () => {
    const at = secured();
    read(at, ['a', ANN]);
    at.store.readableKeys.set('token=ann', []).set('token=bob', ['a']);
    at.cluster.elect(at.cluster.members[1] as FakeMember);
    for (let i = 0; i < 3; i++) read(at, ['a', BOB]);
    expect(read(at, ['a', BOB], ['a', ANN])).toEqual({ values: ['1', undefined], forwarded: 1 });
  });

  test('serves every client again once authentication is disabled', () => {
    const at = secured();
    at.store.isOpen = true;
    expect(read(at, ['a', BOB], ['b', new Map()])).toEqual({ values: ['1', '2'], forwarded: 0 });
  });

  test('stays active while a client with an invalid token floods it', () => {
    const at = secured();
    for (let i = 0; i < 500; i++) at.ask('a', null, token('expired'));
    at.clock.run(10);
    expect(read(at, ['a', ANN])).toEqual({ values: ['1'], forwarded: 0 });
  });

  test('splits a batch whose credentials exceed one frame, and bypasses oversized credentials', () => {
    const at = secured();
    const names = Array.from({ length: 100 }, (_, i) => String(i).padEnd(1_000, 'x'));
    names.push('x'.repeat(60_000));
    for (const name of names) at.store.readableKeys.set(`token=${name}`, ['a']);
    const sent = at.sent(() => {
      const { values } = read(at, ...names.map((name): [string, Metadata] => ['a', token(name)]));
      expect(values).toEqual(names.map(() => '1'));
    });
    expect(sent).toEqual([1, 3]);
  });

  test('evicts the oldest permissions at the memory limit, and fetches them again', () => {
    // The limit holds the permissions of one client.
    const at = secured({ permissionBytesMax: 600 });
    const counts = [ANN, ANN, BOB, ANN].map((metadata) => {
      expect(read(at, [metadata === ANN ? 'a' : 'b', metadata]).forwarded).toBe(0);
      return at.store.permissionsSent;
    });
    expect(counts).toEqual([1, 1, 2, 3]);
  });

  test('is bypassed if the leader is of a release that does not authorize readers', () => {
    const at = secured();
    at.store.authorizesReaders = false;
    const sent = at.sent(() => {
      for (let i = 0; i < 10; i++) expect(read(at, ['a', ANN]).values).toEqual(['1']);
    });
    expect(sent).toEqual([10, 1]);
  });
});

test('serves gets that arrive as opened calls, with their own metadata and deadlines', () => {
  const at = new Stage();
  at.store.put('a', '1');
  at.warm('a');
  const request = RangeRequest.encode(RangeRequest.create({ key: encodeUtf8('a') }));
  const sent = at.sent(() => {
    const calls = [1, 2, 3].map((i) => {
      const metadata = new Map(Object.entries({ 'x-request-id': `${i}`, traceparent: `${i}` }));
      const options = { metadata, timeoutMs: 5_000 + i };
      return at.cluster.call(KvService.range.path, options).request(request);
    });
    at.clock.run(10);
    const counts = calls.map(({ messages }) => messages.map((m) => RangeResponse.decode(m).count));
    expect(counts).toEqual([[1], [1], [1]]);
  });
  expect(sent).toEqual([0, 1]);
});

test('sends only one validation per link to a release that does not implement it', () => {
  const at = new Stage();
  at.store.put('a', '1');
  at.store.knowsQuestions = false;
  const sent = at.sent(() => {
    for (let i = 0; i < 500; i++) expect(at.get('a')).toBe('1');
  });
  expect(sent).toEqual([500, 1]);
});

test('completes gets in time if the leader is disconnected or silent', () => {
  for (const loss of ['cut', 'silent']) {
    const at = new Stage();
    at.store.put('a', '1');
    at.warm('a');
    const { leader } = at.cluster;
    const [patient, hasty] = [at.ask('a'), at.ask('a', 500)];
    if (loss === 'cut') at.cluster.cut(leader);
    else leader.isSilent = true;
    at.cluster.elect(at.cluster.members[1] as FakeMember);
    at.clock.run(450);
    expect([loss, at.valueOf(patient), at.valueOf(hasty)]).toEqual([loss, '1', '1']);
    expect(at.cluster.router.openCalls).toBe(0);
  }
});

test('discards the cache if the store is replaced', () => {
  for (const revision of [2, 3, 50]) {
    const at = new Stage();
    at.store.put('a', 'of the first');
    at.store.put('b', 'of the first');
    at.warm('a');
    for (const member of at.cluster.members) at.cluster.cut(member);
    at.store.keys = new Map([['a', { value: 'of the second', modRevision: 2 }]]);
    at.store.changes = [];
    at.store.revision = revision;
    at.cluster.upAll();
    at.clock.run(100);
    expect([revision, at.get('a'), at.get('a')]).toEqual([
      revision,
      'of the second',
      'of the second',
    ]);
  }
});

test('keeps caching a hot key that changes occasionally', () => {
  const at = new Stage();
  at.store.put('a', '0');
  at.warm('a');
  const crowd = (): void => {
    for (let i = 0; i < 500; i++) at.ask('a');
    at.clock.run(10);
  };
  for (let i = 0; i < 3; i++) {
    for (let n = 0; n < 5; n++) crowd();
    expect(at.sent(crowd)).toEqual([0, 1]);
    at.store.put('a', String(i));
  }
});

test('sends few validations while every get misses', () => {
  const at = new Stage();
  const sent = at.sent(() => {
    for (let i = 0; i < 1_000; i++) {
      at.store.put('a', String(i));
      expect(at.get('a')).toBe(String(i));
    }
  });
  expect(sent[0]).toBe(1_000);
  expect(sent[1]).toBeLessThan(400);
});

test('bypasses the cache for range options and for metadata that affects the response', () => {
  const at = new Stage();
  at.store.put('a', '1');
  at.warm('a');
  const glob = new Map([['key-glob', 'b*']]);
  const globbed = at.sent(() => {
    at.ask('a', null, glob);
    at.clock.run(10);
  });
  expect(globbed).toEqual([1, 0]);
  const head = { method: KvService.range.path, timeoutMs: null, peer: peerAt('') };
  const handler = at.cluster.router.unary({ ...head, metadata: new Map() });
  const key = encodeUtf8('a');
  for (const more of [{ revision: 2 }, { rangeEnd: encodeUtf8('b') }, { keysOnly: true }]) {
    const request = RangeRequest.encode(RangeRequest.create({ key, ...more }));
    const sent = at.sent(() => {
      handler?.handle(at.client, 1_000, request, null, null);
      at.clock.run(10);
    });
    expect([more, sent]).toEqual([more, [1, 0]]);
  }
});

test('releases a get that is cancelled while it waits', () => {
  const at = new Stage();
  at.store.put('a', '1');
  at.warm('a');
  const head = { method: KvService.range.path, metadata: new Map(), timeoutMs: null };
  const request = RangeRequest.encode(RangeRequest.create({ key: encodeUtf8('a') }));
  const handler = at.cluster.router.unary({ ...head, peer: peerAt('') });
  const call = handler?.handle(at.client, 1_000, request, null, null);
  call?.cancel();
  expect(at.cluster.router.openCalls).toBe(0);
  at.clock.run(20);
  expect(at.client.answers.has(1_000)).toBe(false);
  expect(at.cluster.router.openCalls).toBe(0);
});

const SEED = seedOf(process.env);

test(`every get reflects earlier writes, with random link delays (SEED=${SEED})`, () => {
  for (let seed = SEED; seed < SEED + 20; seed++) {
    const at = new Stage(seed, { readsAtLeader: seed % 2 === 0 ? 3 : 256 });
    const { clock, client, cluster, store } = at;
    const { random } = clock;
    for (const member of cluster.members) member.delayMaxMs = 20;
    const history = new Map<string, { value: string; revision: number }[]>();
    const least = new Map<number, { key: string; revision: number }>();
    const faults: string[] = [];
    client.onAnswer = (ticket, { value, revision }) => {
      const { key, revision: from } = least.get(ticket) as { key: string; revision: number };
      const then = (history.get(key) ?? []).findLast((one) => one.revision <= revision);
      if (revision < from) faults.push(`${key} at ${revision}, asked at ${from}`);
      if (value !== (then?.value ?? '')) faults.push(`${key} was not ${value} at ${revision}`);
    };
    const until = clock.nowMs + 3_000;
    const step = (): void => {
      const key = `k${random.below(8)}`;
      if (random.chance(0.1)) {
        store.put(key, `${store.revision}`);
        const all = history.get(key) ?? [];
        all.push({ value: `${store.revision - 1}`, revision: store.revision });
        history.set(key, all);
      } else least.set(at.ask(key), { key, revision: store.revision });
      if (random.chance(0.005)) cluster.elect(random.pick(cluster.members));
      if (random.chance(0.005)) store.floor = store.revision;
      if (clock.nowMs < until) clock.after(random.below(3), step);
    };
    step();
    clock.run(12_000);
    expect([seed, faults]).toEqual([seed, []]);
    expect([seed, client.answers.size]).toEqual([seed, least.size]);
    expect([seed, store.gets < least.size]).toEqual([seed, true]);
    expect(cluster.router.openCalls).toBe(0);
  }
});
