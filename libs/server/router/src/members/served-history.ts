/**
 * The history that this gateway serves (ADR 23). Two clusters can have the same ID, for example after
 * a restore or `--force-new-cluster`, and clients must not see the data of both in turn.
 *
 * The reports of a member with another history are ignored, so the router does not use it. The gateway
 * changes to that history only if it has a leader, and the current one has had none for a while.
 */
import { type HistorySummary, type MembersFrame, haveForked } from '@conclave/wire';

/** Longer than an election. */
const LEADERLESS_MS = 10_000;

export class ServedHistory {
  /** The most recent summary of the history. */
  #summary: HistorySummary | null = null;
  /** For each link to a member of the history, when it last reported a leader. */
  readonly #leaderMs = new Map<number, number>();

  /** Returns `changed` if the frame's history has become the one that is served. */
  check(linkId: number, frame: MembersFrame, nowMs: number): 'same' | 'other' | 'changed' {
    const { history, leaderId } = frame;
    if (history === undefined) return 'same';
    const summary = this.#summary;
    const isOther = summary !== null && haveForked(summary, history);
    if (isOther) {
      this.#leaderMs.delete(linkId);
      const isActive = [...this.#leaderMs.values()].some((ms) => nowMs - ms < LEADERLESS_MS);
      if (isActive || leaderId === 0n) return 'other';
    }
    if (leaderId === 0n) return 'same';
    this.#leaderMs.set(linkId, nowMs);
    if (isOther || history.appliedIndex >= (summary?.appliedIndex ?? 0)) this.#summary = history;
    return isOther ? 'changed' : 'same';
  }

  linkClosed(linkId: number): void {
    this.#leaderMs.delete(linkId);
  }
}
