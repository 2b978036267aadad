/**
 * One watcher of a client's stream: what it takes to create it again on another member so that the
 * client sees every event once.
 *
 * Between two responses `next` is enough: the first revision not delivered. In the middle of a
 * fragmented response it is not, since the client has half of it: then the watcher starts again at
 * the revision of the last event it got, and the first `groupEvents` events of that revision are
 * taken out, for the order of events inside a revision is the same on every member.
 */
import type { Listeners, SharedWatch } from './shared-watch.js';
import type { WatchResponseHead } from './watch-messages.js';
import { countEventsAt, dropEvents } from './watch-messages.js';

export class Watcher {
  readonly id: number;
  /** The client's WatchCreateRequest; copied. */
  readonly create: Uint8Array;
  /** The router chose the id, as etcd would have. */
  readonly auto: boolean;
  /** What clients had seen when it was created: "from now on" does not begin before. */
  readonly seen: number;
  /** First revision not delivered; 0: from the next change on, as long as nobody said which. */
  next: number;
  /** The client has seen `created`. */
  acknowledged = false;
  /** Sent on the current downstream stream, or created there. */
  sent = false;
  /** To be created again after a loss, and not yet known to be. */
  returning = false;
  /** The client asked for its end. */
  cancelled = false;
  /** Overtaken by a compaction; it only keeps its id, until the client cancels it as well. */
  dead = false;
  /** A response in fragments is half delivered: up to `groupEvents` events of `groupRevision`. */
  groupOpen = false;
  groupRevision = 0;
  groupEvents = 0;
  /** What others watch as well; null: not asked yet, or it is over. The next six belong to `SharedSide`. */
  watch: SharedWatch | null = null;
  /** Who feeds it, in place of a watch of its own; null: nobody. */
  listeners: Listeners | null = null;
  place = 0;
  without = 0;
  wantsFragments = false;
  wantsProgress = false;
  #skipRevision = 0;
  #skipLeft = 0;
  /** The member lagged when it created this: its events below are of before; 0: none are. */
  #dropBelow = 0;

  constructor(id: number, create: Uint8Array, start: number, auto: boolean, seen: number) {
    this.id = id;
    this.create = create;
    this.next = start;
    this.auto = auto;
    this.seen = seen;
  }

  /** The member creates it at `revision`; answers the revision that the client is told. */
  created(revision: number): number {
    this.acknowledged = true;
    if (this.next !== 0) return revision;
    const now = Math.max(revision, this.seen);
    this.next = now + 1;
    if (revision < now) this.#dropBelow = this.next;
    return now;
  }

  /** Where the next member must begin; call `resumed` when it is told. */
  get start(): number {
    return this.groupOpen ? this.groupRevision : this.next;
  }

  /** The client has whole responses, up to `next`. */
  get isWhole(): boolean {
    return !this.groupOpen && this.#skipLeft === 0;
  }

  resumed(): void {
    this.sent = true;
    this.#dropBelow = 0;
    this.#skipLeft = this.groupOpen ? this.groupEvents : 0;
    this.#skipRevision = this.groupRevision;
  }

  /**
   * Takes a response with events. Answers what goes to the client, or null when nothing is left.
   */
  deliver(bytes: Uint8Array, head: WatchResponseHead): Uint8Array | null {
    let message = bytes;
    if (this.#dropBelow > 0) {
      // Nothing was delivered yet, so there is no half of a response to be ended.
      const first = this.#dropBelow;
      const cut = dropEvents(bytes, (revision) => revision !== null && revision < first);
      if (cut.dropped === head.events) return null;
      this.#dropBelow = 0;
      message = cut.message;
    }
    if (this.#skipLeft > 0) {
      let left = this.#skipLeft;
      const cut = dropEvents(
        bytes,
        (revision) => left > 0 && revision === this.#skipRevision && left-- > 0,
      );
      // Events of a later revision: all there were of the earlier one have passed.
      const passed = head.lastRevision > this.#skipRevision;
      this.#skipLeft = passed ? 0 : this.#skipLeft - cut.dropped;
      message = cut.message;
      // An emptied piece says nothing, unless it ends the response that the client has half of.
      if (cut.dropped === head.events && (head.fragment || !this.groupOpen)) return null;
      if (cut.dropped === head.events) {
        this.#closeGroup(head.lastRevision);
        return message;
      }
    }
    if (head.fragment) this.#openGroup(message, head.lastRevision);
    else this.#closeGroup(head.lastRevision);
    return message;
  }

  #openGroup(message: Uint8Array, revision: number): void {
    const here = countEventsAt(message, revision);
    const before = this.groupOpen && this.groupRevision === revision ? this.groupEvents : 0;
    this.groupOpen = true;
    this.groupRevision = revision;
    this.groupEvents = before + here;
  }

  #closeGroup(revision: number): void {
    this.groupOpen = false;
    this.groupEvents = 0;
    this.delivered(revision);
  }

  /** Everything up to `revision` is with the client. */
  delivered(revision: number): void {
    if (revision + 1 > this.next) this.next = revision + 1;
  }
}
