/** Prepares the writes that have a client's ID (ADR 31). */
import { Status, crc32c, writeIdNotCurrent } from '@conclave/base';
import type { ReplicaView } from '@conclave/replica';
import type { UnaryCall } from './unary-call.js';

/** How far a client's clock may be ahead. The start of an evicted session becomes the horizon. */
const CLOCK_AHEAD_MS_MAX = 1_000;

export class WriteIds {
  readonly #replica: ReplicaView;
  readonly #memberStartMs: number;

  constructor(replica: ReplicaView) {
    this.#replica = replica;
    this.#memberStartMs = Math.max(1, Math.floor(replica.clock.wallMs()));
  }

  /** Ends the call and returns false if the cluster cannot honor its ID. */
  check(call: UnaryCall): boolean {
    if (call.scope.sessionStartMs > this.#validMs + CLOCK_AHEAD_MS_MAX) this.reject(call);
    return !call.isFinished;
  }

  /** Adds the client's session to the proposal, or else ends the call and returns false. */
  admit(call: UnaryCall, field: number): boolean {
    if (!this.check(call)) return false;
    const { sessionStartMs } = call.scope;
    const checksum = crc32c(call.request, field);
    call.client = { sessionStartMs, memberStartMs: this.#memberStartMs, checksum };
    return true;
  }

  reject(call: UnaryCall): void {
    call.end(Status.FAILED_PRECONDITION, writeIdNotCurrent(this.#validMs));
  }

  /** The horizon may be from a member whose clock is ahead of this one. */
  get #validMs(): number {
    const { clock, machine } = this.#replica;
    return Math.max(Math.floor(clock.wallMs()), machine.writeIdHorizonMs + 1);
  }
}
