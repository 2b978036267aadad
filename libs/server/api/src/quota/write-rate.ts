/**
 * One member's token bucket for the write rate of a prefix.
 *
 * Every member applies every write, so each bucket is debited for the writes of the whole cluster
 * and the members need no coordination. A member's own writes also hold a token while they are in
 * flight. All members may spend a full bucket at the same time; the buckets then go into debt, and
 * the average rate stays at the limit.
 */

export class WriteRate {
  readonly #perSecond: number;
  #tokens: number;
  #inFlight = 0;
  #appliedWrites: number;
  #updatedMs: number;

  constructor(perSecond: number, appliedWrites: number, nowMs: number) {
    this.#perSecond = perSecond;
    this.#tokens = perSecond;
    this.#appliedWrites = appliedWrites;
    this.#updatedMs = nowMs;
  }

  get hasToken(): boolean {
    return this.#tokens - this.#inFlight >= 1;
  }

  /**
   * Refills the bucket, which holds one second of writes, and debits the writes applied since the
   * last call. The debt is limited to what `members` full buckets can cause, because a member that
   * catches up applies old writes much faster than they were admitted.
   */
  update(appliedWrites: number, nowMs: number, members: number): void {
    const perSecond = this.#perSecond;
    const refill = (perSecond * (nowMs - this.#updatedMs)) / 1_000;
    const tokens = this.#tokens + refill - (appliedWrites - this.#appliedWrites);
    this.#tokens = Math.max(-perSecond * members, Math.min(perSecond, tokens));
    this.#appliedWrites = appliedWrites;
    this.#updatedMs = nowMs;
  }

  acquire(): void {
    this.#inFlight++;
  }

  /** A cancelled write may still be applied, so its token is not returned. */
  release(isCancelled: boolean): void {
    this.#inFlight--;
    if (isCancelled) this.#tokens--;
  }
}
