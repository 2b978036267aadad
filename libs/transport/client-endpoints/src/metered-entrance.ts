/**
 * Calls that come whole, on their way from the transport to the handler's entrance for such: counted as those
 * that are opened (`MeteredCall`), one object a call. It stands between the two as both who asks and what was asked.
 */
import {
  type AskedCall,
  type Asker,
  type ProbeSeries,
  Status,
  type StatusCode,
  type WholeHandler,
  type WritePlace,
} from '@conclave/base';

import type { MethodMeter } from './method-meter.js';

export class MeteredEntrance implements WholeHandler {
  readonly #entrance: WholeHandler;
  readonly #meter: MethodMeter;
  readonly #address: string;
  readonly #version: ProbeSeries;

  /** `address` is the client's, for those that are slow; `version` counts by the client's. */
  constructor(entrance: WholeHandler, meter: MethodMeter, address: string, version: ProbeSeries) {
    this.#entrance = entrance;
    this.#meter = meter;
    this.#address = address;
    this.#version = version;
  }

  ask(
    asker: Asker,
    ticket: number,
    message: Uint8Array,
    timeoutMs: number | null,
    place: WritePlace | null,
  ): AskedCall | null {
    const meter = this.#meter;
    const call = new MeteredAsk(asker, ticket, message.length, timeoutMs, meter, this.#address);
    const asked = this.#entrance.ask(call, ticket, message, timeoutMs, place);
    if (asked === null) return null;
    call.asked = asked;
    this.#version.add(1);
    meter.started.add(1);
    meter.received.add(1);
    meter.receivedBytes.add(message.length);
    return call;
  }

  go(): void {
    this.#entrance.go();
  }
}

class MeteredAsk implements Asker, AskedCall {
  readonly ticket: number;
  readonly requestBytes: number;
  isOver = false;
  asked: AskedCall | null = null;
  readonly #asker: Asker;
  readonly #meter: MethodMeter;
  readonly #address: string;
  readonly #timeoutMs: number | null;
  /** Only where somebody will ask how long it took. */
  readonly #startMs: number;

  constructor(
    asker: Asker,
    ticket: number,
    requestBytes: number,
    timeoutMs: number | null,
    meter: MethodMeter,
    address: string,
  ) {
    this.#asker = asker;
    this.ticket = ticket;
    this.requestBytes = requestBytes;
    this.#meter = meter;
    this.#address = address;
    this.#timeoutMs = timeoutMs;
    this.#startMs = meter.isTimed || timeoutMs !== null ? meter.nowMs() : 0;
  }

  answered(_asked: AskedCall, message: Uint8Array): void {
    if (this.isOver) return;
    const meter = this.#meter;
    meter.sent.add(1);
    meter.sentBytes.add(message.length);
    this.#over(Status.OK, message.length);
    this.#asker.answered(this, message);
  }

  failed(_asked: AskedCall, code: StatusCode, text: string): void {
    if (this.isOver) return;
    this.#over(code, 0);
    this.#asker.failed(this, code, text);
  }

  cancel(): void {
    if (this.isOver) return;
    this.#over(this.#meter.leftWith(this.#timeoutMs, this.#startMs), 0);
    this.asked?.cancel();
  }

  #over(code: StatusCode, answerBytes: number): void {
    this.isOver = true;
    this.#meter.over(code, this.#startMs, this.#address, this.requestBytes, answerBytes);
  }
}
