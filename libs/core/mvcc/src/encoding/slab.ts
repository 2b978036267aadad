/**
 * A bump allocator for records and responses.
 *
 * An array above 64 bytes is allocated outside the V8 heap, which costs several times more than
 * filling it. A view keeps its whole slab alive, so long-lived data is copied (record-cache.ts).
 */
const SLAB_BYTES = 64 * 1024;
const VIEW_BYTES_MAX = 16 * 1024;
/** V8 allocates arrays up to this size on its heap, which is cheaper than a view. */
const ON_HEAP_BYTES_MAX = 64;

export class Slab {
  #buffer = new ArrayBuffer(SLAB_BYTES);
  #used = 0;

  /** Returns `size` zeroed bytes that the caller owns. */
  allocate(size: number): Uint8Array {
    const isCut = size > ON_HEAP_BYTES_MAX && size <= VIEW_BYTES_MAX;
    return isCut ? this.cut(size) : new Uint8Array(size);
  }

  /**
   * Like `allocate`, but returns a view of the slab if it fits. Used for row keys: the engine's
   * binding needs a stable address, and V8 would move each on-heap array individually.
   */
  cut(size: number): Uint8Array {
    if (size > SLAB_BYTES) return new Uint8Array(size);
    if (this.#used + size > SLAB_BYTES) {
      this.#buffer = new ArrayBuffer(SLAB_BYTES);
      this.#used = 0;
    }
    const out = new Uint8Array(this.#buffer, this.#used, size);
    this.#used += size;
    return out;
  }

  copy(bytes: Uint8Array): Uint8Array {
    const out = this.allocate(bytes.length);
    out.set(bytes);
    return out;
  }
}
