/**
 * A Watch stream that outlives its members: the client has one stream, the router serves it by one
 * stream at some member, and when that is lost creates each watcher again at another, with the same
 * id, behind the last revision the client has.
 *
 * - Ids are chosen here, by etcd's rule (a counter from 0 that skips ids in use), and sent
 *   explicitly, so they mean the same at every member. Only 0 cannot be sent explicitly: it is the
 *   first id that the member's own counter gives, and nothing else ever asks that counter.
 * - A second `created` is hidden; a second creation that fails becomes a cancellation.
 * - The pieces of a fragmented response must reach the client back to back: a half-delivered one is
 *   finished before any other watcher is created again.
 * - A progress answer speaks for all watchers, so it is asked only when all are created again, and
 *   one below a revision already told is dropped and asked again.
 *
 * Invariants: `#creating` holds the creates sent downstream whose `created` is missing, in order;
 * `#queue` those still to be sent, in order; a watcher that lives is in `#watchers`.
 */
import {
  Fifo,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  assert,
  sendFramed,
} from '@conclave/base';
import type { LongStream, RouterCore } from '../context.js';
import { MemberStream, type MemberStreamOwner } from './member-stream.js';
import { SharedSide, type SharedSideOwner } from './shared-side.js';
import { Texts } from '../texts.js';
import {
  type WatchResponseHead,
  asCancelOf,
  cancelReason,
  cancelRequest,
  cancelResponse,
  createRequest,
  progressRequest,
  readWatchCreate,
  readWatchRequest,
  readWatchResponse,
  readableRequest,
  refusedCreate,
  withRevision,
} from './watch-messages.js';
import { WatchProgress, type WatchProgressOwner } from './watch-progress.js';
import type { WatchShares } from './watch-shares.js';
import { Watcher } from './watcher.js';

const METHOD = '/etcdserverpb.Watch/Watch';

