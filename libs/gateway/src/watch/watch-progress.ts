/**
 * Handles progress for one client stream: sends the client's requests to the source of its events,
 * and forwards only the responses that are valid for its watchers.
 *
 * A response covers all watchers of the stream. It is therefore requested only when all watchers
 * exist on a member, and is requested again until a usable response arrives.
 */
import { type Timer } from '@conclave/base';
import type { RouterContext } from '../context.js';
import type { CreateQueue, Watcher, WatcherTable } from './watcher.js';
import type { MemberStream } from '../calls/member-stream.js';
import type { SharedSubscriber } from './shared-subscriber.js';
import { type WatchResponseSummary, progressRequest } from './watch-messages.js';

/** The limit on outstanding progress requests. Further requests get no response of their own. */
const OWED_MAX = 1024;

export interface WatchProgressOwner {
  /** Sends a response to the client. */
  forward(bytes: Uint8Array): void;
  /** Moves a watcher to a shared watch if other watchers have the same range or `force` is set. */
  share(watcher: Watcher, force: boolean): void;
}

/** The watchers of a client stream, and the sources of their events. */
interface WatchSources {
  readonly watchers: WatcherTable;
  readonly creates: CreateQueue;
  readonly member: MemberStream;
  readonly shared: SharedSubscriber | null;
}

export class WatchProgress {
  readonly #context: RouterContext;
  readonly #owner: WatchProgressOwner;
  readonly #sources: WatchSources;
  #owed = 0;
  /** A request is waiting until every watcher has been created. */
  #isDeferred = false;
  #reportedRevision = 0;
  readonly #retry: Timer = { timerBucket: -1, timerFired: () => this.#request(true) };
  readonly #idle: Timer = { timerBucket: -1, timerFired: () => this.#requestIdle() };

  constructor(context: RouterContext, owner: WatchProgressOwner, sources: WatchSources) {
    this.#context = context;
    this.#owner = owner;
    this.#sources = sources;
    this.#scheduleIdle();
  }

  /** Handles a progress request from the client. */
  requested(): void {
    if (this.#owed < OWED_MAX) this.#owed++;
    this.#isDeferred = !this.#isSettled;
    if (!this.#isDeferred) this.#request(false);
  }

  /** The stream was lost, so outstanding requests must be sent to the next member. */
  streamLost(): void {
    this.#isDeferred = this.#owed > 0;
  }

  /** Called after watchers were created. */
  checkSettled(): void {
    if (this.#isDeferred && this.#isSettled) this.#request(true);
  }

  /** Handles a response without events from the stream's own member. */
  memberResponded(bytes: Uint8Array, summary: WatchResponseSummary): void {
    const { watchers, creates, shared } = this.#sources;
    const watcher = watchers.get(summary.watchId);
    if (watcher !== undefined && !watcher.isCompacted) {
      if (!watcher.hasOwnWatch) return;
      // Drop a notification from a lagging member.
      if (summary.revision + 1 < watcher.next) return;
      watcher.delivered(summary.revision);
      if (watcher.wantsProgress) this.#owner.forward(bytes);
      return;
    }
    if (summary.watchId !== -1 || creates.isResuming) return;
    // One response must cover all watchers, so the unshared ones move to the shared stream.
    const areOthersShared = this.#owed > 0 && (shared?.size ?? 0) > 0;
    for (const w of watchers.values()) {
      if (w.isCompacted || !w.hasOwnWatch) continue;
      w.delivered(summary.revision);
      this.#owner.share(w, areOthersShared);
    }
    if (!areOthersShared) this.#respond(bytes, summary.revision);
    else if (!this.#hasUnshared) shared?.requestProgress();
  }

  /** Handles a response from the shared stream, whose member may lag behind `seenRevision`. */
  sharedResponded(
    bytes: Uint8Array,
    { revision }: WatchResponseSummary,
    seenRevision: number,
  ): void {
    if (revision >= seenRevision && !this.#hasUnshared) this.#respond(bytes, revision);
  }

  close(): void {
    this.#context.timers.clear(this.#retry);
    this.#context.timers.clear(this.#idle);
  }

  /** True if the create request of every watcher has been sent to the current member. */
  get #isSettled(): boolean {
    const { member, creates } = this.#sources;
    return member.isOpen && !creates.isResuming && !creates.hasUnsent;
  }

  get #hasUnshared(): boolean {
    const { watchers, shared } = this.#sources;
    return watchers.size > (shared?.size ?? 0);
  }

  /** Forwards a response that covers all watchers, unless it is stale or was not requested. */
  #respond(bytes: Uint8Array, revision: number): void {
    if (this.#owed === 0 || revision < this.#reportedRevision) return;
    this.#owed--;
    this.#reportedRevision = revision;
    if (this.#owed === 0) this.#context.timers.clear(this.#retry);
    this.#owner.forward(bytes);
  }

  /**
   * If `isRepeated` is set, the request is repeated until a usable response arrives. After a
   * failover, the first one may be stale.
   */
  #request(isRepeated: boolean): void {
    this.#isDeferred = false;
    if (this.#owed === 0) return;
    const mayFail = this.#isSettled && this.#sendRequest();
    if (!isRepeated && !mayFail) return;
    const at = this.#context.now() + this.#context.options.progressRetryMs;
    this.#context.timers.set(this.#retry, at);
  }

  /** Returns true if a response may not arrive. */
  #sendRequest(): boolean {
    const { watchers, member, shared } = this.#sources;
    if (shared === null || this.#hasUnshared) member.send(progressRequest());
    else shared.requestProgress();
    return shared !== null && watchers.size > 0;
  }

  /** Requests progress without a client request, so that an idle watcher resumes at a recent revision. */
  #requestIdle(): void {
    if (this.#isSettled && this.#hasUnshared) this.#sources.member.send(progressRequest());
    this.#scheduleIdle();
  }

  #scheduleIdle(): void {
    this.#context.timers.set(
      this.#idle,
      this.#context.now() + this.#context.options.idleProgressMs,
    );
  }
}
