/**
 * Protects leases from outages of the leader itself.
 *
 * A leader cannot process keepalives while its event loop is paused, and may be unable to while its log
 * is not being applied (a stalled disk). The keepalives wait in socket buffers and queues. A lease whose
 * deadline passes during such an outage therefore expires only after the leader has run normally for a
 * grace period. Deadlines do not move, so an abandoned lease expires right after the grace period.
 *
 * Each outage has its own grace period, measured in normal running time. Repeated outages therefore
 * delay expiry but cannot prevent it.
 */
import type { Index } from '@conclave/base';

interface Outage {
  readonly startMs: number;
  /** The value of `#runningMs` at which its grace period ends. */
  readonly graceEndMs: number;
}

export class LeaseGrace {
  readonly #graceMs: number;
  readonly #applyStallMs: number;
  /** Oldest first. Entries are at least `#applyStallMs / 2` of running time apart, which bounds the list. */
  readonly #outages: Outage[] = [];
  /** Total time outside outages. */
  #runningMs = 0;
  #polledMs: number;
  #applied: Index = 0;
  /** When the applied index last advanced, or there was nothing to apply. */
  #progressMs: number;

  /** `applyStallMs`: how long pending entries may wait without progress before that is an outage. */
  constructor(graceMs: number, applyStallMs: number, nowMs: number) {
    this.#graceMs = graceMs;
    this.#applyStallMs = applyStallMs;
    this.#polledMs = nowMs;
    this.#progressMs = nowMs;
  }

  /**
   * Returns the time up to which deadlines may be enforced. It is never after `nowMs`, because a pause
   * is detected only by the next call. `wasPaused`: the event loop was blocked since the previous call.
   */
  poll(nowMs: number, wasPaused: boolean, applied: Index, lastIndex: Index): number {
    if (applied !== this.#applied || applied >= lastIndex) this.#progressMs = nowMs;
    this.#applied = applied;
    const isStalled = nowMs - this.#progressMs > this.#applyStallMs;
    // Every paused iteration also read the sockets once, so it counts as some running time.
    if (!isStalled) this.#runningMs += wasPaused ? this.#applyStallMs / 2 : nowMs - this.#polledMs;
    if (wasPaused || isStalled) this.#recordOutage();
    this.#polledMs = nowMs;
    const outages = this.#outages;
    while (outages[0] !== undefined && outages[0].graceEndMs <= this.#runningMs) outages.shift();
    return outages[0]?.startMs ?? nowMs;
  }

  #recordOutage(): void {
    const graceEndMs = this.#runningMs + this.#graceMs;
    const last = this.#outages.at(-1);
    if (last !== undefined && graceEndMs - last.graceEndMs < this.#applyStallMs / 2) return;
    this.#outages.push({ startMs: this.#polledMs, graceEndMs });
  }
}
