/**
 * A Watch stream that survives the loss of a member. The client has one stream, which the router
 * serves through a stream to some member. If that stream is lost, each watcher is created again on
 * another member, with the same ID, after the last revision that the client received.
 *
 * - The router assigns IDs by etcd's rule, a counter from 0 that skips IDs in use, and sends them
 *   explicitly. ID 0 cannot be sent explicitly. It is the first ID from the member's own counter,
 *   which nothing else uses.
 * - The `created` response of a resumed watcher is dropped. If the creation fails, the client
 *   receives a cancellation. If the member lacks memory, the other members are tried first.
 * - Fragments must be consecutive, so a partly delivered response is completed before any other
 *   watcher is resumed.
 * - `WatchProgress` handles progress requests and responses.
 *
 * Invariant: every live watcher is in `#watchers`.
 */
import {
  CLIENT_MEMORY_FULL,
  ChunkedMessage,
  type ByteString,
  type Metadata,
  RESUMABLE_WATCH,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  UNCOUNTED_WATCHES,
  type WatchMemory,
  assert,
  fromByteString,
  sendChunked,
  sendFramed,
  toByteString,
} from '@conclave/base';
import { EtcdError } from '@conclave/wire';
import type { LongStream, RouterContext } from '../context.js';
import { CreateQueue, Watcher, WatcherTable } from './watcher.js';
import { MemberStream, type MemberStreamOwner } from '../calls/member-stream.js';
import { RANGE_BYTES, SharedSubscriber, type SharedSubscriberOwner } from './shared-subscriber.js';
import type { WatchSharing } from './watch-sharing.js';
import {
  type WatchResponseSummary,
  toCancellation,
  cancelReason,
  cancelRequest,
  cancelResponse,
  readWatchCreate,
  readWatchRequest,
  readWatchResponse,
  readableRequest,
  rejectedCreate,
  withRevision,
} from './watch-messages.js';
import { WatchProgress, type WatchProgressOwner } from './watch-progress.js';

const METHOD = '/etcdserverpb.Watch/Watch';
/** etcd's cancel reasons. */
const STALE_TOKEN_REASONS = [
  `rpc error: code = Unauthenticated desc = ${EtcdError.BAD_TOKEN}`,
  `rpc error: code = InvalidArgument desc = ${EtcdError.OLD_AUTH_REVISION}`,
];
const DUPLICATE_ID_REASON = 'mvcc: duplicate watch ID provided on the WatchStream';

/** Streams whose metadata is one object also share what they send, which saves 200 bytes each. */
const RESUMABLE_METADATA = new WeakMap<Metadata, Metadata>();

