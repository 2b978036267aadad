/** The caches of a server, which fill the memory that nothing else needs. */

export interface Cache {
  /** Its present size. */
  readonly bytes: number;
  /** Its size while memory is plentiful. */
  readonly plannedBytes: number;
  /**
   * Evicts entries until it fits, and stays within the size. A cache may retain its newest entry. This is
   * called several times per second, so it must be cheap if nothing is evicted.
   */
  resize(bytesMax: number): void;
}

/** What an empty cache claims when memory is short. */
const CLAIM_BYTES_MIN = 2 ** 20;

export class Caches {
  readonly #caches: Cache[] = [];

  add(cache: Cache): void {
    this.#caches.push(cache);
  }

  get bytes(): number {
    return sum(this.#caches.map(({ bytes }) => bytes));
  }

  /**
   * If the planned sizes do not fit, each cache claims twice its present size, and receives the same part
   * of its claim. An unused cache therefore takes little from the others.
   */
  fitInto(bytesMax: number): void {
    const caches = this.#caches;
    const fits = sum(caches.map(({ plannedBytes }) => plannedBytes)) <= bytesMax;
    if (fits) return caches.forEach((cache) => cache.resize(cache.plannedBytes));
    const claims = caches.map((one) => Math.min(one.plannedBytes, CLAIM_BYTES_MIN + 2 * one.bytes));
    const part = Math.max(0, bytesMax) / sum(claims) || 0;
    for (const [i, cache] of caches.entries()) {
      cache.resize(Math.min(cache.plannedBytes, Math.floor(part * (claims[i] as number))));
    }
  }
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

/** A cache of values by name. The oldest entries are evicted first, and the newest never. */
export class CacheMap<Value> implements Cache {
  readonly plannedBytes: number;
  readonly #bytesOf: (name: string, value: Value) => number;
  readonly #entries = new Map<string, Value>();
  #bytesMax: number;
  #bytes = 0;

  /** `bytesOf` includes the entry itself, and must always return the same size for it. */
  constructor(plannedBytes: number, bytesOf: (name: string, value: Value) => number) {
    this.plannedBytes = this.#bytesMax = plannedBytes;
    this.#bytesOf = bytesOf;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get(name: string): Value | undefined {
    return this.#entries.get(name);
  }

  set(name: string, value: Value): void {
    this.delete(name);
    this.#entries.set(name, value);
    this.#bytes += this.#bytesOf(name, value);
    this.resize(this.#bytesMax);
  }

  delete(name: string): void {
    const value = this.#entries.get(name);
    if (value === undefined) return;
    this.#entries.delete(name);
    this.#bytes -= this.#bytesOf(name, value);
  }

  clear(): void {
    this.#entries.clear();
    this.#bytes = 0;
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    if (this.#bytes <= bytesMax) return;
    // A new iterator passes over all deleted slots, so one eviction makes room for many entries.
    const targetBytes = bytesMax - (this.#entries.size > 1_024 ? bytesMax / 16 : 0);
    for (const oldest of this.#entries.keys()) {
      if (this.#bytes <= targetBytes || this.#entries.size === 1) break;
      this.delete(oldest);
    }
  }
}
