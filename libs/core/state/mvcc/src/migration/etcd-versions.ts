/**
 * Converts the versions in an etcd database, given in revision order, to this package's rows.
 *
 * Versions are copied unchanged, and the packed index rows are derived from them. An unfinished
 * compaction is recorded as scheduled, and the member resumes it at startup.
 *
 * A revision is never split across packed rows, so memory use grows with the largest revision.
 */
import {
  type ByteString,
  type EngineRow,
  NUMBER_MAX,
  LargeMap,
  type Revision,
  assertLe,
} from '@conclave/base';
import { VersionPacker, decodeVersionRow } from '../encoding/packed-version.js';
import { Slab } from '../encoding/record.js';
import {
  VERSION_KIND,
  indexRow,
  initialMeta,
  isValidVersionRow,
  putMeta,
  rowMain,
  rowSub,
} from '../encoding/rows.js';

const PACKED_BYTES = 64 * 1024;

/** etcd's scheduled and finished compact revisions. -1 means never compacted. */
export interface EtcdCompactions {
  readonly scheduled: Revision;
  readonly finished: Revision;
}

interface ConvertedRow extends EngineRow {
  /** The value's CRC-32C, which the engine then need not compute again. */
  readonly crc?: number;
}

export class EtcdVersionConverter {
  readonly #compactions: EtcdCompactions;
  readonly #leases: ReadonlySet<bigint>;
  readonly #packedBytes: number;
  /** Keys whose latest version so far refers to a missing lease. */
  readonly #orphanedKeys = new LargeMap<ByteString, bigint>();
  readonly #packer = new VersionPacker();
  readonly #slab = new Slab();
  #rows: ConvertedRow[] = [];
  #main: Revision = 0;
  #sub = -1;

  /**
   * `leases` holds the IDs of the existing leases. A packed row ends with the revision in which it
   * reaches `packedBytes`.
   */
  constructor(
    compactions: EtcdCompactions,
    leases: ReadonlySet<bigint>,
    packedBytes = PACKED_BYTES,
  ) {
    this.#leases = leases;
    assertLe(compactions.finished, compactions.scheduled, 'a finished compaction was scheduled');
    this.#packedBytes = packedBytes;
    this.#compactions = compactions;
  }

  /** The revision of the last version added. */
  get revision(): Revision {
    return this.#main;
  }

  /** Leases that live keys refer to but that do not exist. In etcd, such keys never expire. */
  get missingLeases(): ReadonlySet<bigint> {
    return new Set(this.#orphanedKeys.values());
  }

  /** Adds a version, given etcd's revision key and KeyValue. Returns an error message, or null. */
  add(key: Uint8Array, record: Uint8Array): string | null {
    const row = this.#slab.cut(1 + key.length);
    row[0] = VERSION_KIND;
    row.set(key, 1);
    if (!isValidVersionRow(row)) return 'a key version has no revision';
    const [main, sub] = [rowMain(row), rowSub(row)];
    if (!(main <= NUMBER_MAX && sub <= NUMBER_MAX)) return 'a revision is too large';
    if (main < this.#main || (main === this.#main && sub <= this.#sub)) {
      return `revision ${main} is out of order`;
    }
    const decoded = decodeVersionRow({ key: row, value: record });
    if (decoded === null) return `cannot decode the key at revision ${main}`;
    if (main !== this.#main && this.#packer.byteLength >= this.#packedBytes) this.#pack();
    this.#main = main;
    this.#sub = sub;
    const { key: name, version } = decoded;
    const { lease } = version;
    if (lease !== 0n && !this.#leases.has(lease)) this.#orphanedKeys.set(name, lease);
    else if (this.#orphanedKeys.size > 0) this.#orphanedKeys.delete(name);
    this.#packer.add(name, version);
    this.#rows.push({ key: row, value: record, crc: version.crc });
    return null;
  }

  /** Returns the rows produced since the last call. */
  take(): readonly ConvertedRow[] {
    const rows = this.#rows;
    this.#rows = [];
    return rows;
  }

  /** Returns the remaining rows. Call it after the last version. */
  end(): readonly ConvertedRow[] {
    this.#pack();
    const { scheduled, finished } = this.#compactions;
    this.#rows.push(...initialMeta());
    if (scheduled >= 0) this.#rows.push(putMeta('scheduled', scheduled));
    if (finished >= 0) this.#rows.push(putMeta('finished', finished));
    return this.take();
  }

  #pack(): void {
    if (this.#packer.count === 0) return;
    this.#rows.push({ key: indexRow(this.#main), value: this.#packer.take() });
  }
}
