/**
 * The tracing port, which `otlp` implements. If tracing is off there is no tracer, and an unsampled
 * request has no span, so the cost is one null check. The adapter records the times.
 */

export type TraceValue = string | number | boolean;

/** A span in progress. Its creator must end it exactly once. Methods do nothing after `end`. */
export interface TraceSpan {
  /** The W3C `traceparent` value for children of this span. */
  readonly traceparent: string;
  /** Returns the same context as `TRACE_CONTEXT_BYTES` new bytes, for a log entry's header. */
  contextBytes(): Uint8Array;
  /** Starts a child span. */
  child(name: string): TraceSpan;
  /** Records an event. */
  mark(event: string): void;
  set(attribute: string, value: TraceValue): void;
  /** A non-empty `failure` marks the span as failed. */
  end(failure?: string): void;
}

/** The size of an encoded context: flags, trace ID and parent span ID. */
export const TRACE_CONTEXT_BYTES = 25;

/** The W3C Trace Context metadata names. */
export const TraceMetadata = { PARENT: 'traceparent', STATE: 'tracestate' } as const;
