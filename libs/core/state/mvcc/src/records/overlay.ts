/**
 * Buffers writes until they are in the engine. It holds the pending batch and the batch in flight,
 * and serves reads of their versions.
 *
 * A batch contains version rows, then one index row for those versions, then compaction and
 * metadata rows. A compaction's deletes therefore follow any puts of the same rows. A large
 * revision has its own index rows, and the engine creates all its rows as it writes them.
 *
 * Invariants: versions with main <= `engineMain` are in the engine, and all later ones are here.
 * The buffered revisions are consecutive, except across `skipTo`. At most one batch is in flight.
 */
import {
  type ByteString,
  type EngineOp,
  type EngineRow,
  type Revision,
  assert,
  assertEq,
} from '@conclave/base';
import { VersionPacker } from '../encoding/packed-version.js';
import { Slab } from '../encoding/record.js';
import { type EnginePut, indexRow, rowIsTombstone, versionRow } from '../encoding/rows.js';
import type { StoredVersion } from '../types.js';
import type { WriteCache } from './caches.js';
import type { RevisionChanges } from './revision-changes.js';

/** Estimated memory per row in addition to its bytes. */
const ROW_OVERHEAD_BYTES = 200;

/**
 * The version rows of one batch, ordered by (main, sub). `starts` has the position in `rows` at which
 * each revision starts. A large revision has no entries in `rows`.
 */
class BatchVersions {
  readonly first: Revision;
  readonly rows: EnginePut[] = [];
  readonly starts: number[] = [];
  large: Map<Revision, RevisionChanges> | null = null;
  /** The last revision, or `first - 1` if the batch is empty. */
  last: Revision;
  /** For each gap, the revision that ends it and that revision's index in `starts`. */
  readonly #jumps: { readonly main: Revision; readonly slot: number }[] = [];

  constructor(first: Revision) {
    this.first = first;
    this.last = first - 1;
  }

  /** Starts the next revision, whose rows follow. */
  start(main: Revision): void {
    if (main > this.last + 1) this.#jumps.push({ main, slot: this.starts.length });
    this.starts.push(this.rows.length);
    this.last = main;
  }

