import {
  type UnaryServerCall,
  type UnaryResponder,
  type Metadata,
  Status,
  type StatusCode,
  type WriteSequence,
  EMPTY_METADATA,
  LongMessage,
  assertDefined,
  encodeUtf8,
  peerAt,
  withPlace,
} from '@conclave/base';
import { failureOf } from '../error-table.js';
import { Bench, requestBytes } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const TXN = '/etcdserverpb.KV/Txn';

const b = encodeUtf8;
const SESSION: Metadata = new Map([['conclave-session', '00000000000000ab']]);
const place = (sequence: number): WriteSequence => ({
  sequence,
  lowest: 1,
  address: '10.0.0.1:80',
});

/** Records the result of each call as `code text bytes`. */
class Answers implements UnaryResponder {
  readonly heard = new Map<number, string>();

  onResponse({ callId: ticket }: UnaryServerCall, message: Uint8Array | LongMessage): void {
    const bytes = message instanceof LongMessage ? message.join() : message;
    this.#hear(ticket, `0  ${Buffer.from(bytes).toString('hex')}`);
  }

  onError({ callId: ticket }: UnaryServerCall, code: StatusCode, text: string): void {
    this.#hear(ticket, `${code} ${text} `);
  }

  #hear(ticket: number, how: string): void {
    expect(this.heard.has(ticket)).toBe(false);
    this.heard.set(ticket, how);
  }
}

function newBench(): Bench {
  const bench = new Bench({ maxTxnOps: 2 });
  bench.ok('/conclave.Session/Open', {}, SESSION);
  return bench;
}

const entranceOf = (bench: Bench, method: string, metadata: Metadata = SESSION) =>
  assertDefined(
    bench.api.unary({ method, metadata, timeoutMs: null, peer: peerAt('gateway g') }) ?? undefined,
    'the method is unary',
  );

test('confirms a batch of ranges with one read, and skips a cancelled one', () => {
  const bench = newBench();
  const answers = new Answers();
  const entrance = entranceOf(bench, RANGE);
  const request = requestBytes(RANGE, { key: b('a') });
  const calls = [1, 2, 3].map((n) => entrance.handle(answers, n, request, 500, null));
  entrance.flush();
  calls[1]?.cancel();
  bench.replica.tasks.run();
  expect(bench.replica.reads).toBe(1);
  expect([...answers.heard.keys()]).toEqual([1, 3]);
});

test('records a call that is cancelled at its deadline as DEADLINE_EXCEEDED in the slow-request log', () => {
  const bench = newBench();
  const entrance = entranceOf(bench, RANGE);
  const request = requestBytes(RANGE, { key: b('a') });
  const calls = [500, 5_000].map((ms, i) => entrance.handle(new Answers(), i, request, ms, null));
  bench.replica.clock.nowMs += 500;
  for (const call of calls) call?.cancel();
  const { calls: slow } = bench.ok('/conclave.Insight/Slow', {});
  const codes = slow.map(({ code }: { code: StatusCode }) => code);
  expect(codes.sort()).toEqual([Status.CANCELLED, Status.DEADLINE_EXCEEDED]);
});

test('applies two writes with the same sequence number once', () => {
  const bench = newBench();
  const answers = new Answers();
  const entrance = entranceOf(bench, PUT);
  const request = requestBytes(PUT, { key: b('a') });
  for (const ticket of [1, 2]) entrance.handle(answers, ticket, request, null, place(1));
  entrance.flush();
  bench.replica.tasks.run();
  expect(answers.heard.get(2)).toBe(answers.heard.get(1));
  expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(1);
});

