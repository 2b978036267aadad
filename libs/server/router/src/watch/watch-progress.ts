/**
 * What a client wants to know of its watchers' progress: how many answers it is owed, and the highest
 * revision it was told, below which no answer goes.
 *
 * An answer speaks for all watchers of the stream, so it is asked for only once all are with a member, and
 * asked for again as long as nobody could give it.
 */
import type { RouterCore } from '../context.js';
import type { Timer } from '../timers.js';

/** Requests counted as owed; one answer each, and more could not be told apart. */
const OWED_MAX = 1024;

export interface WatchProgressOwner {
  /** Every watcher of the client is known to the present member, or on its way there. */
  readonly isSettled: boolean;
  /** Has whoever feeds the watchers say how far they are. True: an answer may fail to come. */
  requestProgress(): boolean;
  /** The same without a client that asks, so that an idle watcher need not resume far back. */
  requestIdle(): void;
}

export class WatchProgress {
  readonly #core: RouterCore;
  readonly #owner: WatchProgressOwner;
  #owed = 0;
  /** A request waits until every watcher is created. */
  #isDeferred = false;
  #told = 0;
  readonly #again: Timer = { bucket: -1, fire: () => this.#ask(true) };
  readonly #idle: Timer = { bucket: -1, fire: () => this.#askIdle() };

  constructor(core: RouterCore, owner: WatchProgressOwner) {
    this.#core = core;
    this.#owner = owner;
    this.#waitIdle();
  }

  /** The client asks. */
  asked(): void {
    if (this.#owed < OWED_MAX) this.#owed++;
    this.#isDeferred = !this.#owner.isSettled;
    if (!this.#isDeferred) this.#ask(false);
  }

  get isOwed(): boolean {
    return this.#owed > 0;
  }

  /** All watchers are to be created again: what was asked of the member before is asked of the next. */
  moved(): void {
    this.#isDeferred = this.#owed > 0;
  }

  /** Watchers were created. */
  mayBeSettled(): void {
    if (this.#isDeferred && this.#owner.isSettled) this.#ask(true);
  }

  /** Counts an answer; false: it is not for the client, who knows more or asked for none. */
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

  /** `isRepeated`: after a resume the answer may be too low, and is asked for until it is not. */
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
