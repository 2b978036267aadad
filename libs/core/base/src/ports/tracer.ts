/** Starts the spans of calls. */
import type { RequestHeaders } from '../calls/request-headers.js';
import { TraceMetadata, type TraceSpan } from './trace.js';

export interface Tracer {
  /**
   * Starts the span of an incoming call, continuing the caller's trace. If `mayBegin` is true, a
   * call without a trace may be sampled as a new one. Returns null if it is not sampled.
   */
  call(headers: RequestHeaders, mayBegin: boolean): TraceSpan | null;
  /**
   * Starts a span whose parent context is in a log entry. Returns null if the context is invalid.
   */
  resume(context: Uint8Array, name: string): TraceSpan | null;
}

/** Returns headers that carry `span` to the local handler and, as metadata, to the next process. */
export function withTraceSpan(headers: RequestHeaders, span: TraceSpan): RequestHeaders {
  const metadata = new Map(headers.metadata).set(TraceMetadata.PARENT, span.traceparent);
  return { ...headers, metadata, trace: span };
}
