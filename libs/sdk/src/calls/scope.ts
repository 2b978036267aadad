/** Tracks the leases and watches of a namespace, so that disposing it ends them and no others. */
import { ClientError } from '../client-error.js';

export class Scope {
  /** This scope and its ancestors. A parent does not refer to its children, which are rarely disposed. */
  readonly #chain: readonly Scope[];
  readonly #closers = new Set<() => void>();
  #isClosed = false;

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
}

export function disposedError(): ClientError {
  return new ClientError('closed', 'the namespace has been disposed');
}
