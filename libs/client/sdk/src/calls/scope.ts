/** Tracks the leases and watches of a namespace, so that disposing it ends them and no others. */
import { ClientError } from '../client-error.js';
import { startInterval } from './interval.js';

/** Gives a program time to close the root client after a namespace. */
const CHECK_DELAY_MS = 1_000;

export class Scope {
  /** This scope and its ancestors. A parent does not refer to its children, which are rarely disposed. */
  readonly #chain: readonly Scope[];
  readonly #closers = new Set<() => void>();
  #isClosed = false;
  #isCheckPending = false;

  constructor(parent?: Scope) {
    this.#chain = parent === undefined ? [this] : [this, ...parent.#chain];
  }

  get isClosed(): boolean {
    return this.#chain.some((scope) => scope.#isClosed);
  }

  throwIfClosed(): void {
    if (this.isClosed) throw disposedError();
  }

  /** Calls `close` when this scope or an ancestor closes, or at once if one already has. */
  add(close: () => void): void {
    if (this.isClosed) return close();
    for (const scope of this.#chain) scope.#closers.add(close);
  }

  delete(close: () => void): void {
    for (const scope of this.#chain) scope.#closers.delete(close);
  }

  close(): void {
    this.#isClosed = true;
    for (const close of this.#closers) close();
  }

  /** Calls `check` with the number of leases and watches that remain in all scopes, unless a check is pending. */
  checkRootLater(check: (openCount: number) => void): void {
    const root = this.#chain.at(-1) as Scope;
    if (root.#isCheckPending) return;
    root.#isCheckPending = true;
    const stop = startInterval(CHECK_DELAY_MS, () => {
      stop();
      root.#isCheckPending = false;
      check(root.#closers.size);
    });
  }
}

export function disposedError(): ClientError {
  return new ClientError('closed', 'the namespace has been disposed');
}
