/**
 * The rows of this room out of the versions that an etcd has stored, given in order of revision.
 *
 * The versions stay byte for byte as they are; the packed rows that a start reads are made from them. What a
 * finished compaction left goes into its 'k' rows, all behind it into 'i' rows. One that was under way is
 * scheduled and not finished: the member that starts on the rows goes on with it.
 *
 * A revision is never cut: its versions are in one packed row, so this holds as much as the largest one.
 */
import {
  type ByteString,
  type EngineRow,
  NUMBER_MAX,
  type Revision,
  assertLe,
  toByteString,
} from '@conclave/base';
import { DecodeError, KeyValue } from '@conclave/wire';
import {
  FORMAT,
  VERSION_KIND,
  VersionPacker,
  encodeNumber,
  indexRow,
  keysRow,
  metaRow,
  rowIsSoundVersion,
  rowIsTombstone,
  rowMain,
  rowSub,
} from './rows.js';

const PACKED_BYTES = 64 * 1024;

/** Compacted revisions as etcd keeps them; -1: never. */
export interface TakenCompactions {
  readonly scheduled: Revision;
  readonly finished: Revision;
}

export class TakenVersions {
  readonly #compactions: TakenCompactions;
  readonly #leases: ReadonlySet<bigint>;
  readonly #packedBytes: number;
  /** Keys, as far as they were read, whose lease is not there. */
  readonly #stranded = new Map<ByteString, bigint>();
  readonly #packer = new VersionPacker();
  #rows: EngineRow[] = [];
  #main: Revision = 0;
  #sub = -1;
  #packedRows = 0;

  /**
   * `leases`: those that are there. `packedBytes`: a packed row ends with the revision in which it grows
   * beyond this.
   */
  constructor(
    compactions: TakenCompactions,
    leases: ReadonlySet<bigint>,
    packedBytes = PACKED_BYTES,
  ) {
    this.#leases = leases;
    assertLe(compactions.finished, compactions.scheduled, 'what is finished was scheduled');
    this.#packedBytes = packedBytes;
    this.#compactions = compactions;
  }

  /** Of the last version. */
  get revision(): Revision {
    return this.#main;
  }

  /** Leases that are not there and that keys name all the same. Such keys stay for ever in an etcd. */
  get missingLeases(): ReadonlySet<bigint> {
    return new Set(this.#stranded.values());
  }

  /** `key`: the revision as etcd writes it; `record`: its KeyValue. Answers what is wrong with them. */
  add(key: Uint8Array, record: Uint8Array): string | null {
    const row = new Uint8Array(1 + key.length);
    row[0] = VERSION_KIND;
    row.set(key, 1);
    if (!rowIsSoundVersion(row)) return 'a key version has no revision';
    const [main, sub, tombstone] = [rowMain(row), rowSub(row), rowIsTombstone(row)];
    if (!(main <= NUMBER_MAX && sub <= NUMBER_MAX)) return 'a revision is too large';
    if (main < this.#main || (main === this.#main && sub <= this.#sub)) {
      return `revision ${main} is out of order`;
    }
    const version = decodeVersion(record);
    if (version === null) return `cannot decode the key at revision ${main}`;
    if (main !== this.#main) this.#begin(main);
    this.#sub = sub;
    const { createRevision, lease } = version;
    const name = toByteString(version.key);
    if (lease !== 0n && !this.#leases.has(lease)) this.#stranded.set(name, lease);
    else if (this.#stranded.size > 0) this.#stranded.delete(name);
    this.#packer.add(name, main, sub, createRevision, version.version, lease, tombstone);
    this.#rows.push({ key: row, value: record });
    return null;
  }

  /** The rows made since the last call. */
  take(): readonly EngineRow[] {
    const rows = this.#rows;
    this.#rows = [];
    return rows;
  }

  /** The last rows, behind all versions. */
  end(): readonly EngineRow[] {
    this.#pack();
    const { scheduled, finished } = this.#compactions;
    this.#rows.push({ key: metaRow('format'), value: encodeNumber(FORMAT) });
    if (scheduled >= 0) {
      this.#rows.push({ key: metaRow('scheduled'), value: encodeNumber(scheduled) });
    }
    if (finished >= 0) this.#rows.push({ key: metaRow('finished'), value: encodeNumber(finished) });
    return this.take();
  }

  #begin(main: Revision): void {
    const { finished } = this.#compactions;
    const leavesCompacted = this.#main <= finished && main > finished;
    if (leavesCompacted || this.#packer.byteLength >= this.#packedBytes) this.#pack();
    this.#main = main;
  }

  #pack(): void {
    if (this.#packer.count === 0) return;
    const { finished } = this.#compactions;
    const compacted = this.#main <= finished;
    const key = compacted ? keysRow(finished, this.#packedRows++) : indexRow(this.#main);
    this.#rows.push({ key, value: this.#packer.take() });
  }
}

function decodeVersion(record: Uint8Array): KeyValue | null {
  try {
    return KeyValue.decode(record);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
