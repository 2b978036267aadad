/**
 * Stores the steps of a rollback between the preview and the writes, so that memory use does not
 * depend on their number and a compaction in between does no harm.
 *
 * The file contains values, so it is deleted as soon as it is open. Each record is a 32-bit length and
 * a `KeyValue`, whose version is 0 for a deletion, and 2 for a step that grows.
 */
import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assertEq } from '@conclave/base';
import type { RollbackStep } from '@conclave/diff-export';
import { KeyValue } from '@conclave/wire';
import { failureText } from '../../shared/subcommand/errors.js';

const LENGTH_BYTES = 4;

export class PlanFile {
  readonly #fd: number;
  #count = 0;

  constructor() {
    const path = join(tmpdir(), `conclave-rollback-${randomUUID()}`);
    this.#fd = withAdvice(() => openSync(path, 'wx+', 0o600));
    unlinkSync(path);
  }

  get count(): number {
    return this.#count;
  }

  add({ key, modRevision, target, grows }: RollbackStep): void {
    const content =
      target === null ? {} : { value: target.value, lease: target.lease, version: grows ? 2 : 1 };
    const record = KeyValue.encode(KeyValue.create({ key, modRevision, ...content }));
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32LE(record.length);
    withAdvice(() => writeFileSync(this.#fd, Buffer.concat([length, record])));
    this.#count++;
  }

  *[Symbol.iterator](): Generator<RollbackStep, void> {
    let offset = 0;
    const read = (bytes: number): Buffer => {
      const into = Buffer.allocUnsafe(bytes);
      assertEq(readSync(this.#fd, into, 0, bytes, offset), bytes, 'PlanFile: a complete record');
      offset += bytes;
      return into;
    };
    for (let left = this.#count; left > 0; left--) {
      const kv = KeyValue.decode(read(read(LENGTH_BYTES).readUInt32LE()));
      const { key, modRevision, version } = kv;
      yield { key, modRevision, target: version === 0 ? null : kv, grows: version === 2 };
    }
  }

  close(): void {
    closeSync(this.#fd);
  }
}

function withAdvice<T>(write: () => T): T {
  try {
    return write();
  } catch (error) {
    const advice = 'set TMPDIR to a directory with enough space. Nothing was changed';
    throw new Error(`cannot store the rollback in ${tmpdir()}: ${failureText(error)}; ${advice}`, {
      cause: error,
    });
  }
}
