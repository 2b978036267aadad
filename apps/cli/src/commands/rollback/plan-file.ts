/**
 * Stores the steps of a rollback between the preview and the writes, so that memory use does not
 * depend on their number and a compaction in between does no harm.
 *
 * The file is a sequence of blocks, each a `RangeResponse`. Each step is one of its `KeyValue`s, whose
 * version is 0 for a deletion, and 2 for a step that grows. Its creation revision is 1 if the step changes
 * the lease.
 */
import { readSync } from 'node:fs';
import { assertEq } from '@conclave/base';
import type { RollbackStep } from '@conclave/diff-export';
import { KeyValue, RangeResponse } from '@conclave/wire';
import { TemporaryFile } from '../../shared/input/temporary-file.js';

/** A block ends when it reaches either limit. */
const BLOCK_BYTES = 256 * 1024;
const BLOCK_STEPS = 1_024;

export class PlanFile {
  readonly #file = new TemporaryFile('the rollback');
  readonly #blockLengths: number[] = [];
  readonly #unwritten: KeyValue[] = [];
  #unwrittenBytes = 0;
  #count = 0;

  get count(): number {
    return this.#count;
  }

  add({ key, modRevision, target, grows, changesLease }: RollbackStep): void {
    const content =
      target === null ? {} : { value: target.value, lease: target.lease, version: grows ? 2 : 1 };
    const createRevision = Number(changesLease);
    this.#unwritten.push(KeyValue.create({ key, modRevision, createRevision, ...content }));
    this.#unwrittenBytes += key.length + (target?.value.length ?? 0);
    this.#count++;
    if (this.#unwrittenBytes >= BLOCK_BYTES || this.#unwritten.length >= BLOCK_STEPS) this.flush();
  }

  /** Call it after the last `add`. */
  flush(): void {
    const block = RangeResponse.encode(RangeResponse.create({ kvs: this.#unwritten.splice(0) }));
    this.#unwrittenBytes = 0;
    this.#file.append(block);
    this.#blockLengths.push(block.length);
  }

  *[Symbol.iterator](): Generator<RollbackStep, void> {
    assertEq(this.#unwritten.length, 0, 'PlanFile: all steps are written');
    let offset = 0;
    for (const length of this.#blockLengths) {
      const block = new Uint8Array(length);
      const read = readSync(this.#file.fd, block, 0, length, offset);
      assertEq(read, length, 'PlanFile: a complete block');
      offset += length;
      for (const kv of RangeResponse.decode(block).kvs) {
        const { key, modRevision, version } = kv;
        const changesLease = kv.createRevision === 1;
        const target = version === 0 ? null : kv;
        yield { key, modRevision, target, grows: version === 2, changesLease };
      }
    }
  }

  close(): void {
    this.#file.close();
  }
}
