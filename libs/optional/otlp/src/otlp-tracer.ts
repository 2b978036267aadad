/**
 * Implements the `Tracer` port. Sampling is decided before anything is allocated, so an unsampled
 * request costs one map lookup. Spans go to the sink when they end.
 */
import {
  type RequestHeaders,
  TraceMetadata,
  type TraceSpan,
  type TraceValue,
  type Tracer,
} from '@conclave/base';
import { createTraceState } from '@opentelemetry/api';
import { RecordedSpan, SpanKind, type SpanParent, type SpanSink } from './recorded-span.js';
import type { Sampling } from './settings.js';
import { type TraceContext, contextFromBytes, parseTraceparent } from './trace-context.js';

/** A longer `tracestate` is dropped. W3C requires support for at least 512 characters. */
const STATE_CHARS_MAX = 512;

export class OtlpTracer implements Tracer {
  readonly #sink: SpanSink;
  readonly #sampling: Sampling;
  readonly #random: () => number;

  /** `random` returns a number in [0, 1). */
  constructor(sink: SpanSink, sampling: Sampling, random: () => number) {
    this.#sink = sink;
    this.#sampling = sampling;
    this.#random = random;
  }

  call(headers: RequestHeaders, begins: boolean): TraceSpan | null {
    const text = headers.metadata.get(TraceMetadata.PARENT);
    const parent = text === undefined ? null : parseTraceparent(text);
    if (parent === null) {
      if (!begins || this.#random() >= this.#sampling.ratio) return null;
      return this.#serve(headers, null);
    }
    if (!isSampled(this.#sampling, parent)) return null;
    return this.#serve(headers, remote(parent, headers.metadata.get(TraceMetadata.STATE)));
  }

  resume(context: Uint8Array, name: string): TraceSpan | null {
    const parent = contextFromBytes(context);
    if (parent === null || !parent.sampled) return null;
    return new RecordedSpan(this.#sink, name, remote(parent, undefined));
  }

  #serve(headers: RequestHeaders, parent: SpanParent | null): TraceSpan {
    const { method, http, peer } = headers;
    const attributes: Record<string, TraceValue> = { 'conclave.peer': peer.address };
    if (method !== '') {
      const slash = method.lastIndexOf('/');
      attributes['rpc.system'] = 'grpc';
      attributes['rpc.service'] = method.slice(1, slash);
      attributes['rpc.method'] = method.slice(slash + 1);
    }
    if (http !== undefined) {
      attributes['http.request.method'] = http.method;
      attributes['http.route'] = http.route;
    }
    const name = http === undefined ? method.slice(1) : `${http.method} ${http.route}`;
    return new RecordedSpan(this.#sink, name, parent, attributes, SpanKind.SERVER);
  }
}

function remote({ traceId, spanId }: TraceContext, state: string | undefined): SpanParent {
  return { traceId, spanId, sampled: true, isRemote: true, state: validTraceState(state) };
}

/** Returns the valid entries of a W3C `tracestate`. */
function validTraceState(state: string | undefined): string {
  if (state === undefined || state === '' || state.length > STATE_CHARS_MAX) return '';
  return createTraceState(state).serialize();
}

/**
 * The number of hex digits of the trace ID that ratio sampling uses, so that all processes agree.
 */
const SAMPLING_DIGITS = 13;
const SAMPLING_RANGE = 16 ** SAMPLING_DIGITS;

/** Decides for a request that has a trace context. */
function isSampled(sampling: Sampling, parent: TraceContext): boolean {
  if (sampling.parentBased) return parent.sampled;
  return (
    Number.parseInt(parent.traceId.slice(-SAMPLING_DIGITS), 16) / SAMPLING_RANGE < sampling.ratio
  );
}
