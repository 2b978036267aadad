/**
 * A Watch stream that survives the loss of a member. The client has one stream, which the router
 * serves through a stream to some member. If that stream is lost, each watcher is created again on
 * another member, with the same ID, after the last revision that the client received.
 *
 * - The router assigns IDs by etcd's rule, a counter from 0 that skips IDs in use, and sends them
 *   explicitly. ID 0 cannot be sent explicitly. It is the first ID from the member's own counter,
 *   which nothing else uses.
 * - The `created` response of a resumed watcher is dropped. If the creation fails, the client
 *   receives a cancellation.
 * - Fragments must be consecutive, so a partly delivered response is completed before any other
 *   watcher is resumed.
 * - A progress response covers all watchers, so it is only requested once all have been resumed.
 *
 * Invariant: every live watcher is in `#watchers`.
 */
import {
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  assert,
  sendFramed,
} from '@conclave/base';
import { EtcdError } from '@conclave/wire';
import type { LongStream, RouterCore } from '../context.js';
import { CreateQueue } from './create-queue.js';
import { MemberStream, type MemberStreamOwner } from './member-stream.js';
import { SharedSide, type SharedSideOwner } from './shared-side.js';
import type { SharedStreamPool } from './shared-stream.js';
import {
  type WatchResponseHead,
  asCancelOf,
  cancelReason,
  cancelRequest,
  cancelResponse,
  progressRequest,
  readWatchCreate,
  readWatchRequest,
  readWatchResponse,
  readableRequest,
  refusedCreate,
  withRevision,
} from './watch-messages.js';
import { WatchProgress, type WatchProgressOwner } from './watch-progress.js';
import { WatcherTable } from './watcher-table.js';
import { Watcher } from './watcher.js';

const METHOD = '/etcdserverpb.Watch/Watch';
/** etcd's cancel reasons. */
const BAD_TOKEN_REASON = `rpc error: code = Unauthenticated desc = ${EtcdError.BAD_TOKEN}`;
const DUPLICATE_ID_REASON = 'mvcc: duplicate watch ID provided on the WatchStream';

