/**
 * Something made of files, and made anew once one of them was replaced: looked at whenever it is needed,
 * so that neither a watcher nor a restart is. Unchanged files cost one `stat` each.
 */
import { readFileSync, statSync } from 'node:fs';

export class FreshFiles<T> {
  readonly #paths: readonly string[];
  readonly #make: (contents: readonly Buffer[]) => T;
  #stamp: string | null = null;
  #made: { readonly value: T } | { readonly error: unknown } = { error: null };

  /** `make` is given what is in the files, in the order of `paths`, and throws if it cannot use it. */
  constructor(paths: readonly string[], make: (contents: readonly Buffer[]) => T) {
    this.#paths = paths;
    this.#make = make;
  }

  /** The same value as before while no file changed. Throws while they cannot be used. */
  get(): T {
    const stamp = this.#paths.map(stampOf).join(' ');
    if (stamp !== this.#stamp) {
      // First: a file that changes while it is read has another stamp the next time.
      this.#stamp = stamp;
      this.#made = this.#read();
    }
    if ('error' in this.#made) throw this.#made.error;
    return this.#made.value;
  }

  #read(): { readonly value: T } | { readonly error: unknown } {
    try {
      return { value: this.#make(this.#paths.map((path) => readFileSync(path))) };
    } catch (error) {
      return { error };
    }
  }
}

function stampOf(path: string): string {
  try {
    const { ino, size, mtimeNs, ctimeNs } = statSync(path, { bigint: true });
    return `${ino}:${size}:${mtimeNs}:${ctimeNs}`;
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code);
  }
}
