/** The caches of a server, which fill the memory that nothing else needs. */

export interface Cache {
  /** Its present size. */
  readonly bytes: number;
  /** Its size while memory is plentiful. */
  readonly plannedBytes: number;
  /** Evicts entries until it fits, and stays within the size. It must be cheap if the size is unchanged. */
  resize(bytesMax: number): void;
}

export class Caches {
  readonly #caches = new Set<Cache>();

  add(cache: Cache): void {
    this.#caches.add(cache);
  }

  get bytes(): number {
    let bytes = 0;
    for (const cache of this.#caches) bytes += cache.bytes;
    return bytes;
  }

  /** Gives each cache the same part of its planned size. */
  fitInto(bytesMax: number): void {
    let plannedBytes = 0;
    for (const cache of this.#caches) plannedBytes += cache.plannedBytes;
    const part = bytesMax >= plannedBytes ? 1 : Math.max(0, bytesMax) / plannedBytes || 0;
    for (const cache of this.#caches) cache.resize(Math.floor(part * cache.plannedBytes));
  }
}
