// Calls that come whole are answered as those that are opened, and what came together is read together.
import {
  type UnaryServerCall,
  type UnaryResponder,
  type Metadata,
  Status,
  type StatusCode,
  type WriteSequence,
  assertDefined,
  encodeUtf8,
  peerAt,
  withPlace,
} from '@conclave/base';
import { PutRequest } from '@conclave/wire';
import { Bench, requestBytes } from '../testing/bench.js';

const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const DELETE = '/etcdserverpb.KV/DeleteRange';
const TXN = '/etcdserverpb.KV/Txn';

const b = encodeUtf8;
const SESSION: Metadata = new Map([['conclave-session', '00000000000000ab']]);
const place = (sequence: number): WriteSequence => ({
  sequence,
  lowest: 1,
  address: '10.0.0.1:80',
});

/** Hears how calls end, as `code text bytes`. */
class Answers implements UnaryResponder {
  readonly heard = new Map<number, string>();

  onResponse({ callId: ticket }: UnaryServerCall, message: Uint8Array): void {
    this.#hear(ticket, `0  ${Buffer.from(message).toString('hex')}`);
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
  bench.api.unary({ method, metadata, timeoutMs: null, peer: peerAt('gateway g') });

const put = (key: string) => ({
  request: { $case: 'requestPut', requestPut: PutRequest.create({ key: b(key) }) },
});

const ASKED: readonly (readonly [method: string, request: Uint8Array])[] = [
  [PUT, requestBytes(PUT, { key: b('a'), value: b('1') })],
  [PUT, requestBytes(PUT, { key: b('a'), value: b('2'), prevKv: true })],
  [PUT, requestBytes(PUT, { value: b('no key') })],
  [PUT, requestBytes(PUT, { key: b('a'), lease: 99n })],
  [PUT, Uint8Array.of(0xff)],
  [RANGE, requestBytes(RANGE, { key: b('a') })],
  [RANGE, requestBytes(RANGE, { key: b('a'), serializable: true })],
  [RANGE, requestBytes(RANGE, { key: b('a'), revision: 99 })],
  [RANGE, requestBytes(RANGE, { key: b('a'), sortOrder: 9 })],
  [RANGE, requestBytes(RANGE, {})],
  [RANGE, Uint8Array.of(0xff)],
  [TXN, requestBytes(TXN, { success: [put('b'), put('c')] })],
  [TXN, requestBytes(TXN, { success: [put('b'), put('c'), put('d')] })],
  [DELETE, requestBytes(DELETE, { key: b('a'), prevKv: true })],
  [DELETE, requestBytes(DELETE, {})],
];

test('answers are those of calls that were opened, errors, texts and metrics included', () => {
  const [whole, opened] = [newBench(), newBench()];
  const answers = new Answers();
  ASKED.forEach(([method, request], i) => {
    const entrance = assertDefined(entranceOf(whole, method) ?? undefined, 'it is direct');
    const call = entrance.handle(answers, i, request, null, place(i + 1));
    entrance.flush();
    whole.replica.tasks.run();
    expect(call?.isFinished).toBe(true);
    const other = opened.raw(method, request, withPlace(SESSION, place(i + 1)));
    const bytes = other.messages.map((message) => Buffer.from(message).toString('hex')).join();
    const how = `${other.ended?.code} ${other.ended?.message} ${bytes}`;
    expect([i, answers.heard.get(i)]).toEqual([i, how]);
    expect([i, ...whole.observed]).toEqual([i, ...opened.observed]);
  });
});

test('ranges that come together are one linearizable read; a cancelled one is not answered', () => {
  const bench = newBench();
  const answers = new Answers();
  const entrance = entranceOf(bench, RANGE);
  const request = requestBytes(RANGE, { key: b('a') });
  const calls = [1, 2, 3].map((n) => entrance?.handle(answers, n, request, 500, null));
  expect(bench.replica.reads).toBe(0);
  entrance?.flush();
  calls[1]?.cancel();
  bench.replica.tasks.run();
  expect(bench.replica.reads).toBe(1);
  expect([...answers.heard.keys()]).toEqual([1, 3]);
});

test('who leaves when their time is over is kept among the slow ones as such', () => {
  const bench = newBench();
  const entrance = entranceOf(bench, RANGE);
  const request = requestBytes(RANGE, { key: b('a') });
  const calls = [500, 5_000].map((ms, i) => entrance?.handle(new Answers(), i, request, ms, null));
  bench.replica.advance(500);
  for (const call of calls) call?.cancel();
  const { calls: slow } = bench.ok('/conclave.Insight/Slow', {});
  const codes = slow.map(({ code }: { code: StatusCode }) => code);
  expect(codes.sort()).toEqual([Status.CANCELLED, Status.DEADLINE_EXCEEDED]);
});

test('a write that comes twice under its place is made once', () => {
  const bench = newBench();
  const answers = new Answers();
  const entrance = entranceOf(bench, PUT);
  const request = requestBytes(PUT, { key: b('a') });
  for (const ticket of [1, 2]) entrance?.handle(answers, ticket, request, null, place(1));
  entrance?.flush();
  bench.replica.tasks.run();
  expect(answers.heard.get(2)).toBe(answers.heard.get(1));
  expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(1);
});

test('writes that come together are proposed as one; who has left by then is not among them', () => {
  const bench = newBench();
  const answers = new Answers();
  const entrance = entranceOf(bench, PUT);
  const request = requestBytes(PUT, { key: b('a') });
  const calls = [1, 2, 3].map((n) => entrance?.handle(answers, n, request, 500, place(n)));
  calls[1]?.cancel();
  const before = bench.replica.proposals.length;
  entrance?.flush();
  expect(bench.replica.groups).toEqual([2]);
  expect(bench.replica.proposals.slice(before).map((p) => p.sequence)).toEqual([1, 3]);
  calls[2]?.cancel();
  bench.replica.tasks.run();
  expect([...answers.heard.keys()]).toEqual([1]);
  expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(1);
});

test.each(['before', 'after'])('a write keeps its place if time is up %s it was made', (when) => {
  const bench = newBench();
  const answers = new Answers();
  const entrance = entranceOf(bench, PUT);
  const request = requestBytes(PUT, { key: b('a') });
  const late = entrance?.handle(answers, 1, request, 500, place(1));
  entrance?.flush();
  if (when === 'before') late?.cancel();
  bench.replica.tasks.run();
  if (when === 'after') late?.cancel();
  entrance?.handle(answers, 2, request, 500, place(1));
  entrance?.handle(answers, 3, request, 500, place(2));
  entrance?.flush();
  bench.replica.tasks.run();
  expect(answers.heard.has(1)).toBe(when === 'after');
  expect(answers.heard.get(2)).toMatch(/^0 /);
  expect(bench.ok(RANGE, { key: b('a') }).kvs[0].version).toBe(2);
});

test('what needs a second look is opened', () => {
  const bench = newBench();
  const answers = new Answers();
  const read = requestBytes(TXN, {});
  expect(entranceOf(bench, TXN)?.handle(answers, 1, read, null, place(1))).toBe(null);
  const write = requestBytes(PUT, { key: b('a') });
  expect(entranceOf(bench, PUT)?.handle(answers, 1, write, null, null)).toBe(null);
  expect(entranceOf(bench, PUT)?.handle(answers, 1, write, 0, place(1))).toBe(null);
  expect(entranceOf(bench, RANGE, new Map([['key-glob', 'a*']]))).toBe(null);
  expect(entranceOf(bench, RANGE, new Map([['hasleader', 'true']]))).toBe(null);
  expect(entranceOf(bench, '/etcdserverpb.Watch/Watch')).toBe(null);
  Object.defineProperty(bench.replica, 'isLearner', { value: true });
  expect(entranceOf(bench, RANGE)?.handle(answers, 1, write, null, null)).toBe(null);
  expect(answers.heard.size).toBe(0);
});
