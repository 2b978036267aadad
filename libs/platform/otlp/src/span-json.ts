/**
 * Serializes spans directly to OTLP's JSON text. The SDK builds an object per field and then calls
 * `JSON.stringify`, which takes ten times as long as recording the span.
 *
 * Invariant: the output is ASCII, so its length in characters equals its length in bytes.
 */
import type { TraceValue } from '@conclave/base';
import type { RecordedSpan, SpanEvent } from './recorded-span.js';

const MS_DIGITS_NS = 1e6;
const STATUS_ERROR = 2;
/**
 * OTLP's span flags: sampled (0x1), remoteness of the parent is known (0x100), parent is remote
 * (0x200).
 */
const FLAGS_LOCAL = 0x101;
const FLAGS_REMOTE = 0x301;
/** Longer strings are truncated, which bounds the size of a span. */
const TEXT_CHARS_MAX = 1_024;
/** Printable ASCII without quote and backslash. */
const PLAIN = /^[ !#-[\]-~]*$/;

type Attributes = Readonly<Record<string, unknown>>;

/** Returns the text that precedes the first span of a request. It describes the resource. */
export function requestPrefix(resource: Attributes, scope: string): string {
  return (
    `{"resourceSpans":[{"resource":{"attributes":[${attributesJson(resource)}]},` +
    `"scopeSpans":[{"scope":{"name":${text(scope)}},"spans":[`
  );
}

/** The text that follows the last span. */
export const REQUEST_SUFFIX = ']}]}]}';

/** Serializes a span that has ended, in about a microsecond. */
export function spanJson(span: RecordedSpan): string {
  const { parentSpanId, state, failure, events } = span;
  let out = `{"traceId":"${span.traceId}","spanId":"${span.spanId}"`;
  if (parentSpanId !== '') out += `,"parentSpanId":"${parentSpanId}"`;
  if (state !== '') out += `,"traceState":${text(state)}`;
  out +=
    `,"flags":${span.hasRemoteParent ? FLAGS_REMOTE : FLAGS_LOCAL},"name":${text(span.name)}` +
    `,"kind":${span.kind},"startTimeUnixNano":"${unixNano(span.startMs)}"` +
    `,"endTimeUnixNano":"${unixNano(span.endMs)}"` +
    `,"attributes":[${attributesJson(span.attributes)}]`;
  if (events.length > 0) out += `,"events":[${events.map(eventJson).join(',')}]`;
  const status = failure === '' ? '' : `"code":${STATUS_ERROR},"message":${text(failure)}`;
  return `${out},"status":{${status}}}`;
}

function eventJson({ name, atMs }: SpanEvent): string {
  return `{"timeUnixNano":"${unixNano(atMs)}","name":${text(name)},"attributes":[]}`;
}

function attributesJson(attributes: Attributes): string {
  let out = '';
  for (const key in attributes) {
    const value = attributes[key];
    if (value === undefined || value === null) continue;
    if (out !== '') out += ',';
    out += `{"key":${text(key)},"value":${valueJson(value as TraceValue)}}`;
  }
  return out;
}

function valueJson(value: TraceValue): string {
  if (typeof value === 'number') {
    if (Number.isInteger(value)) return `{"intValue":${value}}`;
    if (Number.isFinite(value)) return `{"doubleValue":${value}}`;
  }
  if (typeof value === 'boolean') return `{"boolValue":${value}}`;
  return `{"stringValue":${text(String(value))}}`;
}

/** Formats Unix nanoseconds as a string, because they exceed the precision of a double. */
function unixNano(ms: number): string {
  const whole = Math.floor(ms);
  // Rounding must not carry into the milliseconds.
  const ns = Math.min(MS_DIGITS_NS - 1, Math.round((ms - whole) * MS_DIGITS_NS));
  return `${whole}${String(MS_DIGITS_NS + ns).slice(1)}`;
}

/** Returns a JSON string with all non-ASCII characters escaped. */
function text(value: string): string {
  if (value.length <= TEXT_CHARS_MAX && PLAIN.test(value)) return `"${value}"`;
  return JSON.stringify(value.slice(0, TEXT_CHARS_MAX)).replace(/[\u007f-\uffff]/g, escaped);
}

function escaped(char: string): string {
  return `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
