/** Records the metrics of client calls that share one set of request headers, and samples traces. */
import {
  type CallObserver,
  type CallStatus,
  type ProbeSeries,
  type RequestHeaders,
  Status,
  type StatusCode,
  type TraceSpan,
  type Tracer,
} from '@conclave/base';

import type { MethodMeter } from './method-meter.js';

const DEADLINE_EXCEEDED: CallStatus = { code: Status.DEADLINE_EXCEEDED, text: 'deadline exceeded' };
const CANCELLED: CallStatus = { code: Status.CANCELLED, text: 'canceled by the client' };

export class ClientCallObserver implements CallObserver {
  readonly headers: RequestHeaders;
  readonly takesOneMessage: boolean;
  readonly #meter: MethodMeter;
  readonly #version: ProbeSeries | null;
  readonly #tracer: Tracer | null;

  /** `version` counts calls by the client's API version, and is null if that is invalid. */
  constructor(
    headers: RequestHeaders,
    meter: MethodMeter,
    version: ProbeSeries | null,
    tracer: Tracer | null,
  ) {
    this.headers = headers;
    this.takesOneMessage = meter.takesOneMessage;
    this.#meter = meter;
    this.#version = version;
    this.#tracer = meter.isTraced ? tracer : null;
  }

  /** Reads the clock only if the duration will be needed. */
  startTime(timeoutMs: number | null): number {
    return this.#meter.isTimed || timeoutMs !== null ? this.#meter.nowMs() : 0;
  }

  started(): TraceSpan | null {
    this.#version?.add(1);
    this.#meter.started.add(1);
    return this.#tracer === null ? null : this.#tracer.call(this.headers, true);
  }

  received(message: Uint8Array): void {
    this.#meter.received.add(1);
    this.#meter.receivedBytes.add(message.length);
  }

  sent(messages: number, bytes: number): void {
    this.#meter.sent.add(messages);
    this.#meter.sentBytes.add(bytes);
  }

  cancelStatus(timeoutMs: number | null, startMs: number): CallStatus {
    const isLate = timeoutMs !== null && this.#meter.nowMs() - startMs >= timeoutMs;
    return isLate ? DEADLINE_EXCEEDED : CANCELLED;
  }

  ended(code: StatusCode, startMs: number, request: Uint8Array, responseBytes: number): void {
    this.#meter.recordEnd(code, startMs, this.headers.peer.address, request, responseBytes);
  }
}
