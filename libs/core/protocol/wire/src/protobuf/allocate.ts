/**
 * Allocates buffers for encoded messages.
 *
 * A separate Uint8Array above 64 bytes costs about 350 ns, twice as much as encoding a put. Small
 * messages are therefore carved from a slab, like Node.js's Buffer pool. Bytes are never reused, so
 * the slab is observable only through `.buffer`. A retained message retains its 16 KiB slab.
 */
import { allocateBytes } from '@conclave/base';

const SLAB_BYTES = 16 * 1024;
const FROM_SLAB_BYTES_MAX = 2 * 1024;
/** V8 allocates arrays up to this size on its heap, which is cheaper than a view. */
const ON_HEAP_BYTES_MAX = 64;

class Slabs {
  #slab = new ArrayBuffer(SLAB_BYTES);
  #used = 0;

  allocate(size: number): Uint8Array {
    if (size <= ON_HEAP_BYTES_MAX || size > FROM_SLAB_BYTES_MAX) return allocateBytes(size);
    if (this.#used + size > SLAB_BYTES) {
      this.#slab = new ArrayBuffer(SLAB_BYTES);
      this.#used = 0;
    }
    const out = new Uint8Array(this.#slab, this.#used, size);
    this.#used += size;
    return out;
  }
}

const MESSAGE_SLABS = new Slabs();
const ENTRY_SLABS = new Slabs();

/** Returns `size` zeroed bytes that the caller owns. */
export function allocate(size: number): Uint8Array {
  return MESSAGE_SLABS.allocate(size);
}

/**
 * Like `allocate`, for the data of a log entry. Raft caches thousands of entries and counts only their
 * own size, so they must not share their slabs with other messages.
 */
export function allocateEntry(size: number): Uint8Array {
  return ENTRY_SLABS.allocate(size);
}

/** Copies `bytes`, so that retaining them does not retain a large underlying buffer. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  const out = allocate(bytes.length);
  out.set(bytes);
  return out;
}