export class WatchCall
  implements
    ServerCallEvents,
    MemberStreamOwner,
    LongStream,
    SharedSubscriberOwner,
    WatchProgressOwner
{
  readonly wantsLeader: boolean;
  readonly #context: RouterContext;
  readonly #client: ServerCall;
  readonly #memory: WatchMemory;
  readonly #watchers: WatcherTable;
  readonly #creates: CreateQueue;
  readonly #member: MemberStream;
  /** The client's input is paused. */
  #paused = false;
  /** The watcher whose fragmented response is partly delivered. */
  #partial: Watcher | null = null;
  /** The newest watcher whose create request has no response yet. */
  #lastUnconfirmed: Watcher | null = null;
  /** The number of create requests that were refused directly after each unconfirmed watcher. */
  #refusedAfter: Map<Watcher, number> | null = null;
  /** The members that have lacked the memory for this stream since all its watchers last existed. */
  #fullMembers = 0;
  /** The last ResponseHeader from a member, for responses that the router generates. */
  #header: ByteString = '';
  #revision = 0;
  #done = false;
  /** The client is out of flow-control credit. */
  #isFull = false;
  /** Null if this is itself the stream of shared watches. */
  readonly #shared: SharedSubscriber | null;
  readonly #progress: WatchProgress;

  /** If `sharing` is null, every watcher has its own watch on a member. */
  constructor(
    context: RouterContext,
    client: ServerCall,
    metadata: Metadata,
    requiresLeader: boolean,
    sharing: WatchSharing | null,
  ) {
    this.#context = context;
    this.#memory = client.headers.watchMemory ?? UNCOUNTED_WATCHES;
    this.#watchers = new WatcherTable(this.#memory);
    this.#shared = sharing && new SharedSubscriber(this, sharing.acquire(metadata), this.#memory);
    this.#client = client;
    const { address } = client.headers.peer;
    const sent = RESUMABLE_METADATA.get(metadata) ?? new Map(metadata).set(RESUMABLE_WATCH, 'true');
    RESUMABLE_METADATA.set(metadata, sent);
    this.#member = new MemberStream(
      context,
      { method: METHOD, metadata: sent, address, target: 'any' },
      this,
    );
    this.#creates = new CreateQueue(this.#member);
    this.wantsLeader = requiresLeader;
    this.#progress = new WatchProgress(context, this, {
      watchers: this.#watchers,
      creates: this.#creates,
      member: this.#member,
      shared: this.#shared,
    });
    context.streams.add(this);
  }

  // ---- Requests from the client

  message(message: Uint8Array): void {
    if (this.#done) return;
    const bytes = readableRequest(message);
    // Do not forward a malformed request, because the member's error would look like a member
    // failure.
    if (typeof bytes === 'string') return this.ended(Status.INTERNAL, bytes);
    const summary = readWatchRequest(bytes);
    assert(summary.type !== 'bad', 'validated watch request cannot be scanned');
    if (summary.type === 'create') this.#create(bytes.subarray(summary.lo, summary.hi));
    else if (summary.type === 'cancel') this.#cancel(summary.watchId);
    else if (summary.type === 'progress') this.#progress.requested();
  }

  /** As in etcd, the stream continues after the client's last request. */
  halfClosed(): void {}

  cancelled(): void {
    this.#close();
  }

  /** A new stream would only add to what a client has not read. */
  get needsStream(): boolean {
    return !this.#isFull;
  }

  drained(): void {
    this.#isFull = false;
    this.#member.call?.resumeInput();
    this.#member.retry();
    this.#shared?.resume();
  }

  #create(create: Uint8Array): void {
    const summary = readWatchCreate(create, 0, create.length);
    assert(summary !== null, 'validated create request cannot be scanned');
    const { watchersPerStreamMax, watchBytesMax } = this.#context.options;
    const full = this.#watchers.size + this.#creates.length >= watchersPerStreamMax;
    if (full || this.#watchers.createBytes + create.length > watchBytesMax) {
      this.#client.send(rejectedCreate(fromByteString(this.#header), EtcdError.TOO_MANY_REQUESTS));
      return;
    }
    if (!this.#memory.admits()) return this.#refuse();
    const auto = summary.watchId === 0;
    const id = auto ? this.#watchers.takeId() : summary.watchId;
    const floor = this.#context.floor.confirmedRevision;
    const watcher = new Watcher(
      id,
      toByteString(create),
      Math.max(0, summary.startRevision),
      auto,
      floor,
    );
    // The member rejects a negative start revision, so it is forwarded unchanged.
    if (summary.startRevision < 0) watcher.next = summary.startRevision;
    // The stream of shared watches passes every notification on, so that it advances the subscribers.
    watcher.wantsProgress = summary.progressNotify || this.#shared === null;
    this.#watchers.add(watcher);
    this.#creates.push(watcher);
    this.#lastUnconfirmed = watcher;
    // The range is registered only on confirmation, when further requests have already been admitted.
    this.#memory.add(RANGE_BYTES + create.length);
    if (this.#member.isOpen) this.writable();
    else this.#member.retry();
  }

  /** A rejection has no watch ID, so it must follow the responses to all earlier create requests. */
  #refuse(): void {
    const last = this.#lastUnconfirmed;
    if (last === null)
      return this.forward(rejectedCreate(fromByteString(this.#header), CLIENT_MEMORY_FULL));
    this.#refusedAfter ??= new Map();
    this.#refusedAfter.set(last, (this.#refusedAfter.get(last) ?? 0) + 1);
  }

  /** Called when the client has received the response to the watcher's create request. */
  #confirmed(watcher: Watcher): void {
    this.#memory.add(-RANGE_BYTES - watcher.create.length);
    if (this.#lastUnconfirmed === watcher) this.#lastUnconfirmed = null;
    const count = this.#refusedAfter?.get(watcher) ?? 0;
    this.#refusedAfter?.delete(watcher);
    for (let i = 0; i < count; i++)
      this.forward(rejectedCreate(fromByteString(this.#header), CLIENT_MEMORY_FULL));
  }

  #cancel(id: number): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) {
      // A pending create may be about to reuse the ID. A member ignores an unknown ID.
      this.#member.send(cancelRequest(id));
      return;
    }
    watcher.cancelled = true;
    if (watcher.sent && watcher.subscription === null) {
      this.#member.send(cancelRequest(id));
      return;
    }
    // The current member does not have the watcher. If it is unconfirmed, the cancel follows its
    // create request.
    if (!watcher.acknowledged) return;
    this.#confirmCancel(watcher);
  }

  #confirmCancel(watcher: Watcher): void {
    this.#forget(watcher);
    const revision = Math.max(this.#revision, this.#context.floor.confirmedRevision);
    this.#client.send(cancelResponse(fromByteString(this.#header), revision, watcher.id));
  }

  #forget(watcher: Watcher): void {
    this.#watchers.remove(watcher);
    this.#shared?.forget(watcher);
    if (this.#partial === watcher) this.#partialCompleted();
  }

  // ---- Creating watchers on the member

  opened(): void {
    this.writable();
  }

  /** Sends create requests while the member has flow-control credit. */
  writable(): void {
    if (this.#partial !== null && !this.#partial.sent) {
      // Its entry in the queue is skipped later, because `sent` is then set.
      this.#creates.send(this.#partial);
    }
    while (this.#member.isOpen && !this.#member.isFull && this.#creates.hasUnsent) {
      if (this.#partial !== null) break;
      const watcher = this.#creates.shiftUnsent() as Watcher;
      if (watcher.sent) continue;
      if (this.#watchers.isRemoved(watcher)) this.#creates.finishResume(watcher);
      else this.#creates.send(watcher);
    }
    this.#progress.checkSettled();
    const full = this.#member.isFull && this.#creates.hasUnsent;
    if (full !== this.#paused) {
      this.#paused = full;
      if (full) this.#client.pauseInput();
      else this.#client.resumeInput();
    }
  }

  /** Queues every live watcher to be created on the next member. */
  streamLost(): void {
    this.#context.probe.count('conclave_router_watch_resumes_total', 1);
    const unconfirmed = this.#creates.reset();
    this.#progress.streamLost();
    for (const watcher of [...this.#watchers.values()]) {
      if (!watcher.acknowledged || watcher.subscription !== null) continue;
      watcher.sent = false;
      if (watcher.cancelled) this.#confirmCancel(watcher);
      else if (!watcher.isCompacted) this.#creates.pushResumed(watcher);
    }
    for (const watcher of unconfirmed) this.#creates.pushResumed(watcher);
  }

  // ---- Responses from the member

  responded(bytes: Uint8Array): void {
    const summary = readWatchResponse(bytes);
    if (summary === null) return this.ended(Status.INTERNAL, 'malformed watch response');
    if (summary.revision > this.#revision) this.#revision = summary.revision;
    this.#member.recordRevision(summary.revision);
    if (summary.created) this.#created(bytes, summary);
    else if (summary.canceled) this.#canceled(bytes, summary);
    else if (summary.events > 0) this.#events(bytes, summary);
    else this.#progress.memberResponded(bytes, summary);
  }

  forward(message: Uint8Array | ChunkedMessage): void {
    const client = this.#client;
    const isWritable =
      message instanceof ChunkedMessage ? sendChunked(client, message) : client.send(message);
    if (!isWritable) this.#pauseMember();
  }

  #pauseMember(): void {
    this.#isFull = true;
    this.#member.call?.pauseInput();
  }

  #created(bytes: Uint8Array, summary: WatchResponseSummary): void {
    const watcher = this.#creates.shiftSent();
    if (watcher === undefined || (!summary.canceled && summary.watchId !== watcher.id)) {
      return this.ended(Status.INTERNAL, 'unexpected watch creation response');
    }
    this.#header = toByteString(bytes, summary.headerLo, summary.headerHi);
    const first = !watcher.acknowledged;
    if (!first && summary.canceled && this.#leaveFullMember(cancelReason(bytes))) return;
    const { isResuming: wasResuming } = watcher;
    this.#creates.finishResume(watcher);
    if (summary.canceled) this.#rejected(bytes, watcher, first);
    else if (this.#isTaken(watcher)) {
      // The member cannot detect the duplicate, because the watcher with that ID uses a shared
      // watch.
      this.#member.send(cancelRequest(watcher.id));
      this.#rejected(
        rejectedCreate(fromByteString(this.#header), DUPLICATE_ID_REASON),
        watcher,
        first,
      );
    } else {
      const mayBeSkipped = watcher.mayStartInGap(summary.revision);
      const now = watcher.created(summary.revision);
      this.#assignId(watcher);
      if (first) this.forward(now === summary.revision ? bytes : withRevision(bytes, summary, now));
      if (!mayBeSkipped) this.share(watcher);
    }
    if (first) this.#confirmed(watcher);
    if (!this.#creates.isResuming) this.#fullMembers = 0;
    if (wasResuming) this.writable();
  }

  /** Returns true if `reason` is a lack of memory, and the stream has moved to another member. */
  #leaveFullMember(reason: string): boolean {
    if (reason !== CLIENT_MEMORY_FULL) return false;
    if (++this.#fullMembers >= this.#context.members.linkCount) return false;
    this.#member.reopen();
    return true;
  }

  #isTaken(watcher: Watcher): boolean {
    const before = this.#watchers.get(watcher.id);
    return before !== undefined && before !== watcher && before.subscription !== null;
  }

  /** Assigns the ID to this watcher. Its previous owner has ended, or was lost with its member. */
  #assignId(watcher: Watcher): void {
    const before = this.#watchers.get(watcher.id);
    if (before === watcher) return;
    if (before !== undefined) this.#forget(before);
    this.#watchers.assignId(watcher);
  }

  #rejected(bytes: Uint8Array, watcher: Watcher, first: boolean): void {
    if (this.#watchers.isRemoved(watcher)) return;
    if (!first && STALE_TOKEN_REASONS.includes(cancelReason(bytes))) {
      // The client reconnects with a new token and resumes its watchers.
      return this.ended(Status.UNAVAILABLE, EtcdError.TIMEOUT_CONNECTION_LOST);
    }
    if (first && watcher.hasAutoId) this.#watchers.returnId(watcher.id);
    this.#forget(watcher);
    this.forward(first ? bytes : toCancellation(bytes, watcher.id));
  }

  #canceled(bytes: Uint8Array, summary: WatchResponseSummary): void {
    const watcher = this.#watchers.get(summary.watchId);
    // The client has already received the cancellation, or the watcher has moved to a shared watch.
    if (watcher === undefined || !watcher.hasOwnWatch) return;
    if (watcher.cancelled) this.#forget(watcher);
    else if (summary.compactRevision > 0 && summary.compactRevision <= watcher.next) {
      // A lagging member started the watch earlier than the client needs. No required revision was
      // compacted.
      return this.#member.reopen();
    } else if (summary.compactRevision === 0) this.#forget(watcher);
    else {
      watcher.isCompacted = true;
      this.#shared?.forget(watcher);
      watcher.isPartial = false;
      if (this.#partial === watcher) this.#partialCompleted();
    }
    this.forward(bytes);
  }

  #events(bytes: Uint8Array, summary: WatchResponseSummary): void {
    const watcher = this.#watchers.get(summary.watchId);
    if (watcher === undefined || watcher.isCompacted || !watcher.hasOwnWatch) return;
    const message = watcher.deliver(bytes, summary);
    if (message !== null) this.forward(message);
    if (watcher.isPartial) this.#partial = watcher;
    else if (this.#partial === watcher) this.#partialCompleted();
    this.share(watcher);
  }

  #partialCompleted(): void {
    this.#partial = null;
    if (this.#member.isOpen) this.writable();
    this.#shared?.resume();
  }

  // ---- Shared watches

  /** Moves a watcher to a shared watch if other watchers have the same range or `force` is set. */
  share(watcher: Watcher, force = false): void {
    if (
      this.#shared === null ||
      !watcher.isBetweenResponses ||
      watcher.cancelled ||
      watcher.isCompacted
    )
      return;
    // Delivering a response may have restarted the stream in the meantime.
    if (watcher.isResuming || watcher.subscription !== null) return;
    if (!this.#shared.take(watcher, force)) return;
    this.#member.send(cancelRequest(watcher.id));
  }

  get acceptsShared(): boolean {
    return !this.#isFull && this.#partial === null && !this.#done;
  }

  sendMany(framed: Uint8Array, count: number): void {
    if (!sendFramed(this.#client, framed, count)) this.#pauseMember();
  }

  endShared(id: number, response: Uint8Array): void {
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return;
    this.#forget(watcher);
    this.forward(toCancellation(response, watcher.id));
  }

  restoreOwnWatches(): void {
    // ID 0 comes from the member's counter and is available only once per stream, so a new stream
    // is needed.
    this.#member.reopen();
  }

  sharedProgress(bytes: Uint8Array, summary: WatchResponseSummary): void {
    this.#progress.sharedResponded(bytes, summary, this.#revision);
  }

  // ---- Closing

  ended(code: StatusCode, message: string): void {
    if (this.#done || this.#leaveFullMember(message)) return;
    this.#close();
    this.#client.end(code, message);
  }

  #close(): void {
    if (this.#done) return;
    this.#done = true;
    this.#member.close();
    this.#progress.close();
    this.#context.streams.delete(this);
    this.#shared?.close(this.#watchers.values());
    this.#watchers.clear();
    this.#creates.reset();
    this.#context.closed();
  }
}
