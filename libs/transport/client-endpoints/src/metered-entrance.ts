/**
 * Calls that come whole, on their way from the transport to the handler's entrance for such: counted as those
 * that are opened (`MeteredCall`), one object a call. It stands between the two as both who asks and what was asked.
 */
import {
  type UnaryServerCall,
  type UnaryResponder,
  type LongMessage,
  type ProbeSeries,
  Status,
  type StatusCode,
  type UnaryHandler,
  type WriteSequence,
} from '@conclave/base';

import type { MethodMeter } from './method-meter.js';

export class MeteredEntrance implements UnaryHandler {
  readonly #entrance: UnaryHandler;
  readonly #meter: MethodMeter;
  readonly #address: string;
  readonly #version: ProbeSeries;

  /** `address` is the client's, for those that are slow; `version` counts by the client's. */
  constructor(entrance: UnaryHandler, meter: MethodMeter, address: string, version: ProbeSeries) {
    this.#entrance = entrance;
    this.#meter = meter;
    this.#address = address;
    this.#version = version;
  }

  handle(
    asker: UnaryResponder,
    ticket: number,
    message: Uint8Array,
    timeoutMs: number | null,
    place: WriteSequence | null,
  ): UnaryServerCall | null {
    const meter = this.#meter;
    const call = new MeteredAsk(asker, ticket, message.length, timeoutMs, meter, this.#address);
    const asked = this.#entrance.handle(call, ticket, message, timeoutMs, place);
    if (asked === null) return null;
    call.asked = asked;
    this.#version.add(1);
    meter.started.add(1);
    meter.received.add(1);
    meter.receivedBytes.add(message.length);
    return call;
  }

  flush(): void {
    this.#entrance.flush();
  }
}

class MeteredAsk implements UnaryResponder, UnaryServerCall {
  readonly callId: number;
  readonly requestBytes: number;
  isFinished = false;
  asked: UnaryServerCall | null = null;
  readonly #asker: UnaryResponder;
  readonly #meter: MethodMeter;
  readonly #address: string;
  readonly #timeoutMs: number | null;
  /** Only where somebody will ask how long it took. */
  readonly #startMs: number;

  constructor(
    asker: UnaryResponder,
    ticket: number,
    requestBytes: number,
    timeoutMs: number | null,
    meter: MethodMeter,
    address: string,
  ) {
    this.#asker = asker;
    this.callId = ticket;
    this.requestBytes = requestBytes;
    this.#meter = meter;
    this.#address = address;
    this.#timeoutMs = timeoutMs;
    this.#startMs = meter.isTimed || timeoutMs !== null ? meter.nowMs() : 0;
  }

  onResponse(_asked: UnaryServerCall, message: Uint8Array | LongMessage): void {
    if (this.isFinished) return;
    const meter = this.#meter;
    meter.sent.add(1);
    meter.sentBytes.add(message.length);
    this.#over(Status.OK, message.length);
    this.#asker.onResponse(this, message);
  }

  onError(_asked: UnaryServerCall, code: StatusCode, text: string): void {
    if (this.isFinished) return;
    this.#over(code, 0);
    this.#asker.onError(this, code, text);
  }

  cancel(): void {
    if (this.isFinished) return;
    this.#over(this.#meter.leftWith(this.#timeoutMs, this.#startMs), 0);
    this.asked?.cancel();
  }

  #over(code: StatusCode, answerBytes: number): void {
    this.isFinished = true;
    this.#meter.over(code, this.#startMs, this.#address, this.requestBytes, answerBytes);
  }
}
