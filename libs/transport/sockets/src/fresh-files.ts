/**
 * A value derived from files, which is rebuilt when one of them changes. Each access checks the
 * files with one `stat` each, so no watcher or restart is needed.
 */
import { readFileSync, statSync } from 'node:fs';

export class FreshFiles<T> {
  readonly #paths: readonly string[];
  readonly #make: (contents: readonly Buffer[]) => T;
  #stamp: string | null = null;
  #made: { readonly value: T } | { readonly error: unknown } = { error: null };

  /** `build` receives the contents in the order of `paths`, and throws if they are invalid. */
  constructor(paths: readonly string[], make: (contents: readonly Buffer[]) => T) {
    this.#paths = paths;
    this.#make = make;
  }

  /** Returns the same value until a file changes. Throws while the files are unusable. */
  get(): T {
    const stamp = this.#paths.map(stampOf).join(' ');
    if (stamp !== this.#stamp) {
      // Record the stamp first, so that a file that changes during the read is read again.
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
