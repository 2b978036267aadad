/**
 * How often a peer may ping. Time is handed in, so the rule can be tested without a clock.
 */

/** With no call open, a keepalive ping is welcome only this often. */
const IDLE_PING_MS = 2 * 3600 * 1000;
const STRIKES_MAX = 2;

/**
 * gRPC's keepalive enforcement: a ping sooner than `minTimeMs` after the one before is a strike, and
 * the third strike ends the connection. What the server sends in between wipes the strikes out,
 * because a client may answer data with a ping that measures the path.
 */
export class PingPolicy {
  readonly #minTimeMs: number;
  #strikes = 0;
  #lastMs = Number.NEGATIVE_INFINITY;
  #sent = false;

  constructor(minTimeMs: number) {
    this.#minTimeMs = minTimeMs;
  }

  /** The server sent header or data frames. */
  onFrameSent(): void {
    this.#sent = true;
  }

  /** Takes note of a ping; false if the client must go. */
  allows(nowMs: number, openCalls: number): boolean {
    const sinceMs = nowMs - this.#lastMs;
    this.#lastMs = nowMs;
    if (this.#sent) {
      this.#sent = false;
      this.#strikes = 0;
      return true;
    }
    if (sinceMs < (openCalls === 0 ? IDLE_PING_MS : this.#minTimeMs)) this.#strikes++;
    return this.#strikes <= STRIKES_MAX;
  }
}
