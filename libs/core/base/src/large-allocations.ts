/**
 * Lets a server make space before it copies or decodes a large message. This is not a port, because
 * the heap belongs to the process and the listener cannot affect any result.
 */
const LARGE_BYTES = 256 * 1024;
/** The listener reads the size of the process, which is too slow for every few hundred writes. */
const PARTS_BYTES = 4 * LARGE_BYTES;

let unannouncedBytes = 0;
let listener: ((bytes: number) => void) | null = null;

export function onLargeAllocation(next: typeof listener): void {
  listener = next;
  unannouncedBytes = 0;
}

/** Call before allocating at least `bytes`, as a buffer or as objects. */
export function announceAllocation(bytes: number): void {
  if (bytes >= LARGE_BYTES) listener?.(bytes);
}

/** Like `announceAllocation`, for a series of small allocations whose garbage adds up. */
export function announcePart(bytes: number): void {
  unannouncedBytes += bytes;
  if (bytes < LARGE_BYTES && unannouncedBytes < PARTS_BYTES) return;
  listener?.(unannouncedBytes);
  unannouncedBytes = 0;
}

/** Returns zeroed bytes of a size that a client controls. */
export function allocateBytes(size: number): Uint8Array<ArrayBuffer> {
  announceAllocation(size);
  return new Uint8Array(size);
}

/** The engine stores a checksum of this size after each value. */
const TRAILER_BYTES = 4;
const WITH_TRAILER = new WeakSet<Uint8Array>();

/** Like `allocateBytes`, for a value that the engine can store without copying it. */
export function allocateValue(size: number): Uint8Array {
  if (size < LARGE_BYTES) return new Uint8Array(size);
  const value = allocateBytes(size + TRAILER_BYTES).subarray(0, size);
  WITH_TRAILER.add(value);
  return value;
}

/** Returns true, at most once, if the caller may write to the four bytes that follow `value`. */
export function claimTrailer(value: Uint8Array): boolean {
  return value.length >= LARGE_BYTES && WITH_TRAILER.delete(value);
}
