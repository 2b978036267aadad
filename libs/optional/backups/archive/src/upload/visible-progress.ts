/**
 * Measures on a follower for how long a revision has been missing from the store.
 *
 * If the leader is current meanwhile, the two members do not see the same store, as with a directory that
 * is not shared. Nothing else reveals that: each leader finds its own store, and repairs it.
 */
import type { Revision } from '@conclave/base';

export class VisibleProgress {
  /** At the last check, the store had lacked a revision of this member for this long. */
  missingMs = 0;
  /** Whether the last check found that the store lacks a revision, and is not catching up. */
  isStalled = false;
  /** A revision that this member had applied by `sinceMs`, and that the store lacks. */
  #awaited: { readonly revision: Revision; readonly sinceMs: number } | null = null;

  get isWaiting(): boolean {
    return this.#awaited !== null;
  }

  /** `before` and `after` are the store's revision before and after a check that began at `nowMs`. */
  checked(before: Revision, after: Revision, applied: Revision, nowMs: number): void {
    // An import that starts over lowers the revision.
    if (after >= Math.min(this.#awaited?.revision ?? 0, applied)) {
      this.#awaited = after >= applied ? null : { revision: applied, sinceMs: nowMs };
    }
    this.missingMs = nowMs - (this.#awaited?.sinceMs ?? nowMs);
    this.isStalled = this.isWaiting && (after <= before || this.missingMs > 0);
  }
}
