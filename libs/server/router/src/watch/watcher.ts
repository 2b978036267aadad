/**
 * One watcher of a client stream, with the state that is needed to resume it on another member
 * without gaps or duplicates.
 *
 * Between responses, `next` is sufficient. In the middle of a fragmented response, the watcher
 * resumes at the revision of its last event, and the first `partialEvents` events of that revision
 * are dropped. This works because all members order the events of a revision identically.
 */
import type { Subscription, SharedWatch, SharedWatcher } from './shared-watch.js';
import type { WatchResponseSummary } from './watch-messages.js';
import { countEventsAt, dropEvents } from './watch-messages.js';

export class Watcher implements SharedWatcher {
  readonly id: number;
  /** A copy of the client's WatchCreateRequest. */
  readonly create: Uint8Array;
  /** The router chose the ID. */
  readonly hasAutoId: boolean;
  /**
   * The revision floor at creation. A watcher without a start revision does not start before it.
   */
  readonly floor: number;
  /**
   * The first revision that has not been delivered. It is 0 until a member determines the start.
   */
  next: number;
  /** The client has received the `created` response. */
  acknowledged = false;
  /** The create request has been sent on the current stream. */
  sent = false;
  /** The watcher is being resumed, and the new member has not confirmed it yet. */
  isResuming = false;
  /** The client has sent a cancel request. */
  cancelled = false;
  /**
   * The watcher was cancelled by a compaction. Its ID stays in use until the client cancels it too.
   */
  isCompacted = false;
  /**
   * A fragmented response is partly delivered, up to `partialEvents` events of `partialRevision`.
   */
  isPartial = false;
  partialRevision = 0;
  partialEvents = 0;
  watch: SharedWatch | null = null;
  subscription: Subscription | null = null;
  index = 0;
  omitted = 0;
  wantsFragments = false;
  wantsProgress = false;
  #skipRevision = 0;
  #skipLeft = 0;
  /**
   * If a lagging member created the watcher, its events below this revision are dropped. Otherwise
   * 0.
   */
  #dropBelow = 0;

  constructor(id: number, create: Uint8Array, start: number, hasAutoId: boolean, floor: number) {
    this.id = id;
    this.create = create;
    this.next = start;
    this.hasAutoId = hasAutoId;
    this.floor = floor;
  }

  /**
   * True if the member's responses with this ID belong to this watcher, and not to an earlier watch
   * with that ID.
   */
  get hasOwnWatch(): boolean {
    return this.acknowledged && this.subscription === null;
  }

  /** Records the creation at `revision`. Returns the revision to report to the client. */
  created(revision: number): number {
    this.acknowledged = true;
    if (this.next !== 0) return revision;
    const now = Math.max(revision, this.floor);
    this.next = now + 1;
    if (revision < now) this.#dropBelow = this.next;
    return now;
  }

  /** The start revision for the next member. Call `resumed` when the request is sent. */
  get start(): number {
    return this.isPartial ? this.partialRevision : this.next;
  }

  /** True if the client has received complete responses up to `next`. */
  get isBetweenResponses(): boolean {
    return !this.isPartial && this.#skipLeft === 0;
  }

  resumed(): void {
    this.sent = true;
    this.#dropBelow = 0;
    this.#skipLeft = this.isPartial ? this.partialEvents : 0;
    this.#skipRevision = this.partialRevision;
  }

  /**
   * Records a response with events. Returns the message for the client, or null if nothing remains.
   */
  deliver(bytes: Uint8Array, summary: WatchResponseSummary): Uint8Array | null {
    let message = bytes;
    if (this.#dropBelow > 0) {
      // Nothing has been delivered yet, so there is no fragmented response to complete.
      const first = this.#dropBelow;
      const cut = dropEvents(bytes, (revision) => revision !== null && revision < first);
      if (cut.dropped === summary.events) return null;
      this.#dropBelow = 0;
      message = cut.message;
    }
    if (this.#skipLeft > 0) {
      let left = this.#skipLeft;
      const cut = dropEvents(
        bytes,
        (revision) => left > 0 && revision === this.#skipRevision && left-- > 0,
      );
      // After an event of a later revision, no more events need to be skipped.
      const passed = summary.lastRevision > this.#skipRevision;
      this.#skipLeft = passed ? 0 : this.#skipLeft - cut.dropped;
      message = cut.message;
      // An empty fragment is only sent if it completes a partly delivered response.
      if (cut.dropped === summary.events && (summary.fragment || !this.isPartial)) return null;
      if (cut.dropped === summary.events) {
        this.#completeResponse(summary.lastRevision);
        return message;
      }
    }
    if (summary.fragment) this.#recordFragment(message, summary.lastRevision);
    else this.#completeResponse(summary.lastRevision);
    return message;
  }

  #recordFragment(message: Uint8Array, revision: number): void {
    const here = countEventsAt(message, revision);
    const before = this.isPartial && this.partialRevision === revision ? this.partialEvents : 0;
    this.isPartial = true;
    this.partialRevision = revision;
    this.partialEvents = before + here;
  }

  #completeResponse(revision: number): void {
    this.isPartial = false;
    this.partialEvents = 0;
    this.delivered(revision);
  }

  /** Records that the client has all events up to `revision`. */
  delivered(revision: number): void {
    if (revision + 1 > this.next) this.next = revision + 1;
  }
}
