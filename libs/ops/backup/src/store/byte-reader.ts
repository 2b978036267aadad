import type { ObjectBody } from './object-store.js';

/** Reads a body in blocks of a chosen size. Blocks are copies, so the source may reuse its buffer. */
export class ByteReader {
  readonly #source: AsyncIterator<Uint8Array> | Iterator<Uint8Array>;
  #pending: Uint8Array = new Uint8Array(0);

  constructor(body: ObjectBody) {
    this.#source = body instanceof Uint8Array ? [body].values() : body[Symbol.asyncIterator]();
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#pending.length === 0) {
      const next = await this.#source.next();
      if (next.done === true) return true;
      this.#pending = next.value;
    }
    return false;
  }

  /** Returns fewer than `bytes` bytes only at the end of the body. */
  async read(bytes: number): Promise<Buffer> {
    const block = Buffer.allocUnsafe(bytes);
    let used = 0;
    while (used < bytes && !(await this.isAtEnd())) {
      const chunk = this.#pending.subarray(0, bytes - used);
      block.set(chunk, used);
      used += chunk.length;
      this.#pending = this.#pending.subarray(chunk.length);
    }
    return block.subarray(0, used);
  }

  /** Releases the source, for example the connection of an unfinished download. */
  async close(): Promise<void> {
    await this.#source.return?.();
  }
}