  slotOf(main: Revision): number {
    let slot = main - this.first;
    for (const jump of this.#jumps) if (jump.main <= main) slot = jump.slot + main - jump.main;
    return slot;
  }

  mainAt(slot: number): Revision {
    let main = this.first + slot;
    for (const jump of this.#jumps) if (jump.slot <= slot) main = jump.main + slot - jump.slot;
    return main;
  }

  endOf(slot: number): number {
    return this.starts[slot + 1] ?? this.rows.length;
  }

  record(main: Revision, sub: number): Uint8Array | null {
    const slot = this.slotOf(main);
    const start = this.starts[slot];
    if (start === undefined) return null;
    if (start + sub < this.endOf(slot)) return (this.rows[start + sub] as EnginePut).value;
    return this.large?.get(main)?.putRecord(sub) ?? null;
  }

  slice(main: Revision, sub: number, max: number): EngineRow[] {
    const large = this.large?.get(main);
    if (large !== undefined) return large.rows(sub, max);
    const slot = this.slotOf(main);
    const from = (this.starts[slot] as number) + sub;
    return this.rows.slice(from, Math.min(from + max, this.endOf(slot)));
  }
}

export class Overlay {
  /** The sum of the checksums of all added versions, as a signed 32-bit integer. */
  checksum = 0;
  readonly #packer = new VersionPacker();
  #flight: BatchVersions;
  #pending: BatchVersions;
  /** The operations of the pending large revisions, and the index rows that precede them. */
  #largeOps: EngineOp[] = [];
  #others: EngineOp[] = [];
  #pendingBytes = 0;
  #flightBytes = 0;
  #inFlight = false;
  #engineMain: Revision;
  readonly #keys = new Slab();
  #flightDones: (() => void)[] = [];
  #pendingDones: (() => void)[] = [];

  constructor(engineMain: Revision) {
    this.#engineMain = engineMain;
    this.#flight = new BatchVersions(engineMain + 1);
    this.#pending = new BatchVersions(engineMain + 1);
  }

  /** Versions up to this revision are in the engine. */
  get engineMain(): Revision {
    return this.#engineMain;
  }

  get bytes(): number {
    return this.#pendingBytes + this.#flightBytes;
  }

  /** The deletions of large revisions, which `bytes` omits. */
  get deletions(): number {
    let deletions = 0;
    for (const { large } of [this.#flight, this.#pending])
      for (const changes of large?.values() ?? []) deletions += changes.deletions;
    return deletions;
  }

  /** True if nothing is pending or in flight. */
  get isSettled(): boolean {
    const isEmpty = this.#pending.starts.length === 0 && this.#others.length === 0;
    return isEmpty && !this.#inFlight && this.#pendingDones.length === 0;
  }

  /** True if a call of `whenWritten` waits for the next batch. */
  get isAwaited(): boolean {
    return this.#pendingDones.length > 0;
  }

  /** Returns up to `max` rows of a revision, starting at `sub`. */
  rows(main: Revision, sub: number, max: number): readonly EngineRow[] {
    return this.#versions(main).slice(main, sub, max);
  }

  record(main: Revision, sub: number): Uint8Array | null {
    if (main <= this.#engineMain) return null;
    return this.#versions(main).record(main, sub);
  }

  /** Adds a version. Sub revisions count up from 0. */
  add(key: ByteString, version: StoredVersion, record: Uint8Array): void {
    const { main, sub, tombstone } = version;
    const pending = this.#pending;
    const last = pending.last;
    if (sub === 0) {
      assertEq(main, last + 1, 'overlay: revisions have no gap');
      pending.start(main);
    } else {
      assertEq(main, last, 'overlay: a revision is written contiguously');
      assertEq(pending.rows.length - (pending.starts.at(-1) as number), sub, 'subs');
    }
    const row = versionRow(main, sub, tombstone, this.#keys);
    pending.rows.push({ type: 'put', key: row, value: record, crc: version.crc });
    this.#packer.add(key, version);
    this.checksum = (this.checksum + version.crc) | 0;
    this.#pendingBytes += record.length + key.length + ROW_OVERHEAD_BYTES;
  }

  /** Adds a whole revision, which the engine writes in parts. */
  addLarge(changes: RevisionChanges): void {
    const pending = this.#pending;
    assertEq(changes.main, pending.last + 1, 'overlay: revisions have no gap');
    this.#appendIndexRow(this.#largeOps);
    changes.appendOps(this.#largeOps);
    pending.start(changes.main);
    (pending.large ??= new Map()).set(changes.main, changes);
    this.checksum = (this.checksum + changes.checksum) | 0;
    this.#pendingBytes += changes.putBytes + ROW_OVERHEAD_BYTES;
  }

  /** Adds the revision that ends a gap, which has no versions. */
  skipTo(main: Revision): void {
    this.#pending.start(main);
  }

  /** Adds a compaction or metadata row to the next batch. */
  addRow(op: EngineOp): void {
    this.#others.push(op);
    const value = op.type === 'put' ? op.value.length : 0;
    this.#pendingBytes += value + ROW_OVERHEAD_BYTES;
  }

  /** Calls `done` when everything added so far is in the engine. */
  whenWritten(done: () => void): void {
    this.#pendingDones.push(done);
  }

  take(): readonly EngineOp[] {
    assert(!this.#inFlight, 'one batch in flight');
    this.#inFlight = true;
    const flight = this.#pending;
    const ops: EngineOp[] = flight.rows.slice();
    if (flight.large !== null) for (const op of this.#largeOps.splice(0)) ops.push(op);
    this.#appendIndexRow(ops);
    for (const op of this.#others) ops.push(op);
    this.#others = [];
    this.#flight = flight;
    this.#pending = new BatchVersions(flight.last + 1);
    this.#flightBytes = this.#pendingBytes;
    this.#pendingBytes = 0;
    this.#flightDones = this.#pendingDones;
    this.#pendingDones = [];
    return ops;
  }

  /** Completes the batch in flight and moves its records to `cache`. */
  finished(cache: WriteCache): void {
    assert(this.#inFlight, 'a batch is in flight');
    const { last, rows, starts } = this.#flight;
    for (let slot = 0, at = 0; slot < starts.length; slot++) {
      const main = this.#flight.mainAt(slot);
      const start = starts[slot] as number;
      for (const end = this.#flight.endOf(slot); at < end; at++) {
        const row = rows[at] as EnginePut;
        if (!rowIsTombstone(row.key)) cache.add(main, at - start, row.value);
      }
    }
    this.#engineMain = last;
    this.#flight = new BatchVersions(last + 1);
    this.#flightBytes = 0;
    this.#inFlight = false;
    const dones = this.#flightDones;
    this.#flightDones = [];
    for (const done of dones) done();
  }

  /** Appends the index row of the versions that were added since the last one. */
  #appendIndexRow(ops: EngineOp[]): void {
    if (this.#packer.count === 0) return;
    ops.push({ type: 'put', key: indexRow(this.#pending.last), value: this.#packer.take() });
  }

  #versions(main: Revision): BatchVersions {
    return main >= this.#pending.first ? this.#pending : this.#flight;
  }
}
