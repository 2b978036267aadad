/**
 * Stores the steps of a rollback between the preview and the writes, so that memory use does not
 * depend on their number and a compaction in between does no harm.
 *
 * Each record is a 32-bit length and a `KeyValue`, whose version is 0 for a deletion, and 2 for a step
 * that grows. Its creation revision is 1 if the step changes the lease.
 */
import { readSync } from 'node:fs';
import { assertEq } from '@conclave/base';
import type { RollbackStep } from '@conclave/diff-export';
import { KeyValue } from '@conclave/wire';
import { TemporaryFile } from '../../shared/input/temporary-file.js';

const LENGTH_BYTES = 4;

export class PlanFile {
  readonly #file = new TemporaryFile('the rollback');
  #count = 0;

  get count(): number {
    return this.#count;
  }

  add({ key, modRevision, target, grows, changesLease }: RollbackStep): void {
    const content =
      target === null ? {} : { value: target.value, lease: target.lease, version: grows ? 2 : 1 };
    const createRevision = Number(changesLease);
    const record = KeyValue.encode(
      KeyValue.create({ key, modRevision, createRevision, ...content }),
    );
    const length = Buffer.alloc(LENGTH_BYTES);
    length.writeUInt32LE(record.length);
    this.#file.append(Buffer.concat([length, record]));
    this.#count++;
  }

  *[Symbol.iterator](): Generator<RollbackStep, void> {
    let offset = 0;
    const read = (bytes: number): Buffer => {
      const into = Buffer.allocUnsafe(bytes);
      assertEq(
        readSync(this.#file.fd, into, 0, bytes, offset),
        bytes,
        'PlanFile: a complete record',
      );
      offset += bytes;
      return into;
    };
    for (let left = this.#count; left > 0; left--) {
      const kv = KeyValue.decode(read(read(LENGTH_BYTES).readUInt32LE()));
      const { key, modRevision, version } = kv;
      const target = version === 0 ? null : kv;
      yield {
        key,
        modRevision,
        target,
        grows: version === 2,
        changesLease: kv.createRevision === 1,
      };
    }
  }

  close(): void {
    this.#file.close();
  }
}
