/**
 * A span as plain fields. It is serialized by `spanJson` when it ends, and then dropped.
 *
 * The SDK's span class is several times as expensive to create, and keeping span objects until
 * their batch is sent costs as much again in garbage collection. With several spans per request,
 * that is measurable even if only 1% of requests are sampled.
 */
import type { TraceSpan, TraceValue } from '@conclave/base';
import {
  type TraceContext,
  type TraceIds,
  contextToBytes,
  formatTraceparent,
} from './trace-context.js';

const EVENTS_MAX = 16;
const NO_EVENTS: readonly SpanEvent[] = [];

/** The values are OTLP's. */
export const SpanKind = { INTERNAL: 1, SERVER: 2 } as const;
export type SpanKind = (typeof SpanKind)[keyof typeof SpanKind];

export interface SpanEvent {
  readonly name: string;
  readonly atMs: number;
}

/** What a child span needs from its parent. */
export interface SpanParent extends TraceContext {
  /** The W3C `tracestate`, or ''. */
  readonly state: string;
  /** True if the parent came from another process or from a log entry. */
  readonly isRemote: boolean;
}

/** Provides time and IDs to spans, and receives them when they end. */
export interface SpanSink {
  /** Returns the wall-clock time in fractional milliseconds. */
  nowMs(): number;
  readonly ids: TraceIds;
  /** The span must not be retained after this returns. */
  ended(span: RecordedSpan): void;
}

export class RecordedSpan implements TraceSpan, SpanParent {
  readonly traceId: string;
  readonly spanId: string;
  readonly state: string;
  readonly sampled = true;
  readonly isRemote = false;
  /** Empty for a root span. */
  readonly parentSpanId: string;
  readonly hasRemoteParent: boolean;
  readonly name: string;
  readonly kind: SpanKind;
  readonly attributes: Record<string, TraceValue>;
  readonly startMs: number;
  /** Never less than `startMs`. */
  endMs = 0;
  /** Empty unless the operation failed. */
  failure = '';
  events: readonly SpanEvent[] = NO_EVENTS;
  #isOver = false;
  readonly #sink: SpanSink;

  /** A null `parent` starts a new trace. */
  constructor(
    sink: SpanSink,
    name: string,
    parent: SpanParent | null,
    attributes: Record<string, TraceValue> = {},
    kind: SpanKind = SpanKind.INTERNAL,
  ) {
    this.#sink = sink;
    this.name = name;
    this.kind = kind;
    this.attributes = attributes;
    this.startMs = sink.nowMs();
    this.spanId = sink.ids.span();
    this.traceId = parent === null ? sink.ids.trace() : parent.traceId;
    this.state = parent === null ? '' : parent.state;
    this.parentSpanId = parent === null ? '' : parent.spanId;
    this.hasRemoteParent = parent !== null && parent.isRemote;
  }

  get traceparent(): string {
    return formatTraceparent(this);
  }

  contextBytes(): Uint8Array {
    return contextToBytes(this);
  }

  child(name: string): TraceSpan {
    return new RecordedSpan(this.#sink, name, this);
  }

  mark(event: string): void {
    if (this.#isOver || this.events.length >= EVENTS_MAX) return;
    const one = { name: event, atMs: this.#sink.nowMs() };
    this.events = this.events.length === 0 ? [one] : [...this.events, one];
  }

  set(attribute: string, value: TraceValue): void {
    if (!this.#isOver) this.attributes[attribute] = value;
  }

  end(failure = ''): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.failure = failure;
    // The wall clock may have been set back.
    this.endMs = Math.max(this.startMs, this.#sink.nowMs());
    this.#sink.ended(this);
  }
}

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

/**
 * Serializes spans directly to OTLP's JSON text. The SDK builds an object per field and then calls
 * `JSON.stringify`, which takes ten times as long as recording the span.
 *
 * Invariant: the output is ASCII, so its length in characters equals its length in bytes.
 *
 * Serializes a span that has ended, in about a microsecond.
 */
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