export class WatchCall
  implements ServerCallEvents, MemberStreamOwner, LongStream, SharedSideOwner, WatchProgressOwner
{
  readonly wantsLeader: boolean;
  readonly #core: RouterCore;
  readonly #up: ServerCall;
  readonly #watchers = new WatcherTable();
  readonly #creates: CreateQueue;
  readonly #member: MemberStream;
  /** The client's input is paused. */
  #paused = false;
  /** The watcher whose fragmented response is partly delivered. */
  #group: Watcher | null = null;
  /** The last ResponseHeader from a member, for responses that the router generates. */
  #header: Uint8Array = new Uint8Array(0);
  #revision = 0;
  #done = false;
  /** The client is out of flow-control credit. */
  #isFull = false;
  /** Null if this is itself the stream of shared watches. */
  readonly #shared: SharedSide | null;
  readonly #progress: WatchProgress;

  /** If `sharing` is null, every watcher has its own watch on a member. */
  constructor(
    core: RouterCore,
    up: ServerCall,
    metadata: Metadata,
    leaderWanted: boolean,
    shares: SharedStreamPool | null,
  ) {
    this.#core = core;
    this.#shared = shares === null ? null : new SharedSide(this, shares.acquire(metadata));
    this.#up = up;
    this.#member = new MemberStream(core, METHOD, metadata, this);
    this.#creates = new CreateQueue(this.#member);
    this.wantsLeader = leaderWanted;
    this.#progress = new WatchProgress(core, this);
    core.streams.add(this);
  }

  // ---- Requests from the client

  message(message: Uint8Array): void {
    if (this.#done) return;
    const bytes = readableRequest(message);
    // Do not forward a malformed request, because the member's error would look like a member
    // failure.
    if (typeof bytes === 'string') return this.ended(Status.INTERNAL, bytes);
    const head = readWatchRequest(bytes);
    switch (head.type) {
      case 'create':
        this.#create(bytes.slice(head.lo, head.hi));
        return;
      case 'cancel':
        this.#cancel(head.watchId);
        return;
      case 'progress':
        this.#progress.asked();
        return;
      case 'unknown':
        return;
      case 'bad':
        assert(false, 'a request that decodes has a head');
    }
  }

  /** As in etcd, the stream continues after the client's last request. */
  halfClosed(): void {}

  cancelled(): void {
    this.#close();
  }

  drained(): void {
    this.#isFull = false;
    this.#member.resumeInput();
    this.#shared?.resume();
  }

  #create(create: Uint8Array): void {
    const head = readWatchCreate(create, 0, create.length);
    assert(head !== null, 'a create that decodes has a head');
    const { watchersPerStreamMax, watchBytesMax } = this.#core.options;
    const full = this.#watchers.size + this.#creates.length >= watchersPerStreamMax;
    if (full || this.#watchers.createBytes + create.length > watchBytesMax) {
      this.#up.send(refusedCreate(this.#header, EtcdError.TOO_MANY_REQUESTS));
      return;
    }
    const auto = head.watchId === 0;
    const id = auto ? this.#watchers.takeId() : head.watchId;
    const seen = this.#core.seen.certainRevision;
    const watcher = new Watcher(id, create, Math.max(0, head.startRevision), auto, seen);
    // The member rejects a negative start revision, so it is forwarded unchanged.
    if (head.startRevision < 0) watcher.next = head.startRevision;
    this.#watchers.add(watcher);
    this.#creates.push(watcher);
    if (this.#member.isOpen) this.mayBeSent();
    else this.#member.retry();
  }

  #cancel(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) {
      // A pending create may be about to reuse the ID. A member ignores an unknown ID.
      this.#member.send(cancelRequest(id));
      return;
    }
    watcher.cancelled = true;
    if (watcher.sent && watcher.listeners === null) {
      this.#member.send(cancelRequest(id));
      return;
    }
    // The current member does not have the watcher. If it is unconfirmed, the cancel follows its
    // create request.
    if (!watcher.acknowledged) return;
    this.#answerCancel(watcher);
  }

  #answerCancel(watcher: Watcher): void {
    this.#forget(watcher);
    const revision = Math.max(this.#revision, this.#core.seen.certainRevision);
    this.#up.send(cancelResponse(this.#header, revision, watcher.id));
  }

  #forget(watcher: Watcher): void {
    this.#watchers.remove(watcher);
    this.#shared?.forget(watcher);
    if (this.#group === watcher) this.#groupEnded();
  }

  // ---- Creating watchers on the member

  /** Sends create requests while the member has flow-control credit. */
  mayBeSent(): void {
    if (this.#group !== null && !this.#group.sent) {
      // Its entry in the queue is skipped later, because `sent` is then set.
      this.#creates.send(this.#group);
    }
    while (this.#member.isOpen && !this.#member.isFull && this.#creates.hasUnsent) {
      if (this.#group !== null) break;
      const watcher = this.#creates.shiftUnsent() as Watcher;
      if (watcher.sent) continue;
      if (this.#watchers.isRemoved(watcher)) this.#creates.finishResume(watcher);
      else this.#creates.send(watcher);
    }
    this.#progress.mayBeSettled();
    const full = this.#member.isFull && this.#creates.hasUnsent;
    if (full !== this.#paused) {
      this.#paused = full;
      if (full) this.#up.pauseInput();
      else this.#up.resumeInput();
    }
  }

  /** Queues every live watcher to be created on the next member. */
  moved(): void {
    this.#core.probe.count('conclave_router_watch_resumes_total', 1);
    const unconfirmed = this.#creates.reset();
    this.#progress.moved();
    for (const watcher of [...this.#watchers.values()]) {
      if (!watcher.acknowledged || watcher.listeners !== null) continue;
      watcher.sent = false;
      if (watcher.cancelled) this.#answerCancel(watcher);
      else if (!watcher.dead) this.#creates.pushResumed(watcher);
    }
    for (const watcher of unconfirmed) this.#creates.pushResumed(watcher);
  }

  get isSettled(): boolean {
    return this.#member.isOpen && !this.#creates.isResuming && !this.#creates.hasUnsent;
  }

  // ---- Responses from the member

  answered(bytes: Uint8Array): void {
    const head = readWatchResponse(bytes);
    if (head === null) return this.ended(Status.INTERNAL, 'malformed watch response');
    if (head.revision > this.#revision) this.#revision = head.revision;
    this.#member.saw(head.revision);
    if (head.created) this.#created(bytes, head);
    else if (head.canceled) this.#canceled(bytes, head);
    else if (head.events > 0) this.#events(bytes, head);
    else this.#progressCame(bytes, head);
  }

  #pass(bytes: Uint8Array): void {
    if (!this.#up.send(bytes)) this.#fill();
  }

  #fill(): void {
    this.#isFull = true;
    this.#member.pauseInput();
  }

  #created(bytes: Uint8Array, head: WatchResponseHead): void {
    const watcher = this.#creates.shiftSent();
    if (watcher === undefined || (!head.canceled && head.watchId !== watcher.id)) {
      return this.ended(Status.INTERNAL, 'unexpected watch creation response');
    }
    this.#header = bytes.slice(head.headerLo, head.headerHi);
    const first = !watcher.acknowledged;
    const { returning } = watcher;
    this.#creates.finishResume(watcher);
    if (head.canceled) this.#refused(bytes, watcher, first);
    else if (this.#isTaken(watcher)) {
      // The member cannot detect the duplicate, because the watcher with that ID uses a shared
      // watch.
      this.#member.send(cancelRequest(watcher.id));
      this.#refused(refusedCreate(this.#header, DUPLICATE_ID_REASON), watcher, first);
    } else {
      const now = watcher.created(head.revision);
      this.#own(watcher);
      if (first) this.#pass(now === head.revision ? bytes : withRevision(bytes, head, now));
      this.#share(watcher);
    }
    if (returning) this.mayBeSent();
  }

  #isTaken(watcher: Watcher): boolean {
    const before = this.#watchers.get(watcher.id);
    return before !== undefined && before !== watcher && before.listeners !== null;
  }

  /** Assigns the ID to this watcher. Its previous owner has ended, or was lost with its member. */
  #own(watcher: Watcher): void {
    const before = this.#watchers.get(watcher.id);
    if (before === watcher) return;
    if (before !== undefined) this.#forget(before);
    this.#watchers.assignId(watcher);
  }

  #refused(bytes: Uint8Array, watcher: Watcher, first: boolean): void {
    if (this.#watchers.isRemoved(watcher)) return;
    if (!first && cancelReason(bytes) === BAD_TOKEN_REASON) {
      // The token has expired. The client reconnects with a new token and resumes its watchers.
      return this.ended(Status.UNAVAILABLE, EtcdError.TIMEOUT_CONNECTION_LOST);
    }
    if (first && watcher.auto) this.#watchers.returnId(watcher.id);
    this.#forget(watcher);
    this.#pass(first ? bytes : asCancelOf(bytes, watcher.id));
  }

  #canceled(bytes: Uint8Array, head: WatchResponseHead): void {
    const watcher = this.#watchers.get(head.watchId);
    // The client has already received the cancellation, or the watcher has moved to a shared watch.
    if (watcher === undefined || !this.#isFedHere(watcher)) return;
    if (watcher.cancelled) this.#forget(watcher);
    else if (head.compactRevision > 0 && head.compactRevision <= watcher.next) {
      // A lagging member started the watch earlier than the client needs. No required revision was
      // compacted.
      return this.#member.beginAnew();
    } else if (head.compactRevision === 0) this.#forget(watcher);
    else {
      watcher.dead = true;
      this.#shared?.forget(watcher);
      watcher.groupOpen = false;
      if (this.#group === watcher) this.#groupEnded();
    }
    this.#pass(bytes);
  }

  #events(bytes: Uint8Array, head: WatchResponseHead): void {
    const watcher = this.#watchers.get(head.watchId);
    if (watcher === undefined || watcher.dead || !this.#isFedHere(watcher)) return;
    const message = watcher.deliver(bytes, head);
    if (message !== null) this.#pass(message);
    if (watcher.groupOpen) this.#group = watcher;
    else if (this.#group === watcher) this.#groupEnded();
    this.#share(watcher);
  }

  #groupEnded(): void {
    this.#group = null;
    if (this.#member.isOpen) this.mayBeSent();
    this.#shared?.resume();
  }

  // ---- Shared watches

  /**
   * Reports whether responses with the watcher's ID belong to it, and not to an earlier watch with
   * that ID.
   */
  #isFedHere(watcher: Watcher): boolean {
    return watcher.acknowledged && watcher.listeners === null;
  }

  /** Moves a watcher to a shared watch if other watchers have the same range or `force` is set. */
  #share(watcher: Watcher, must = false): void {
    if (this.#shared === null || !watcher.isWhole || watcher.cancelled || watcher.dead) return;
    // Delivering a response may have restarted the stream in the meantime.
    if (watcher.returning || watcher.listeners !== null) return;
    if (!this.#shared.take(watcher, must)) return;
    this.#member.send(cancelRequest(watcher.id));
  }

  get isOpenForShared(): boolean {
    return !this.#isFull && this.#group === null && !this.#done;
  }

  sendShared(response: Uint8Array): void {
    this.#pass(response);
  }

  sendMany(framed: Uint8Array, count: number): void {
    if (!sendFramed(this.#up, framed, count)) this.#fill();
  }

  endShared(id: number, lastWord: Uint8Array): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return;
    this.#forget(watcher);
    this.#pass(asCancelOf(lastWord, watcher.id));
  }

  takeBack(): void {
    // ID 0 comes from the member's counter and is available only once per stream, so a new stream
    // is needed.
    this.#member.beginAnew();
  }

  sharedProgress(bytes: Uint8Array, head: WatchResponseHead): void {
    // The shared stream may use a member that lags behind what this client has seen.
    if (head.revision < this.#revision || this.#hasOwn) return;
    if (this.#progress.tell(head.revision)) this.#pass(bytes);
  }

  /** True if some watchers are not shared. */
  get #hasOwn(): boolean {
    return this.#watchers.size > (this.#shared?.size ?? 0);
  }

  // ---- Progress

  requestProgress(): boolean {
    if (this.#shared === null || this.#hasOwn) this.#member.send(progressRequest());
    else this.#shared.askProgress();
    return this.#shared !== null && this.#watchers.size > 0;
  }

  requestIdle(): void {
    if (this.#hasOwn) this.#member.send(progressRequest());
  }

  #progressCame(bytes: Uint8Array, head: WatchResponseHead): void {
    const watcher = this.#watchers.get(head.watchId);
    if (watcher !== undefined && !watcher.dead) {
      if (!this.#isFedHere(watcher)) return;
      // Drop a notification from a lagging member.
      if (head.revision + 1 < watcher.next) return;
      watcher.delivered(head.revision);
      this.#pass(bytes);
      return;
    }
    if (head.watchId !== -1 || this.#creates.isResuming) return;
    // One response must cover all watchers, so the unshared ones move to the shared stream.
    const areOthersShared = this.#progress.isOwed && (this.#shared?.size ?? 0) > 0;
    for (const w of this.#watchers.values()) {
      if (w.dead || !this.#isFedHere(w)) continue;
      w.delivered(head.revision);
      this.#share(w, areOthersShared);
    }
    if (areOthersShared) {
      if (!this.#hasOwn) this.#shared?.askProgress();
    } else if (this.#progress.tell(head.revision)) this.#pass(bytes);
  }

  // ---- Closing

  abort(code: StatusCode, message: string): void {
    this.ended(code, message);
  }

  ended(code: StatusCode, message: string): void {
    if (this.#done) return;
    this.#close();
    this.#up.end(code, message);
  }

  #close(): void {
    if (this.#done) return;
    this.#done = true;
    this.#member.close();
    this.#progress.close();
    this.#core.streams.delete(this);
    this.#shared?.close(this.#watchers.values());
    this.#watchers.clear();
    this.#creates.reset();
    this.#core.closed();
  }
}
