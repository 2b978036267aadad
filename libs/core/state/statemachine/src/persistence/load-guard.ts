/**
 * Ends a load that does not fit into memory with a message instead of a crash.
 *
 * Once the process is nearly out of memory, everything that was loaded is discarded. The rest is read only
 * to measure it, so that the message can state the size of the whole state.
 */
import type { ByteString, EngineRow } from '@conclave/base';
import type { LoadLimit, Tally } from '@conclave/memory';
import { attachmentBytes } from '@conclave/lease';
import type { StateComponents } from '../components.js';

/** About what a lease, a user or a v2 key takes in addition to the bytes of its row. */
const ROW_BYTES = 300;
/** The limit is checked after about this much has been loaded. */
const CHECK_BYTES = 256 * 1024;

export class LoadGuard {
  readonly #parts: StateComponents;
  readonly #limit: LoadLimit | undefined;
  /** The size of what was discarded or skipped, or null while everything fits. */
  #measured: Tally | null = null;
  #uncheckedBytes = 0;
  #isAttaching = false;

  constructor(parts: StateComponents, limit: LoadLimit | undefined) {
    this.#parts = parts;
    this.#limit = limit;
  }

  /** Returns false if the row must be skipped. */
  admitsRow({ key, value }: EngineRow): boolean {
    return this.#admits(ROW_BYTES + key.length + value.length);
  }

  /** Returns false if the key must not be attached to its lease. */
  admitsAttachment(key: ByteString): boolean {
    this.#isAttaching = true;
    return this.#admits(attachmentBytes(key));
  }

  /** If this returns true, the caller discards the key index. */
  isFull(): boolean {
    const { store } = this.#parts;
    // Small parts of the index would be measured too high, because the last leaf of each keeps its prefix.
    if (this.#measured !== null && this.#limit?.isExceeded(store.footprint) !== true) return false;
    const measured = this.#check();
    if (measured === null) return false;
    this.#measureIndex(measured);
    return true;
  }

  failure(): string | null {
    if (this.#measured === null || this.#limit === undefined) return null;
    const total = { ...this.#measured };
    this.#measureIndex(total);
    return this.#limit.describe(total);
  }

  discarded(): void {
    this.#limit?.collect();
  }

  #measureIndex(total: Tally): void {
    const { store } = this.#parts;
    total.heapBytes += store.footprint.heapBytes;
    total.nativeBytes += store.footprint.nativeBytes;
    // Once the whole index is loaded, `admitsAttachment` counts these.
    if (!this.#isAttaching) store.leasedKeys((key) => (total.heapBytes += attachmentBytes(key)));
  }

  #admits(bytes: number): boolean {
    if (this.#measured === null && (this.#uncheckedBytes += bytes) >= CHECK_BYTES) {
      this.#uncheckedBytes = 0;
      if (this.#check() !== null) this.discarded();
    }
    if (this.#measured !== null) this.#measured.heapBytes += bytes;
    return this.#measured === null;
  }

  /** If the limit is exceeded, discards everything except the key index. */
  #check(): Tally | null {
    const parts = this.#parts;
    if (this.#measured !== null || this.#limit?.isExceeded(parts.footprint) !== true)
      return this.#measured;
    const { heapBytes, nativeBytes } = parts.footprint;
    const index = parts.store.footprint;
    parts.reset();
    return (this.#measured = {
      heapBytes: heapBytes - index.heapBytes,
      nativeBytes: nativeBytes - index.nativeBytes,
    });
  }
}
