import {
  CLIENT_MEMORY_FULL,
  type CallHandler,
  EMPTY_BYTES,
  EMPTY_METADATA,
  NO_PROBE,
  type ServerCallEvents,
  Status,
  type StatusCode,
  type UnaryHandler,
  collectUnary,
  peerAt,
} from '@conclave/base';
import { METHOD_ROWS, type MethodRow } from '@conclave/wire';
import { withClientBudget } from './budgeted-calls.js';
import { ClientBudget } from '@conclave/memory';

function isHeldOpen({ rule, name }: MethodRow): boolean {
  return rule.shape !== 'unary' || name === 'Lock' || name === 'Campaign';
}

/** A server whose calls stay open until `finish` or a cancellation. */
class Bench {
  stateShare = 0;
  /** The functions that end the open calls. */
  readonly finish = new Set<() => void>();
  readonly ends: [StatusCode, string][] = [];
  readonly budget = new ClientBudget({
    capacity: () => ({ heapBytes: 2 ** 20, totalBytes: Infinity }),
    stateShare: () => this.stateShare,
    streamBytes: 4_096,
    probe: NO_PROBE,
  });
  readonly unary: UnaryHandler = {
    handle: (responder, callId) => {
      const finish = (): void => responder.onResponse(call, EMPTY_BYTES);
      const cancel = (): void => void this.finish.delete(finish);
      const call = { callId, requestBytes: 0, isFinished: false, cancel };
      this.finish.add(finish);
      return call;
    },
    flush() {},
  };
  readonly handler: CallHandler;
  readonly #row: MethodRow;

  constructor(row: MethodRow, streamsMax = Infinity) {
    this.#row = row;
    const isUnary = row.rule.shape === 'unary';
    const inner: CallHandler = {
      unary: () => (isUnary ? this.unary : null),
      open: (call) => {
        if (isUnary) return collectUnary(this.unary, call);
        const finish = (): void => call.end(Status.OK, '');
        this.finish.add(finish);
        const cancelled = (): void => void this.finish.delete(finish);
        return { message() {}, halfClosed() {}, drained() {}, cancelled };
      },
    };
    this.handler = withClientBudget(inner, this.budget, streamsMax);
  }

  headers(address: string) {
    const method = this.#row.path;
    return { method, metadata: EMPTY_METADATA, timeoutMs: null, peer: peerAt(address) };
  }

  open(address: string, request = EMPTY_BYTES): ServerCallEvents {
    const events = this.handler.open({
      headers: this.headers(address),
      send: () => true,
      end: (code, text) => void this.ends.push([code, text]),
      pauseInput() {},
      resumeInput() {},
    });
    events.message(request);
    return events;
  }

  leak(request = EMPTY_BYTES): ServerCallEvents[] {
    const calls: ServerCallEvents[] = [];
    while (this.ends.length === 0 && calls.length < 1_000) calls.push(this.open('host:1', request));
    return calls;
  }
}

describe.each(METHOD_ROWS.filter(isHeldOpen))('the budget for $path', (row) => {
  it('refuses the largest client, admits another, and is released by both sides', () => {
    const bench = new Bench(row);
    const calls = bench.leak();
    bench.open('host:2');
    expect(bench.ends).toEqual([[Status.RESOURCE_EXHAUSTED, CLIENT_MEMORY_FULL]]);
    for (const call of calls.slice(0, 10)) call.cancelled();
    expect(bench.finish.size).toBe(calls.length - 10);
    for (const finish of bench.finish) finish();
    expect(bench.budget.usage.ratio).toBe(0);
  });

  it('stops the handler of an evicted call', () => {
    const bench = new Bench(row);
    const { length } = bench.leak();
    bench.stateShare = 0.5;
    bench.budget.poll(0);
    const evicted = bench.ends.filter(([code]) => code === Status.UNAVAILABLE).length;
    expect(evicted / length).toBeCloseTo(0.5, 1);
    expect(bench.finish.size).toBe(length - 1 - evicted);
  });

  if (row.clientStreaming) return;
  it('counts the request', () => {
    expect(new Bench(row).leak(new Uint8Array(100_000)).length).toBeLessThan(10);
  });
});

it('limits the streams of a connection, but not those of an address that many share', () => {
  const bench = new Bench(METHOD_ROWS.find(({ rule }) => rule.shape === 'watch') as MethodRow, 2);
  for (const address of ['unix', 'unix', 'unix', 'host:1', 'host:1', 'host:2']) bench.open(address);
  expect(bench.ends).toEqual([]);
  bench.open('host:1');
  expect(bench.ends).toEqual([[Status.RESOURCE_EXHAUSTED, expect.stringMatching(/open streams/)]]);
});

it('passes the other unary methods through unchanged', () => {
  for (const row of METHOD_ROWS.filter((one) => !isHeldOpen(one))) {
    const bench = new Bench(row);
    expect(bench.handler.unary?.(bench.headers('host:1'))).toBe(bench.unary);
    bench.open('host:1');
    expect(bench.finish.size).toBe(1);
    expect(bench.budget.usage.ratio).toBe(0);
  }
});
