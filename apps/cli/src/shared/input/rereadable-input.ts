/**
 * An input that a command validates in one pass and uses in later ones, in constant memory.
 *
 * Invariant: a later pass yields the bytes of the first, or throws before it yields any others. The
 * input is opened once. A pipe is copied to a temporary file during the first pass, and a regular
 * file is read in place, so it needs no temporary space.
 */
import { type BigIntStats, closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';
import { assert } from '@conclave/base';
import { inputName, isStandardInput, openStream } from './file-argument.js';
import { TemporaryFile } from './temporary-file.js';

const CHUNK_BYTES = 256 * 1024;

export class RereadableInput {
  readonly name: string;
  readonly #argument: string;
  readonly #copy: TemporaryFile | null;
  readonly #fd: number;
  /** Of the file at `#fd`. Null until a pipe has been copied to its end. */
  #stat: BigIntStats | null;
  #hasStartedCopy = false;

  constructor(argument: string) {
    this.#argument = argument;
    this.name = inputName(argument);
    const isRegular = !isStandardInput(argument) && mayBeRegular(argument);
    this.#copy = isRegular ? null : new TemporaryFile(`a copy of ${this.name}`);
    this.#fd = this.#copy?.fd ?? openSync(argument, 'r');
    this.#stat = isRegular ? fstatSync(this.#fd, { bigint: true }) : null;
  }

  /** Starts a pass. The first must reach the end before another starts. */
  async *chunks(): AsyncGenerator<Uint8Array, void> {
    if (this.#stat !== null) return yield* this.#readFile(this.#stat);
    assert(!this.#hasStartedCopy, 'RereadableInput: the first pass has reached the end');
    this.#hasStartedCopy = true;
    for await (const chunk of openStream(this.#argument)) {
      this.#copy?.append(chunk);
      yield chunk;
    }
    this.#stat = fstatSync(this.#fd, { bigint: true });
  }

  close(): void {
    closeSync(this.#fd);
  }

  *#readFile(original: BigIntStats): Generator<Uint8Array, void> {
    for (let offset = 0; ;) {
      const chunk = new Uint8Array(CHUNK_BYTES);
      const bytes = readSync(this.#fd, chunk, 0, chunk.length, offset);
      const { size, mtimeNs } = fstatSync(this.#fd, { bigint: true });
      if (size !== original.size || mtimeNs !== original.mtimeNs)
        throw new Error(`${this.name} changed while it was being read; run the command again`);
      if (bytes === 0) return;
      offset += bytes;
      yield chunk.subarray(0, bytes);
    }
  }
}

/** True for a missing file, so that opening it reports the error. */
function mayBeRegular(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() !== false;
}