test('proposes a batch of writes as one group, without those that were cancelled', () => {
  const bench = newBench();
  const answers = new Answers();
  const entrance = entranceOf(bench, PUT);
  const request = requestBytes(PUT, { key: b('a') });
  const calls = [1, 2, 3].map((n) => entrance.handle(answers, n, request, 500, place(n)));
  calls[1]?.cancel();
  const before = bench.replica.proposals.length;
  entrance.flush();
  expect(bench.replica.groups.at(-1)).toBe(2);
  expect(bench.replica.proposals.slice(before).map((p) => p.sequence)).toEqual([1, 3]);
  calls[2]?.cancel();
  bench.replica.tasks.run();
  expect([...answers.heard.keys()]).toEqual([1]);
  expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(1);
});

test.each(['before', 'after'])(
  'applies a retried write once if it was cancelled %s it was applied',
  (when) => {
    const bench = newBench();
    const answers = new Answers();
    const entrance = entranceOf(bench, PUT);
    const request = requestBytes(PUT, { key: b('a') });
    const late = entrance.handle(answers, 1, request, 500, place(1));
    entrance.flush();
    if (when === 'before') late?.cancel();
    bench.replica.tasks.run();
    if (when === 'after') late?.cancel();
    entrance.handle(answers, 2, request, 500, place(1));
    entrance.handle(answers, 3, request, 500, place(2));
    entrance.flush();
    bench.replica.tasks.run();
    expect(answers.heard.has(1)).toBe(when === 'after');
    expect(answers.heard.get(2)).toMatch(/^0 /);
    expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(2);
  },
);

test('deduplicates a write whose sequence arrives once as an argument and once as metadata', () => {
  const bench = newBench();
  const request = requestBytes(PUT, { key: b('a') });
  const handler = entranceOf(bench, PUT);
  handler.handle(new Answers(), 1, request, null, place(1));
  handler.flush();
  expect(bench.raw(PUT, request, withPlace(SESSION, place(1))).ended?.code).toBe(Status.OK);
  expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(1);
  const [first, second] = bench.replica.proposals.slice(-2);
  expect(first?.origin).toEqual({ client: '10.0.0.1:80', gateway: 'gateway g' });
  expect(second?.origin).toEqual({ client: '10.0.0.1:80', gateway: 'test' });
});

test('checks the deadline, the sequence and the role of the member for each call', () => {
  const bench = newBench();
  const answers = new Answers();
  const handler = entranceOf(bench, PUT);
  const write = requestBytes(PUT, { key: b('a') });
  handler.handle(answers, 1, write, null, null);
  handler.handle(answers, 2, write, 0, place(1));
  Object.defineProperty(bench.replica, 'isLearner', { value: true });
  handler.handle(answers, 3, write, null, place(1));
  const expected = (['bad-session', 'deadline', 'not-for-learner'] as const).map(failureOf);
  expect([...answers.heard.values()]).toEqual(expected.map((f) => `${f.code} ${f.message} `));
});

test('has a unary handler for every unary method, whatever the metadata, and none for streams', () => {
  const { api } = newBench();
  const metadata = new Map([
    ['key-glob', 'a*'],
    ['hasleader', 'true'],
  ]);
  const unary = (method: string) =>
    api.unary({ method, metadata, timeoutMs: null, peer: peerAt('g') });
  for (const method of [RANGE, TXN, '/etcdserverpb.Lease/LeaseGrant'])
    expect(unary(method)).not.toBeNull();
  expect(unary('/etcdserverpb.Watch/Watch')).toBeNull();
});

test('checks permissions after a read is confirmed, because they may have changed', () => {
  const bench = new SecuredBench();
  let confirm = (): void => undefined;
  bench.replica.linearizableRead = (_timeoutMs, done) => {
    confirm = () => done(null);
    return () => undefined;
  };
  const answers = new Answers();
  const handler = entranceOf(bench, RANGE, EMPTY_METADATA);
  const call = handler.handle(answers, 1, requestBytes(RANGE, { key: b('a') }), null, null);
  handler.flush();
  expect(call?.isFinished).toBe(false);
  bench.enable();
  confirm();
  expect(answers.heard.get(1)).toBe(`${Status.INVALID_ARGUMENT} etcdserver: user name is empty `);
});
