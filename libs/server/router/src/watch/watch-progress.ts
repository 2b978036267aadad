/**
 * Tracks a client's progress requests: how many responses it is owed, and the highest revision that
 * it has received in one.
 *
 * A response covers all watchers of the stream. It is therefore requested only when all watchers
 * exist on a member, and is requested again until a usable response arrives.
 */
import type { RouterContext } from '../context.js';
import type { Timer } from '../timer-wheel.js';

/** The limit on outstanding progress requests. Further requests get no response of their own. */
const OWED_MAX = 1024;

export interface WatchProgressOwner {
  /** True if the create request of every watcher has been sent to the current member. */
  readonly isSettled: boolean;
  /**
   * Requests progress from the source of the watchers' events. Returns true if a response may not
   * arrive.
   */
  requestProgress(): boolean;
  /**
   * Requests progress without a client request, so that an idle watcher resumes at a recent
   * revision.
   */
  requestIdle(): void;
}

export class WatchProgress {
  readonly #context: RouterContext;
  readonly #owner: WatchProgressOwner;
  #owed = 0;
  /** A request is waiting until every watcher has been created. */
  #isDeferred = false;
  #reportedRevision = 0;
  readonly #retry: Timer = { bucket: -1, fire: () => this.#request(true) };
  readonly #idle: Timer = { bucket: -1, fire: () => this.#requestIdle() };

  constructor(context: RouterContext, owner: WatchProgressOwner) {
    this.#context = context;
    this.#owner = owner;
    this.#scheduleIdle();
  }

  /** Handles a progress request from the client. */
  requested(): void {
    if (this.#owed < OWED_MAX) this.#owed++;
    this.#isDeferred = !this.#owner.isSettled;
    if (!this.#isDeferred) this.#request(false);
  }

  get isOwed(): boolean {
    return this.#owed > 0;
  }

  /** The stream was lost, so outstanding requests must be sent to the next member. */
  streamLost(): void {
    this.#isDeferred = this.#owed > 0;
  }

  /** Called after watchers were created. */
  checkSettled(): void {
    if (this.#isDeferred && this.#owner.isSettled) this.#request(true);
  }

  /**
   * Records a response. Returns false if the client must not receive it, because it is stale or was
   * not requested.
   */
  accept(revision: number): boolean {
    if (this.#owed === 0 || revision < this.#reportedRevision) return false;
    this.#owed--;
    this.#reportedRevision = revision;
    if (this.#owed === 0) this.#context.timers.clear(this.#retry);
    return true;
  }

  close(): void {
    this.#context.timers.clear(this.#retry);
    this.#context.timers.clear(this.#idle);
  }

  /**
   * If `isRepeated` is set, the request is repeated until a usable response arrives. After a
   * failover, the first one may be stale.
   */
  #request(isRepeated: boolean): void {
    this.#isDeferred = false;
    if (this.#owed === 0) return;
    const mayFail = this.#owner.isSettled && this.#owner.requestProgress();
    if (!isRepeated && !mayFail) return;
    const at = this.#context.now() + this.#context.options.progressRetryMs;
    this.#context.timers.set(this.#retry, at);
  }

  #requestIdle(): void {
    if (this.#owner.isSettled) this.#owner.requestIdle();
    this.#scheduleIdle();
  }

  #scheduleIdle(): void {
    this.#context.timers.set(
      this.#idle,
      this.#context.now() + this.#context.options.idleProgressMs,
    );
  }
}
