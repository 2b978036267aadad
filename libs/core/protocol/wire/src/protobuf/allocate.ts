/**
 * Allocates buffers for encoded messages.
 *
 * A separate Uint8Array above 64 bytes costs about 350 ns, twice as much as encoding a put. Small
 * messages are therefore carved from a slab, like Node.js's Buffer pool. Bytes are never reused, so
 * the slab is observable only through `.buffer`. A retained message retains its 16 KiB slab.
 */
const SLAB_BYTES = 16 * 1024;
const FROM_SLAB_BYTES_MAX = 2 * 1024;
/** V8 allocates arrays up to this size on its heap, which is cheaper than a view. */
const ON_HEAP_BYTES_MAX = 64;

let slab = new ArrayBuffer(SLAB_BYTES);
let used = 0;

/** Returns `size` zeroed bytes that the caller owns. */
export function allocate(size: number): Uint8Array {
  if (size <= ON_HEAP_BYTES_MAX || size > FROM_SLAB_BYTES_MAX) return new Uint8Array(size);
  if (used + size > SLAB_BYTES) {
    slab = new ArrayBuffer(SLAB_BYTES);
    used = 0;
  }
  const out = new Uint8Array(slab, used, size);
  used += size;
  return out;
}

/** Copies `bytes`, so that retaining them does not retain a large underlying buffer. */
export function copyOf(bytes: Uint8Array): Uint8Array {
  const out = allocate(bytes.length);
  out.set(bytes);
  return out;
}
