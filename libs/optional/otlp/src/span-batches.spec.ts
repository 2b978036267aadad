import { VirtualClock } from '@conclave/testkit';
import { type BatchLimits, type SpanBatch, SpanBatches } from './span-batches.js';
import { requestPrefix } from './recorded-span.js';

const LIMITS: BatchLimits = { spansMax: 6, batchSpansMax: 2, delayMs: 5_000, timeoutMs: 30_000 };

/** Records the batches that are sent. */
class Exporter {
  readonly sent: { readonly names: readonly string[]; readonly done: () => void }[] = [];
  readonly clock = new VirtualClock();
  /** The buffer of each body. */
  readonly buffers: unknown[] = [];
  dropped = 0;
  readonly batches: SpanBatches;

  constructor(limits: Partial<BatchLimits> = {}) {
    this.batches = new SpanBatches(
      { ...LIMITS, ...limits },
      {
        prefix: () => requestPrefix({}, 'test'),
        send: (batch, done) => {
          this.buffers.push(batch.body.buffer);
          this.sent.push({ names: namesOf(batch), done: () => done(OK) });
        },
        after: (ms, task) => this.clock.after(ms, task),
        dropped: (spans) => (this.dropped += spans),
      },
    );
  }

  add(...names: string[]): void {
    for (const name of names) {
      if (this.batches.admit()) this.batches.add(JSON.stringify({ name }));
    }
  }

  get names(): (readonly string[])[] {
    return this.sent.map(({ names }) => names);
  }
}

const OK = { code: 0 };

function namesOf({ body, spans }: SpanBatch): string[] {
  const request = JSON.parse(Buffer.from(body).toString()) as {
    resourceSpans: { scopeSpans: { spans: { name: string }[] }[] }[];
  };
  const names = request.resourceSpans[0]?.scopeSpans[0]?.spans.map(({ name }) => name) ?? [];
  expect(names).toHaveLength(spans);
  return names;
}

test('sends a full batch immediately, and a partial one after the delay', () => {
  const exporter = new Exporter();
  exporter.add('a', 'b');
  expect(exporter.names).toEqual([['a', 'b']]);
  exporter.sent[0]?.done();
  exporter.add('c');
  expect(exporter.names).toHaveLength(1);
  exporter.clock.run(LIMITS.delayMs);
  expect(exporter.names[1]).toEqual(['c']);
  exporter.sent[1]?.done();
  expect(exporter.clock.waiting).toBe(0);
});

test('keeps one request in flight and sends the rest in order', () => {
  const exporter = new Exporter();
  exporter.add('a', 'b', 'c', 'd', 'e');
  exporter.clock.run(LIMITS.delayMs);
  expect(exporter.names).toEqual([['a', 'b']]);
  exporter.sent[0]?.done();
  exporter.sent[1]?.done();
  expect(exporter.names).toEqual([['a', 'b'], ['c', 'd'], ['e']]);
});

test('drops and counts spans while the queue is full', () => {
  const exporter = new Exporter();
  exporter.add(...'abcdefghij');
  // Two are in flight and six are queued.
  expect(exporter.dropped).toBe(2);
  exporter.sent[0]?.done();
  exporter.add('k', 'l', 'm');
  expect(exporter.dropped).toBe(3);
  for (const i of [1, 2, 3, 4]) exporter.sent[i]?.done();
  expect(exporter.names.flat().join('')).toBe('abcdefghkl');
});

test('abandons a request after the timeout and ignores its late response', () => {
  const exporter = new Exporter();
  exporter.add('a', 'b', 'c', 'd', 'e', 'f');
  exporter.clock.run(LIMITS.timeoutMs);
  expect(exporter.names).toHaveLength(2);
  exporter.sent[0]?.done();
  expect(exporter.names).toHaveLength(2);
  exporter.sent[1]?.done();
  exporter.sent[1]?.done();
  expect(exporter.names).toHaveLength(3);
});

test('reuses the buffer of a completed request, but not of an abandoned one', () => {
  const exporter = new Exporter();
  exporter.add('a', 'b', 'c', 'd');
  exporter.clock.run(LIMITS.timeoutMs);
  exporter.add('e', 'f');
  exporter.sent[1]?.done();
  exporter.add('g', 'h');
  exporter.sent[2]?.done();
  const buffers = exporter.buffers.slice(0, 4);
  expect(new Set(buffers).size).toBe(3);
  expect(buffers[3]).toBe(buffers[1]);
  expect(exporter.names).toEqual([
    ['a', 'b'],
    ['c', 'd'],
    ['e', 'f'],
    ['g', 'h'],
  ]);
});

test('close sends the queued spans, waits for them and rejects new ones', () => {
  const exporter = new Exporter();
  let closed = false;
  exporter.add('a', 'b', 'c');
  exporter.batches.close(() => (closed = true));
  exporter.add('late');
  exporter.sent[0]?.done();
  expect([closed, exporter.dropped]).toEqual([false, 1]);
  exporter.sent[1]?.done();
  expect([closed, exporter.names]).toEqual([true, [['a', 'b'], ['c']]]);
  expect(exporter.clock.waiting).toBe(0);
});

test('close completes immediately if nothing is queued', () => {
  let closed = false;
  new Exporter().batches.close(() => (closed = true));
  expect(closed).toBe(true);
});

test('grows the buffer for large spans', () => {
  const exporter = new Exporter({ batchSpansMax: 3 });
  const long = ['x', 'y', 'z'].map((name) => name.repeat(50_000));
  exporter.add(...long);
  expect(exporter.names).toEqual([long]);
});
