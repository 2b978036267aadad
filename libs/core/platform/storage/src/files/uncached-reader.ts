/**
 * Reads files with O_DIRECT, because the page cache hides damage on the device until the next reboot.
 * Where the platform or the file system lacks O_DIRECT, it reads through the cache.
 */
import * as fs from 'node:fs';

/** O_DIRECT requires aligned offsets, lengths and addresses. */
const BLOCK_BYTES = 4096;
const STEP_BYTES = 256 * 1024;
/** The alignment that `malloc` guarantees. */
const ADDRESS_STEP = 8;

export class UncachedReader {
  #buffer: Uint8Array | null = null;
  /** JavaScript cannot see addresses, so the aligned part of the buffer is found by trying. */
  #shift = 0;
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
    this.#buffer ??= new Uint8Array(STEP_BYTES + BLOCK_BYTES);
    for (; ; this.#shift += ADDRESS_STEP) {
      const into = this.#buffer.subarray(this.#shift, this.#shift + Math.min(length, STEP_BYTES));
      try {
        return into.subarray(0, (await handle.read(into, 0, into.length, offset)).bytesRead);
      } catch (error) {
        if (!isInvalid(error) || this.#shift === BLOCK_BYTES) throw error;
      }
    }
  }
}

function isInvalid(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'EINVAL';
}
