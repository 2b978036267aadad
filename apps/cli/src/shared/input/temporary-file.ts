/**
 * A private file in `$TMPDIR`. It can contain secrets, so it is deleted as soon as it is open, and
 * nothing remains if the process is killed.
 */
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { failureText } from '../subcommand/errors.js';

export class TemporaryFile {
  /** For reads at explicit offsets. */
  readonly fd: number;
  readonly #content: string;

  /** `content` describes the data in error messages. */
  constructor(content: string) {
    this.#content = content;
    const path = join(tmpdir(), `conclave-${randomUUID()}`);
    this.fd = this.#withAdvice(() => openSync(path, 'wx+', 0o600));
    unlinkSync(path);
  }

  append(bytes: Uint8Array): void {
    this.#withAdvice(() => writeFileSync(this.fd, bytes));
  }

  close(): void {
    closeSync(this.fd);
  }

  #withAdvice<T>(write: () => T): T {
    try {
      return write();
    } catch (error) {
      const text = `cannot store ${this.#content} in ${tmpdir()}: ${failureText(error)}`;
      const advice = 'set TMPDIR to a directory with enough space. Nothing was changed';
      throw new Error(`${text}; ${advice}`, { cause: error });
    }
  }
}
