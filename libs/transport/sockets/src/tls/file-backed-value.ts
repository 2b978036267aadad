/**
 * A value derived from files, which is rebuilt when one of them changes. Each access checks the
 * files with one `stat` each, so no watcher or restart is needed.
 */
import { readFileSync, statSync } from 'node:fs';

export class FileBackedValue<T> {
  readonly #paths: readonly string[];
  readonly #build: (contents: readonly Buffer[]) => T;
  #stamp: string | null = null;
  #result: { readonly value: T } | { readonly error: unknown } = { error: null };

  /** `build` receives the contents in the order of `paths`, and throws if they are invalid. */
  constructor(paths: readonly string[], build: (contents: readonly Buffer[]) => T) {
    this.#paths = paths;
    this.#build = build;
  }

  /** Returns the same value until a file changes. Throws while the files are unusable. */
  get(): T {
    const stamp = this.#paths.map(fileStamp).join(' ');
    if (stamp !== this.#stamp) {
      // Record the stamp first, so that a file that changes during the read is read again.
      this.#stamp = stamp;
      this.#result = this.#read();
    }
    if ('error' in this.#result) throw this.#result.error;
    return this.#result.value;
  }

  #read(): { readonly value: T } | { readonly error: unknown } {
    try {
      return { value: this.#build(this.#paths.map((path) => readFileSync(path))) };
    } catch (error) {
      return { error };
    }
  }
}

function fileStamp(path: string): string {
  try {
    const { ino, size, mtimeNs, ctimeNs } = statSync(path, { bigint: true });
    return `${ino}:${size}:${mtimeNs}:${ctimeNs}`;
  } catch (error) {
    return String((error as NodeJS.ErrnoException).code);
  }
}
