/**
 * Ends streams that require a leader (`hasleader: true`) once this member has had none for three
 * election timeouts. New calls are rejected at once, but streams get this delay because
 * reconnecting them is expensive.
 */
import type { Cancel, ReplicaView } from '@conclave/replica';

const ELECTIONS_WITHOUT_LEADER = 3;

export class LeaderLoss {
  readonly #replica: ReplicaView;
  readonly #streams = new Set<() => void>();
  #timer: Cancel | null = null;
  #listening = false;

  constructor(replica: ReplicaView) {
    this.#replica = replica;
  }

  /** Calls `lost` at most once. The result unregisters a stream that has ended. */
  watch(lost: () => void): Cancel {
    if (!this.#listening) {
      this.#listening = true;
      this.#replica.onLeaderChange(() => this.#changed());
    }
    this.#streams.add(lost);
    this.#changed();
    return () => void this.#streams.delete(lost);
  }

  #changed(): void {
    if (this.#replica.hasUsableLeader) {
      this.#timer?.();
      this.#timer = null;
      return;
    }
    if (this.#timer !== null || this.#streams.size === 0) return;
    const waitMs = ELECTIONS_WITHOUT_LEADER * this.#replica.electionMs;
    this.#timer = this.#replica.after(waitMs, () => {
      this.#timer = null;
      const streams = [...this.#streams];
      this.#streams.clear();
      for (const lost of streams) lost();
    });
  }
}
