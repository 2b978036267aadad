/**
 * Tracks a client's progress requests: how many responses it is owed, and the highest revision that
 * it has received in one.
 *
 * A response covers all watchers of the stream. It is therefore requested only when all watchers
 * exist on a member, and is requested again until a usable response arrives.
 */
import type { RouterCore } from '../context.js';
import type { Timer } from '../timers.js';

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
  readonly #core: RouterCore;
  readonly #owner: WatchProgressOwner;
  #owed = 0;
  /** A request is waiting until every watcher has been created. */
  #isDeferred = false;
  #told = 0;
  readonly #again: Timer = { bucket: -1, fire: () => this.#ask(true) };
  readonly #idle: Timer = { bucket: -1, fire: () => this.#askIdle() };

  constructor(core: RouterCore, owner: WatchProgressOwner) {
    this.#core = core;
    this.#owner = owner;
    this.#waitIdle();
  }

  /** Handles a progress request from the client. */
  asked(): void {
    if (this.#owed < OWED_MAX) this.#owed++;
    this.#isDeferred = !this.#owner.isSettled;
    if (!this.#isDeferred) this.#ask(false);
  }

  get isOwed(): boolean {
    return this.#owed > 0;
  }

  /** The stream was lost, so outstanding requests must be sent to the next member. */
  moved(): void {
    this.#isDeferred = this.#owed > 0;
  }

  /** Called after watchers were created. */
  mayBeSettled(): void {
    if (this.#isDeferred && this.#owner.isSettled) this.#ask(true);
  }

  /**
   * Records a response. Returns false if the client must not receive it, because it is stale or was
   * not requested.
   */
  tell(revision: number): boolean {
    if (this.#owed === 0 || revision < this.#told) return false;
    this.#owed--;
    this.#told = revision;
    if (this.#owed === 0) this.#core.timers.clear(this.#again);
    return true;
  }

  close(): void {
    this.#core.timers.clear(this.#again);
    this.#core.timers.clear(this.#idle);
  }

  /**
   * If `isRepeated` is set, the request is repeated until a usable response arrives. After a
   * failover, the first one may be stale.
   */
  #ask(isRepeated: boolean): void {
    this.#isDeferred = false;
    if (this.#owed === 0) return;
    const mayFail = this.#owner.isSettled && this.#owner.requestProgress();
    if (!isRepeated && !mayFail) return;
    const at = this.#core.now() + this.#core.options.progressRetryMs;
    this.#core.timers.set(this.#again, at);
  }

  #askIdle(): void {
    if (this.#owner.isSettled) this.#owner.requestIdle();
    this.#waitIdle();
  }

  #waitIdle(): void {
    this.#core.timers.set(this.#idle, this.#core.now() + this.#core.options.idleProgressMs);
  }
}
