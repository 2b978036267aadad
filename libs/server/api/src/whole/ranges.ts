/** Ranges that come whole. Those that come together are confirmed as one linearizable read. */
import { type UnaryResponder, Status, type UnaryHandler } from '@conclave/base';
import type { RangeResult } from '@conclave/mvcc';
import type { ReadRound, ReplicaErrorCode } from '@conclave/replica';
import { DecodeError, RangeRequest } from '@conclave/wire';
import { checkRange } from '../kv-check.js';
import { DirectCall, type SharedHead } from './direct-call.js';
import { goesDirectly, unreadable } from './gate.js';

export class DirectRanges implements UnaryHandler {
  readonly #shared: SharedHead;
  /** That wait for `go`. */
  #gathered: RangeCall[] = [];
  /** When the first of them came: they are of one message. */
  #startMs = 0;

  constructor(shared: SharedHead) {
    this.#shared = shared;
  }

  handle(
    asker: UnaryResponder,
    ticket: number,
    message: Uint8Array,
    timeoutMs: number | null,
  ): RangeCall | null {
    if (!goesDirectly(this.#shared, timeoutMs)) return null;
    if (this.#gathered.length === 0) this.#startMs = this.#shared.api.replica.nowMs;
    const startMs = this.#startMs;
    const call = new RangeCall(this.#shared, asker, ticket, message, timeoutMs, null, startMs);
    const request = call.read();
    if (request === null) return call;
    // Of many keys: the answer may be long, and is the business of a call that minds its windows.
    if (request.rangeEnd.length > 0) return null;
    const fault = checkRange(request);
    if (fault !== null) {
      call.fail(fault);
      return call;
    }
    call.isMeasured = true;
    if (request.serializable) call.answer(startMs);
    else this.#gathered.push(call);
    return call;
  }

  flush(): void {
    const calls = this.#gathered;
    if (calls.length === 0) return;
    this.#gathered = [];
    const { replica, requestTimeoutMs } = this.#shared.api;
    replica.linearizableRead(requestTimeoutMs, (error) => {
      const round = replica.timeline.readRound;
      let nowMs = replica.nowMs;
      for (const call of calls) nowMs = call.confirmed(error, round, nowMs);
    });
  }
}

class RangeCall extends DirectCall {
  /** What is refused at first sight says nothing of how long reads take. */
  isMeasured = false;
  #request: RangeRequest | null = null;

  /** Null: it cannot be read, and was told so. */
  read(): RangeRequest | null {
    try {
      this.#request = RangeRequest.decode(this.body);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.end(Status.INTERNAL, unreadable(error));
    }
    return this.#request;
  }

  /** As `answer`. */
  confirmed(error: ReplicaErrorCode | null, round: ReadRound | null, nowMs: number): number {
    if (this.isFinished) return nowMs;
    this.awaited = 'read index';
    this.round = round;
    if (error === null) return this.answer(nowMs);
    this.fail(error);
    return nowMs;
  }

  /**
   * Reads the store at `startMs`, which is now, and answers what the time is then: a look at
   * the clock is a good part of what a read costs.
   */
  answer(startMs: number): number {
    const { api, head } = this.shared;
    const request = this.#request as RangeRequest;
    // Authentication may have been switched on while the read was confirmed.
    const refusal = api.access.keyRefusal(head, 'range', request);
    if (refusal !== null) {
      this.fail(refusal);
      return startMs;
    }
    let nowMs = startMs;
    const done = (result: RangeResult): void => {
      nowMs = api.replica.nowMs;
      const bytes = result.ok ? result.body.length : 0;
      api.readDone(this, 'range', nowMs - startMs, bytes, result.ok);
      if (this.isFinished) return;
      if (result.ok) this.reply(api.answer(result.revision, result.body), nowMs);
      else this.fail(result.code);
    };
    api.replica.machine.store.range(request, done);
    return nowMs;
  }

  protected stop(): void {}

  protected count(isOk: boolean, tookMs: number): void {
    if (this.isMeasured) this.shared.api.durations.requestDone('Range', isOk, tookMs);
  }
}
