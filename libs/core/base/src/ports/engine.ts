import type { DiskDone, DiskFailure } from './log-disk.js';

/**
 * The ordered key-value engine that holds the state: RocksDB in production and a sorted map in
 * tests. Rows are opaque, and the adapter checksums and compresses them. Keys are not empty. Every
 * failure is fatal. Ranges are `[lo, hi)`, and a null `hi` means no upper bound.
 */
export type EngineOp =
  | {
      readonly type: 'put';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** The value's CRC-32C, if the caller has it already. */
      readonly crc?: number;
    }
  | {
      readonly type: 'delete';
      readonly key: Uint8Array;
      /** The length of the stored value, if the caller knows it. It can save the engine a read. */
      readonly size?: number;
    }
  | { readonly type: 'delete-range'; readonly lo: Uint8Array; readonly hi: Uint8Array }
  | EngineInsert;

/**
 * Adds rows to a range that is empty and that no earlier operation of the batch touches. A batch of
 * any size can be written this way without blocking, because `rows` is called only when the engine
 * writes that part. Reads outside a snapshot may see these rows before the batch is complete.
 */
export interface EngineInsert {
  readonly type: 'insert';
  readonly lo: Uint8Array;
  readonly hi: Uint8Array;
  readonly rows: () => readonly EngineRow[];
}

export interface EngineRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The values of one read may share a buffer, so copy a value to retain it. */
export interface EngineReader {
  /** Returns the values in the order of `keys`, with null for missing rows. At most 1,000 keys. */
  get(
    keys: readonly Uint8Array[],
    done: (failure: DiskFailure | null, values: readonly (Uint8Array | null)[]) => void,
  ): void;
  /** Returns up to `limit` (at most 1,000) rows of `[lo, hi)` in ascending key order. */
  scan(
    lo: Uint8Array,
    hi: Uint8Array | null,
    limit: number,
    done: (failure: DiskFailure | null, rows: readonly EngineRow[]) => void,
  ): void;
}

/** A value in the form in which the engine has compressed it. */
export class CompressedValue {
  readonly frame: Uint8Array;
  /** The length after decompression. */
  readonly length: number;

  constructor(frame: Uint8Array, length: number) {
    this.frame = frame;
    this.length = length;
  }
}

export type StoredValue = Uint8Array | CompressedValue;

/** Lets a large read cache values while they are compressed, and decompress them into its response. */
export interface StoredValueReader {
  /** Like `get`, but does not decompress. */
  getStored(
    keys: readonly Uint8Array[],
    done: (failure: DiskFailure | null, values: readonly (StoredValue | null)[]) => void,
  ): void;
  /** Decompresses and concatenates the parts into a buffer that the caller owns. */
  join(
    parts: readonly StoredValue[],
    done: (failure: DiskFailure | null, joined: Uint8Array) => void,
  ): void;
  /**
   * Returns the allocated size and the size in use. Both count values at their uncompressed length.
   * Deleted rows may count until they are reclaimed.
   */
  sizeBytes(): { readonly total: number; readonly inUse: number };
  /** Frequent flushes of less than this would cost too many files or rewrites. */
  readonly flushBytesMin?: number;
}

export interface EngineSize {
  readonly rows: number;
  readonly bytes: number;
}

/** A consistent view, which must be released. */
export interface EngineSnapshot extends EngineReader {
  release(): void;
}

export interface Engine extends EngineReader, StoredValueReader {
  /**
   * Applies the operations atomically and in order. They are durable only after `flush`. Only one
   * batch may be in flight.
   */
  write(ops: readonly EngineOp[], done: DiskDone): void;
  snapshot(): EngineSnapshot;
  /** Makes all completed batches durable. */
  flush(done: DiskDone): void;
  /**
   * Frees the space of deleted rows once no snapshot is held, without blocking other operations.
   * Unless `isComplete` is set, it may leave space that is costly to free, which does not count as
   * in use. May rewrite the whole state. Calls must not overlap.
   */
  reclaim(done: DiskDone, isComplete?: boolean): void;
  /**
   * Returns an upper bound on the rows and uncompressed bytes in any unreleased snapshot. Deleted
   * and replaced rows may count until they are reclaimed.
   */
  measure(done: (failure: DiskFailure | null, held: EngineSize) => void): void;
  close(done: DiskDone): void;
}
