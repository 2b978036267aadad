import type { TraceValue } from '@conclave/base';
import {
  REQUEST_SUFFIX,
  RecordedSpan,
  SpanKind,
  type SpanParent,
  requestPrefix,
  spanJson,
} from './recorded-span.js';
import { TraceIds } from './trace-context.js';

const TRACE = 'a'.repeat(32);
const PARENT: SpanParent = {
  traceId: TRACE,
  spanId: 'b'.repeat(16),
  sampled: true,
  isRemote: true,
  state: 'v=1',
};

interface Shown {
  readonly text: string;
  readonly json: Record<string, unknown>;
}

/** Serializes a span that lasts 2 ms from `beginMs` and has one event. */
function shown(
  name: string,
  parent: SpanParent | null,
  attributes: Record<string, TraceValue> = {},
  failure = '',
  beginMs = 1_700_000_000_000.25,
): Shown {
  let nowMs = beginMs - 1;
  let text = '';
  const sink = {
    nowMs: () => ++nowMs,
    ids: new TraceIds(() => 0.5),
    ended: (span: RecordedSpan) => void (text = spanJson(span)),
  };
  const span = new RecordedSpan(sink, name, parent, attributes, SpanKind.SERVER);
  span.mark('reply');
  span.end(failure);
  return { text, json: JSON.parse(text) as Record<string, unknown> };
}

test('serializes all recorded fields with the names of OTLP', () => {
  const attributes = { 'rpc.method': 'Put', bytes: 300, share: 0.5, traced: true };
  const { json } = shown('etcdserverpb.KV/Put', PARENT, attributes);
  expect(json).toEqual({
    traceId: TRACE,
    spanId: '8000000080000000',
    parentSpanId: PARENT.spanId,
    traceState: 'v=1',
    flags: 0x301,
    name: 'etcdserverpb.KV/Put',
    kind: 2,
    startTimeUnixNano: '1700000000000250000',
    endTimeUnixNano: '1700000000002250000',
    attributes: [
      { key: 'rpc.method', value: { stringValue: 'Put' } },
      { key: 'bytes', value: { intValue: 300 } },
      { key: 'share', value: { doubleValue: 0.5 } },
      { key: 'traced', value: { boolValue: true } },
    ],
    events: [{ timeUnixNano: '1700000000001250000', name: 'reply', attributes: [] }],
    status: {},
  });
});

test('a root span has no parent, and a failed span has an error status', () => {
  const { json } = shown('apply', null, {}, 'no leader');
  expect(json).not.toHaveProperty('parentSpanId');
  expect(json).not.toHaveProperty('traceState');
  expect(json).toMatchObject({ flags: 0x101, status: { code: 2, message: 'no leader' } });
});

test('a fraction close to the next millisecond does not carry', () => {
  const { json } = shown('x', null, {}, '', 1_000.9999999);
  expect(json['startTimeUnixNano']).toBe('1000999999');
  expect(shown('x', null, {}, '', 5).json['startTimeUnixNano']).toBe('5000000');
});

test('escapes any text to ASCII and truncates long text', () => {
  const strange = 'quote " backslash \\ newline \n nul \u0000 ü 漢 😀 lone \ud800 del \u007f';
  const { text, json } = shown(strange, null, { peer: strange }, 'x'.repeat(5_000));
  expect(text).toMatch(/^[ -~]*$/);
  expect(json['name']).toBe(strange);
  expect(json['attributes']).toEqual([{ key: 'peer', value: { stringValue: strange } }]);
  expect((json['status'] as { message: string }).message).toBe('x'.repeat(1_024));
});

test('serializes a non-finite number as a string', () => {
  const { json } = shown('x', null, { a: Number.NaN, b: Number.POSITIVE_INFINITY });
  expect(json['attributes']).toEqual([
    { key: 'a', value: { stringValue: 'NaN' } },
    { key: 'b', value: { stringValue: 'Infinity' } },
  ]);
});

test('the prefix, spans and suffix form one request', () => {
  const head = requestPrefix({ 'service.name': 'n"1', none: undefined }, 'conclave');
  const spans = ['a', 'b'].map((name) => shown(name, null).text);
  const request = JSON.parse(head + spans.join(',') + REQUEST_SUFFIX) as object;
  expect(request).toMatchObject({
    resourceSpans: [
      {
        resource: { attributes: [{ key: 'service.name', value: { stringValue: 'n"1' } }] },
        scopeSpans: [{ scope: { name: 'conclave' }, spans: [{ name: 'a' }, { name: 'b' }] }],
      },
    ],
  });
});
