/** Notifies listeners of changes to a token. Callers bound the number of listeners. */
export class ChangeHub {
  readonly #waiting = new Map<string, Set<() => void>>();

  watch(token: string, changed: () => void): () => void {
    const waiting = this.#waiting.get(token) ?? new Set();
    this.#waiting.set(token, waiting);
    waiting.add(changed);
    return () => {
      waiting.delete(changed);
      if (waiting.size === 0 && this.#waiting.get(token) === waiting) this.#waiting.delete(token);
    };
  }

  /** Iterates over a copy, because a listener may subscribe or unsubscribe. */
  notify(token: string): void {
    for (const changed of [...(this.#waiting.get(token) ?? [])]) changed();
  }

  /** Call this if changes may have been missed. */
  notifyAll(): void {
    for (const token of [...this.#waiting.keys()]) this.notify(token);
  }
}
