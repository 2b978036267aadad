/** Reads segments despite bad blocks, which the operating system reports as EIO. */
import { ConclaveError, type LogDisk } from '@conclave/base';
import type { LogMark } from '../format/mark.js';
import { segmentSequence } from '../format/segment-header.js';

const BLOCK_BYTES = 4096;
/** A failed read can take seconds, and a disk with more bad blocks should not be used. */
const BAD_BLOCKS_MAX = 64;

/** Returns zeros for a bad block before the mark. After the mark, zeros would pass for the end of the log. */
export class BadBlockReader {
  readonly #disk: LogDisk;
  readonly #mark: LogMark;
  readonly #badBlocks = new Set<string>();

  constructor(disk: LogDisk, mark: LogMark) {
    this.#disk = disk;
    this.#mark = mark;
  }

  get hasBadBlocks(): boolean {
    return this.#badBlocks.size > 0;
  }

  size(name: string): number {
    return this.#disk.size(name);
  }

  /** The range must be within the file. */
  readSync(name: string, offset: number, length: number, into?: Uint8Array): Uint8Array {
    try {
      return this.#disk.readSync(name, offset, length, into);
    } catch (error) {
      if (!isIoError(error)) throw error;
    }
    const bytes = new Uint8Array(length);
    for (let at = offset; at < offset + length;) {
      const blockEnd = at - (at % BLOCK_BYTES) + BLOCK_BYTES;
      try {
        bytes.set(
          this.#disk.readSync(name, at, Math.min(blockEnd, offset + length) - at),
          at - offset,
        );
      } catch (error) {
        if (!isIoError(error) || !this.#isBeforeMark(name, blockEnd)) throw error;
        if (this.#badBlocks.add(`${name} ${blockEnd}`).size > BAD_BLOCKS_MAX) throw error;
      }
      at = blockEnd;
    }
    return bytes;
  }

  #isBeforeMark(name: string, end: number): boolean {
    const sequence = segmentSequence(name) ?? Number.POSITIVE_INFINITY;
    return sequence === this.#mark.sequence
      ? end <= this.#mark.end
      : sequence < this.#mark.sequence;
  }
}

function isIoError(error: unknown): boolean {
  return error instanceof ConclaveError && error.code === 'EIO';
}
