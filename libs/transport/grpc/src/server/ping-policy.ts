/** Limits how often a client may ping. */

/** The minimum ping interval while no call is open. */
const IDLE_PING_MS = 2 * 3600 * 1000;
const STRIKES_MAX = 2;

/**
 * gRPC's keepalive enforcement. A ping within `minTimeMs` of the previous one is a strike, and the
 * third strike closes the connection. Sending a frame resets the strikes, because clients respond
 * to data with pings that estimate bandwidth.
 */
export class PingPolicy {
  readonly #minTimeMs: number;
  #strikes = 0;
  #lastMs = Number.NEGATIVE_INFINITY;
  #sent = false;

  constructor(minTimeMs: number) {
    this.#minTimeMs = minTimeMs;
  }

  /** Records that the server sent HEADERS or DATA. */
  onFrameSent(): void {
    this.#sent = true;
  }

  /** Records a ping. Returns false if the connection must be closed. */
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
