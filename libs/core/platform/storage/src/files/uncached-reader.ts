/**
 * Reads files with O_DIRECT, because the page cache hides damage on the device until the next reboot.
 * Where the platform or the file system lacks O_DIRECT, it reads through the cache.
 */
import * as fs from 'node:fs';

/** O_DIRECT requires aligned offsets, lengths and addresses. */
const BLOCK_BYTES = 4096;
const STEP_BYTES = 256 * 1024;

/**
 * V8 maps whole pages for a resizable buffer, so its address is aligned. A read cannot test the alignment,
 * because btrfs serves a misaligned one from the page cache without an error.
 */
function allocateAligned(bytes: number): Uint8Array {
  // The types of ES2023 lack the second argument.
  const buffer: ArrayBuffer = Reflect.construct(ArrayBuffer, [bytes, { maxByteLength: bytes }]);
  return new Uint8Array(buffer, 0, bytes);
}

export class UncachedReader {
  #buffer: Uint8Array | null = null;
  #flag = fs.constants.O_DIRECT ?? 0;

  /** Returns fewer bytes only at the end of the file. Calls must not overlap. */
  async read(file: string, offset: number, length: number): Promise<Uint8Array> {
    try {
      const handle = await fs.promises.open(file, fs.constants.O_RDONLY | this.#flag);
      return await this.#readAll(handle, offset, length).finally(() => handle.close());
    } catch (error) {
      if (!isInvalid(error) || this.#flag === 0) throw error;
      this.#flag = 0;
      return this.read(file, offset, length);
    }
  }

  async #readAll(
    handle: fs.promises.FileHandle,
    offset: number,
    length: number,
  ): Promise<Uint8Array> {
    const skipped = offset % BLOCK_BYTES;
    const bytes = new Uint8Array(Math.ceil((skipped + length) / BLOCK_BYTES) * BLOCK_BYTES);
    let at = 0;
    while (at < bytes.length && at % BLOCK_BYTES === 0) {
      const step = await this.#readBlocks(handle, offset - skipped + at, bytes.length - at);
      if (step.length === 0) break;
      bytes.set(step, at);
      at += step.length;
    }
    return bytes.subarray(skipped, Math.min(at, skipped + length));
  }

  async #readBlocks(
    handle: fs.promises.FileHandle,
    offset: number,
    length: number,
  ): Promise<Uint8Array> {
    const into = (this.#buffer ??= allocateAligned(STEP_BYTES));
    const { bytesRead } = await handle.read(into, 0, Math.min(length, STEP_BYTES), offset);
    return into.subarray(0, bytesRead);
  }
}

function isInvalid(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'EINVAL';
}
