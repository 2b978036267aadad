import type { ByteString, DiskFailure, EngineRow, EngineSnapshot } from '@conclave/base';
import { type KeyRewrite, PAGE_BYTES, encodeLeaf, rowBytes } from '@conclave/bbolt';
import { LEAF_BYTES } from './backup-format.js';
import { RowScan } from '../rows/row-scan.js';

/** A scan takes several event-loop iterations, so its size limits the rate on a busy member. */
const SCAN_BYTES = 4 * LEAF_BYTES;

/** A range of engine rows that maps, in order, to the rows of a bucket. */
export interface BackupSection {
  readonly bucket: ByteString;
  readonly lo: Uint8Array;
  readonly hi: Uint8Array | null;
  /** How engine keys map to bucket keys. */
  readonly form: KeyRewrite;
}

/** The start of a leaf, from which it can be rebuilt. */
export interface LeafMark {
  readonly section: number;
  /** The engine key of its first row, or a lower bound on it. */
  readonly key: Uint8Array;
  readonly page: number;
}

export interface Leaf extends LeafMark {
  /** Whole pages. */
  readonly data: Uint8Array;
  readonly rows: readonly EngineRow[];
}

/**
 * Encodes the rows of an engine snapshot as the leaves of a backup, section by section, on demand
 * and deterministically. A leaf ends where the next row would exceed LEAF_BYTES.
 */
export class LeafSource {
  readonly #snapshot: EngineSnapshot;
  readonly #sections: readonly BackupSection[];
  readonly #onRows: (failure: DiskFailure | null) => void;
  #section: number;
  #page: number;
  #scan: RowScan;
  #rows: EngineRow[] = [];
  #bytes = 0;

  /** `onRows` is called when rows arrive after `next` returned `wait`. */
  constructor(
    snapshot: EngineSnapshot,
    sections: readonly BackupSection[],
    from: LeafMark,
    onRows: (failure: DiskFailure | null) => void,
  ) {
    this.#snapshot = snapshot;
    this.#sections = sections;
    this.#onRows = onRows;
    this.#section = from.section;
    this.#page = from.page;
    this.#scan = this.#open(from.key);
  }

  /** Stops reading. `idle` is called once no scan is in flight and the snapshot may be released. */
  close(idle: () => void): void {
    this.#scan.close(idle);
  }

  next(): Leaf | 'wait' | 'end' {
    for (;;) {
      const row = this.#scan.peek();
      if (row === 'wait') return 'wait';
      if (row === 'end') {
        if (this.#rows.length > 0) return this.#emit();
        if (this.#section === this.#sections.length - 1) return 'end';
        // The previous section's scan has ended, so nothing is in flight.
        this.#section++;
        this.#scan = this.#open((this.#sections[this.#section] as BackupSection).lo);
        continue;
      }
      const size = rowBytes(row, this.#form);
      if (this.#rows.length > 0 && this.#bytes + size > LEAF_BYTES) return this.#emit();
      this.#rows.push(row);
      this.#bytes += size;
      this.#scan.skip();
    }
  }

  get #form(): KeyRewrite {
    return (this.#sections[this.#section] as BackupSection).form;
  }

  #open(from: Uint8Array): RowScan {
    const { hi } = this.#sections[this.#section] as BackupSection;
    return new RowScan(this.#snapshot, from, hi, SCAN_BYTES, this.#onRows);
  }

  #emit(): Leaf {
    const rows = this.#rows;
    const page = this.#page;
    const data = encodeLeaf(page, rows, this.#form);
    this.#rows = [];
    this.#bytes = 0;
    this.#page += data.length / PAGE_BYTES;
    return { section: this.#section, key: (rows[0] as EngineRow).key, page, data, rows };
  }
}
