import {
  type UnaryServerCall,
  type UnaryResponder,
  type Metadata,
  Status,
  type StatusCode,
  type WriteSequence,
  EMPTY_METADATA,
  ChunkedMessage,
  assertDefined,
  encodeUtf8,
  peerAt,
  withWriteSequence,
} from '@conclave/base';
import { failureOf } from '../error-table.js';
import { Bench, requestBytes } from '../testing/bench.js';
import { SecuredBench } from '../testing/secured-bench.js';

const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const TXN = '/etcdserverpb.KV/Txn';

const b = encodeUtf8;
const SESSION: Metadata = new Map([['conclave-session', '00000000000000ab']]);
const sequenceAt = (sequence: number): WriteSequence => ({
  sequence,
  lowest: 1,
  address: '10.0.0.1:80',
});

/** Records the result of each call as `code text bytes`. */
class Results implements UnaryResponder {
  readonly byCallId = new Map<number, string>();

  onResponse({ callId }: UnaryServerCall, message: Uint8Array | ChunkedMessage): void {
    const bytes = message instanceof ChunkedMessage ? message.join() : message;
    this.#record(callId, `0  ${Buffer.from(bytes).toString('hex')}`);
  }

  onError({ callId }: UnaryServerCall, code: StatusCode, text: string): void {
    this.#record(callId, `${code} ${text} `);
  }

  #record(callId: number, result: string): void {
    expect(this.byCallId.has(callId)).toBe(false);
    this.byCallId.set(callId, result);
  }
}

function newBench(): Bench {
  const bench = new Bench({ maxTxnOps: 2 });
  bench.ok('/conclave.Session/Open', {}, SESSION);
  return bench;
}

const unaryHandler = (bench: Bench, method: string, metadata: Metadata = SESSION) =>
  assertDefined(
    bench.api.unary({ method, metadata, timeoutMs: null, peer: peerAt('gateway g') }) ?? undefined,
    'the method is unary',
  );

test('confirms a batch of ranges with one read, and skips a cancelled one', () => {
  const bench = newBench();
  const results = new Results();
  const handler = unaryHandler(bench, RANGE);
  const request = requestBytes(RANGE, { key: b('a') });
  const calls = [1, 2, 3].map((n) => handler.handle(results, n, request, 500, null));
  handler.flush();
  calls[1]?.cancel();
  bench.replica.tasks.run();
  expect(bench.replica.reads).toBe(1);
  expect([...results.byCallId.keys()]).toEqual([1, 3]);
});

test('records a call that is cancelled at its deadline as DEADLINE_EXCEEDED in the slow-request log', () => {
  const bench = newBench();
  const handler = unaryHandler(bench, RANGE);
  const request = requestBytes(RANGE, { key: b('a') });
  const calls = [500, 5_000].map((ms, i) => handler.handle(new Results(), i, request, ms, null));
  bench.replica.clock.nowMs += 500;
  for (const call of calls) call?.cancel();
  const { calls: slow } = bench.ok('/conclave.Insight/Slow', {});
  const codes = slow.map(({ code }: { code: StatusCode }) => code);
  expect(codes.sort()).toEqual([Status.CANCELLED, Status.DEADLINE_EXCEEDED]);
});

test('applies two writes with the same sequence number once', () => {
  const bench = newBench();
  const results = new Results();
  const handler = unaryHandler(bench, PUT);
  const request = requestBytes(PUT, { key: b('a') });
  for (const callId of [1, 2]) handler.handle(results, callId, request, null, sequenceAt(1));
  handler.flush();
  bench.replica.tasks.run();
  expect(results.byCallId.get(2)).toBe(results.byCallId.get(1));
  expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(1);
});

test('proposes a batch of writes as one group, without those that were cancelled', () => {
  const bench = newBench();
  const results = new Results();
  const handler = unaryHandler(bench, PUT);
  const request = requestBytes(PUT, { key: b('a') });
  const calls = [1, 2, 3].map((n) => handler.handle(results, n, request, 500, sequenceAt(n)));
  calls[1]?.cancel();
  const before = bench.replica.proposals.length;
  handler.flush();
  expect(bench.replica.groups.at(-1)).toBe(2);
  expect(bench.replica.proposals.slice(before).map((p) => p.sequence)).toEqual([1, 3]);
  calls[2]?.cancel();
  bench.replica.tasks.run();
  expect([...results.byCallId.keys()]).toEqual([1]);
  expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(1);
});

test.each(['before', 'after'])(
  'applies a retried write once if it was cancelled %s it was applied',
  (when) => {
    const bench = newBench();
    const results = new Results();
    const handler = unaryHandler(bench, PUT);
    const request = requestBytes(PUT, { key: b('a') });
    const late = handler.handle(results, 1, request, 500, sequenceAt(1));
    handler.flush();
    if (when === 'before') late?.cancel();
    bench.replica.tasks.run();
    if (when === 'after') late?.cancel();
    handler.handle(results, 2, request, 500, sequenceAt(1));
    handler.handle(results, 3, request, 500, sequenceAt(2));
    handler.flush();
    bench.replica.tasks.run();
    expect(results.byCallId.has(1)).toBe(when === 'after');
    expect(results.byCallId.get(2)).toMatch(/^0 /);
    expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(2);
  },
);

test('deduplicates a write whose sequence arrives once as an argument and once as metadata', () => {
  const bench = newBench();
  const request = requestBytes(PUT, { key: b('a') });
  const handler = unaryHandler(bench, PUT);
  handler.handle(new Results(), 1, request, null, sequenceAt(1));
  handler.flush();
  expect(bench.raw(PUT, request, withWriteSequence(SESSION, sequenceAt(1))).ended?.code).toBe(
    Status.OK,
  );
  expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(1);
  const [first, second] = bench.replica.proposals.slice(-2);
  expect(first?.origin).toEqual({ client: '10.0.0.1:80', gateway: 'gateway g' });
  expect(second?.origin).toEqual({ client: '10.0.0.1:80', gateway: 'test' });
});

test('checks the deadline, the sequence and the role of the member for each call', () => {
  const bench = newBench();
  const results = new Results();
  const handler = unaryHandler(bench, PUT);
  const write = requestBytes(PUT, { key: b('a') });
  handler.handle(results, 1, write, null, null);
  handler.handle(results, 2, write, 0, sequenceAt(1));
  Object.defineProperty(bench.replica, 'isLearner', { value: true });
  handler.handle(results, 3, write, null, sequenceAt(1));
  const expected = (['bad-session', 'deadline', 'not-for-learner'] as const).map(failureOf);
  expect([...results.byCallId.values()]).toEqual(expected.map((f) => `${f.code} ${f.message} `));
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
  const results = new Results();
  const handler = unaryHandler(bench, RANGE, EMPTY_METADATA);
  const call = handler.handle(results, 1, requestBytes(RANGE, { key: b('a') }), null, null);
  handler.flush();
  expect(call?.isFinished).toBe(false);
  bench.enable();
  confirm();
  expect(results.byCallId.get(1)).toBe(
    `${Status.INVALID_ARGUMENT} etcdserver: user name is empty `,
  );
});