export class WatchCall
  implements ServerCallEvents, MemberStreamOwner, LongStream, SharedSideOwner, WatchProgressOwner
{
  readonly wantsLeader: boolean;
  readonly #core: RouterCore;
  readonly #up: ServerCall;
  readonly #watchers = new Map<number, Watcher>();
  #queue = new Fifo<Watcher>();
  #creating = new Fifo<Watcher>();
  #createBytes = 0;
  #nextId = 0;
  readonly #member: MemberStream;
  /** The client was asked to wait. */
  #paused = false;
  /** The watcher whose fragmented response the client has half of. */
  #group: Watcher | null = null;
  /** Watchers to be created again before progress may be asked for. */
  #resuming = 0;
  /** A ResponseHeader of this cluster, for answers of our own. */
  #header: Uint8Array = new Uint8Array(0);
  #revision = 0;
  #done = false;
  /** The client takes no more for now. */
  #isFull = false;
  /** Null: what comes here is shared already. */
  readonly #shared: SharedSide | null;
  readonly #progress: WatchProgress;

  /** `shares`: where watches come together; null: each has its own at a member. */
  constructor(
    core: RouterCore,
    up: ServerCall,
    metadata: Metadata,
    leaderWanted: boolean,
    shares: WatchShares | null,
  ) {
    this.#core = core;
    this.#shared = shares === null ? null : new SharedSide(this, shares.streamFor(metadata));
    this.#up = up;
    this.#member = new MemberStream(core, METHOD, metadata, this);
    this.wantsLeader = leaderWanted;
    this.#progress = new WatchProgress(core, this);
    core.streams.add(this);
  }

  // ---- the client's side

  message(message: Uint8Array): void {
    if (this.#done) return;
    const bytes = readableRequest(message);
    // At a member the end of the stream would look like trouble of that member.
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

  /** As in etcd, the end of requests does not end the stream. */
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
    const full =
      this.#watchers.size + this.#queue.length + this.#creating.length >= watchersPerStreamMax;
    if (full || this.#createBytes + create.length > watchBytesMax) {
      this.#up.send(refusedCreate(this.#header, Texts.TOO_MANY_REQUESTS));
      return;
    }
    const auto = head.watchId === 0;
    const id = auto ? this.#takeId() : head.watchId;
    const seen = this.#core.seen.certainRevision;
    const watcher = new Watcher(id, create, Math.max(0, head.startRevision), auto, seen);
    // A negative start is answered by the member; nothing can be resumed from it.
    if (head.startRevision < 0) watcher.next = head.startRevision;
    // An id in use: the member refuses it, and the watcher that has it goes on.
    if (!this.#watchers.has(id)) this.#watchers.set(id, watcher);
    this.#createBytes += create.length;
    this.#queue.push(watcher);
    if (this.#member.isOpen) this.mayBeSent();
    else this.#member.retry();
  }

  #takeId(): number {
    while (this.#watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #cancel(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) {
      // Perhaps one that takes over an id just freed; a member ignores an id it does not know.
      this.#member.send(cancelRequest(id));
      return;
    }
    watcher.cancelled = true;
    if (watcher.sent && watcher.listeners === null) {
      this.#member.send(cancelRequest(id));
      return;
    }
    // Not known to the present member: one still to be created is cancelled right behind that.
    if (!watcher.acknowledged) return;
    this.#answerCancel(watcher);
  }

  #answerCancel(watcher: Watcher): void {
    this.#forget(watcher);
    const revision = Math.max(this.#revision, this.#core.seen.certainRevision);
    this.#up.send(cancelResponse(this.#header, revision, watcher.id));
  }

  #forget(watcher: Watcher): void {
    if (this.#watchers.get(watcher.id) === watcher) this.#watchers.delete(watcher.id);
    this.#createBytes -= watcher.create.length;
    this.#shared?.forget(watcher);
    if (this.#group === watcher) this.#groupEnded();
  }

  // ---- the stream at a member

  /** Sends creates as long as the member takes them. */
  mayBeSent(): void {
    if (this.#group !== null && !this.#group.sent) {
      // Its queue entry is skipped later, for then it is sent.
      this.#sendCreate(this.#group);
    }
    while (this.#member.isOpen && !this.#member.isFull && this.#queue.length > 0) {
      if (this.#group !== null) break;
      const watcher = this.#queue.shift() as Watcher;
      if (watcher.sent) continue;
      if (this.#isGone(watcher)) this.#isBack(watcher);
      else this.#sendCreate(watcher);
    }
    this.#progress.mayBeSettled();
    const full = this.#member.isFull && this.#queue.length > 0;
    if (full !== this.#paused) {
      this.#paused = full;
      if (full) this.#up.pauseInput();
      else this.#up.resumeInput();
    }
  }

  /** A watcher that was acknowledged and is known no more. */
  #isGone(watcher: Watcher): boolean {
    return watcher.acknowledged && this.#watchers.get(watcher.id) !== watcher;
  }

  #sendCreate(watcher: Watcher): void {
    const request = createRequest(watcher.create, watcher.id, watcher.start);
    watcher.resumed();
    this.#creating.push(watcher);
    this.#member.send(request);
    if (watcher.cancelled) this.#member.send(cancelRequest(watcher.id));
  }

  /** Everything that lives must be created again. */
  moved(): void {
    this.#core.probe.count('conclave_router_watch_resumes_total', 1);
    const unanswered = new Fifo<Watcher>();
    for (const from of [this.#creating, this.#queue]) {
      for (let w = from.shift(); w !== undefined; w = from.shift()) {
        if (!w.acknowledged) unanswered.push(w);
      }
    }
    this.#resuming = 0;
    this.#progress.moved();
    for (const watcher of [...this.#watchers.values()]) {
      if (!watcher.acknowledged || watcher.listeners !== null) continue;
      watcher.sent = false;
      if (watcher.cancelled) this.#answerCancel(watcher);
      else if (!watcher.dead) this.#again(watcher);
    }
    for (let w = unanswered.shift(); w !== undefined; w = unanswered.shift()) this.#again(w);
  }

  #again(watcher: Watcher): void {
    watcher.sent = false;
    watcher.returning = true;
    this.#resuming++;
    this.#queue.push(watcher);
  }

  /** One watcher less to wait for before progress may be asked. */
  #isBack(watcher: Watcher): void {
    if (!watcher.returning) return;
    watcher.returning = false;
    this.#resuming--;
  }

  get isSettled(): boolean {
    return this.#member.isOpen && this.#resuming === 0 && this.#queue.length === 0;
  }

  // ---- the member's side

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
    const watcher = this.#creating.shift();
    if (watcher === undefined || (!head.canceled && head.watchId !== watcher.id)) {
      return this.ended(Status.INTERNAL, 'unexpected watch creation response');
    }
    this.#header = bytes.slice(head.headerLo, head.headerHi);
    const first = !watcher.acknowledged;
    const { returning } = watcher;
    this.#isBack(watcher);
    if (head.canceled) this.#refused(bytes, watcher, first);
    else if (this.#isTaken(watcher)) {
      // The member cannot know: the watcher that has the id is fed by a shared watch.
      this.#member.send(cancelRequest(watcher.id));
      this.#refused(refusedCreate(this.#header, Texts.DUPLICATE_ID), watcher, first);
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

  /** The id is this watcher's: one that had it before ended, or died with its member. */
  #own(watcher: Watcher): void {
    const before = this.#watchers.get(watcher.id);
    if (before === watcher) return;
    if (before !== undefined) this.#forget(before);
    this.#watchers.set(watcher.id, watcher);
  }

  #refused(bytes: Uint8Array, watcher: Watcher, first: boolean): void {
    if (this.#isGone(watcher)) return;
    if (!first && cancelReason(bytes) === Texts.BAD_TOKEN) {
      // It has ended since: a client that comes again brings a new one, and goes on where it was.
      return this.ended(Status.UNAVAILABLE, Texts.CONNECTION_LOST);
    }
    if (first && watcher.auto && this.#nextId === watcher.id + 1) this.#nextId = watcher.id;
    this.#forget(watcher);
    this.#pass(first ? bytes : asCancelOf(bytes, watcher.id));
  }

  #canceled(bytes: Uint8Array, head: WatchResponseHead): void {
    const watcher = this.#watchers.get(head.watchId);
    // Not known: its end was told to the client before, or it has another source by now.
    if (watcher === undefined || !this.#isFedHere(watcher)) return;
    if (watcher.cancelled) this.#forget(watcher);
    else if (head.compactRevision > 0 && head.compactRevision <= watcher.next) {
      // The member lagged when it created it, and counts from there. The client needs nothing so old.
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

  // ---- watches shared with other clients

  /** What comes for its id on this stream is for it: not of a watch that it has left, or had before. */
  #isFedHere(watcher: Watcher): boolean {
    return watcher.acknowledged && watcher.listeners === null;
  }

  /** One that has all there is needs no watch of its own, if others have the same, or it `must`. */
  #share(watcher: Watcher, must = false): void {
    if (this.#shared === null || !watcher.isWhole || watcher.cancelled || watcher.dead) return;
    // Whatever was done since it got something may have begun the stream anew.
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

  endShared(watcher: Watcher, lastWord: Uint8Array): void {
    this.#forget(watcher);
    this.#pass(asCancelOf(lastWord, watcher.id));
  }

  takeBack(): void {
    // Each id can be had once on a stream, for 0 is given by the member's own counter.
    this.#member.beginAnew();
  }

  sharedProgress(bytes: Uint8Array, head: WatchResponseHead): void {
    // Of another member than the one that said what the client knows.
    if (head.revision < this.#revision || this.#hasOwn) return;
    if (this.#progress.tell(head.revision)) this.#pass(bytes);
  }

  /** Has watchers that are not shared. */
  get #hasOwn(): boolean {
    return this.#watchers.size > (this.#shared?.size ?? 0);
  }

  // ---- progress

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
      // A member that lags says less than the client knows: not passed on.
      if (head.revision + 1 < watcher.next) return;
      watcher.delivered(head.revision);
      this.#pass(bytes);
      return;
    }
    if (head.watchId !== -1 || this.#resuming > 0) return;
    // One stream alone can speak for all watchers: those of their own go where the others are.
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

  // ---- the end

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
    this.#queue = new Fifo();
    this.#creating = new Fifo();
    this.#core.closed();
  }
}
