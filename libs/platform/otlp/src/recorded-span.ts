/**
 * A span as plain fields. It is serialized by `span-json.ts` when it ends, and then dropped.
 *
 * The SDK's span class is several times as expensive to create, and keeping span objects until
 * their batch is sent costs as much again in garbage collection. With several spans per request,
 * that is measurable even if only 1% of requests are sampled.
 */
import type { TraceSpan, TraceValue } from '@conclave/base';
import { type TraceContext, contextToBytes, formatTraceparent } from './trace-context.js';
import type { TraceIds } from './trace-ids.js';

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
