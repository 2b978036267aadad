/**
 * One watcher of a client stream, with the state that is needed to resume it on another member
 * without missed or duplicate events.
 *
 * Between responses, `next` is sufficient. In the middle of a fragmented response, the watcher
 * resumes at the revision of its last event, and the first `partialEvents` events of that revision
 * are dropped. This works because all members order the events of a revision identically.
 */
import { type ByteString, Fifo, type WatchMemory, fromByteString } from '@conclave/base';
import type { Subscription, SharedWatch, SharedWatcher } from './shared-watch.js';
import {
  type WatchResponseSummary,
  cancelRequest,
  countEventsAt,
  createRequest,
  dropEvents,
} from './watch-messages.js';
import type { MemberStream } from '../calls/member-stream.js';

/** A revision gap ends far more than this above every revision that was issued in it (ADR 26). */
const GAP_MARGIN = 10_000;

/** The measured heap for a watcher and its entry in the table, without its request. */
const WATCHER_BYTES = 280;

export class Watcher implements SharedWatcher {
  readonly id: number;
  /** The client's WatchCreateRequest. A string takes 200 bytes less than an array. */
  readonly create: ByteString;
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

  constructor(id: number, create: ByteString, start: number, hasAutoId: boolean, floor: number) {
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

  /**
   * Reports whether a recovery may have skipped the start revision, given the member's revision. Only
   * the watcher's own watch is then canceled, so it must not be shared before its first response.
   */
  mayStartInGap(revision: number): boolean {
    return this.next > revision + 1 || (this.next > 0 && revision - this.next > GAP_MARGIN);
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

/** The live watchers of one client stream, by ID. */
export class WatcherTable {
  readonly #watchers = new Map<number, Watcher>();
  #nextId = 0;
  #createBytes = 0;
  readonly #memory: WatchMemory;

  constructor(memory: WatchMemory) {
    this.#memory = memory;
  }

  get size(): number {
    return this.#watchers.size;
  }

  /** The size of the create requests that are retained in order to resume the watchers. */
  get createBytes(): number {
    return this.#createBytes;
  }

  get(id: number): Watcher | undefined {
    return this.#watchers.get(id);
  }

  values(): Iterable<Watcher> {
    return this.#watchers.values();
  }

  /** Returns the next ID by etcd's rule: a counter from 0 that skips the IDs in use. */
  takeId(): number {
    while (this.#watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  /** Makes `id` available again if it was the last one taken. In etcd, a rejected watcher uses none. */
  returnId(id: number): void {
    if (this.#nextId === id + 1) this.#nextId = id;
  }

  /** If the ID is in use, the existing watcher retains it. The member then rejects the new one. */
  add(watcher: Watcher): void {
    if (!this.#watchers.has(watcher.id)) this.#watchers.set(watcher.id, watcher);
    this.#createBytes += watcher.create.length;
    this.#memory.add(WATCHER_BYTES + watcher.create.length);
  }

  /** Gives a watcher that was added earlier its ID, after the previous owner has been removed. */
  assignId(watcher: Watcher): void {
    this.#watchers.set(watcher.id, watcher);
  }

  remove(watcher: Watcher): void {
    if (this.#watchers.get(watcher.id) === watcher) this.#watchers.delete(watcher.id);
    this.#createBytes -= watcher.create.length;
    this.#memory.add(-WATCHER_BYTES - watcher.create.length);
  }

  /** Reports whether a confirmed watcher has since been removed. */
  isRemoved(watcher: Watcher): boolean {
    return watcher.acknowledged && this.#watchers.get(watcher.id) !== watcher;
  }

  clear(): void {
    this.#watchers.clear();
  }
}

/**
 * The watchers of one client stream that the current member has not confirmed yet. A member responds to
 * create requests in order, and a rejection has no watch ID, so responses are matched by position.
 */
export class CreateQueue {
  readonly #member: MemberStream;
  readonly #unsent = new Fifo<Watcher>();
  /** Sent to the member, and waiting for a `created` response. */
  readonly #sent = new Fifo<Watcher>();
  /** The number of watchers that must be resumed before progress can be requested. */
  #resuming = 0;

  constructor(member: MemberStream) {
    this.#member = member;
  }

  get length(): number {
    return this.#unsent.length + this.#sent.length;
  }

  get hasUnsent(): boolean {
    return this.#unsent.length > 0;
  }

  get isResuming(): boolean {
    return this.#resuming > 0;
  }

  push(watcher: Watcher): void {
    this.#unsent.push(watcher);
  }

  /** Queues a watcher whose member was lost. */
  pushResumed(watcher: Watcher): void {
    watcher.sent = false;
    watcher.isResuming = true;
    this.#resuming++;
    this.#unsent.push(watcher);
  }

  /** Records that a watcher no longer delays progress requests. */
  finishResume(watcher: Watcher): void {
    if (!watcher.isResuming) return;
    watcher.isResuming = false;
    this.#resuming--;
  }

  shiftUnsent(): Watcher | undefined {
    return this.#unsent.shift();
  }

  /** Returns the watcher to which the next `created` response belongs. */
  shiftSent(): Watcher | undefined {
    return this.#sent.shift();
  }

  send(watcher: Watcher): void {
    const request = createRequest(fromByteString(watcher.create), watcher.id, watcher.start);
    watcher.resumed();
    this.#sent.push(watcher);
    this.#member.send(request);
    if (watcher.cancelled) this.#member.send(cancelRequest(watcher.id));
  }

  /** Empties the queue. Returns the watchers that no member has ever confirmed, in order. */
  reset(): Watcher[] {
    const unconfirmed: Watcher[] = [];
    for (const queue of [this.#sent, this.#unsent]) {
      for (let watcher = queue.shift(); watcher !== undefined; watcher = queue.shift()) {
        if (!watcher.acknowledged) unconfirmed.push(watcher);
      }
    }
    this.#resuming = 0;
    return unconfirmed;
  }
}
