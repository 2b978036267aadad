/**
 * The multi-version store. It holds every revision of every key since the last compaction.
 *
 * The in-memory key index holds everything except values. Records (encoded KeyValues) are in the
 * engine, in unfinished batches and in bounded caches. The state machine applies writes one at a
 * time. A write is staged, in slices if it is large, and `commit` makes it visible. The next
 * `takeOps` returns its rows. Reads can start at any time. Each runs in slices at a single revision.
 *
 * Invariants: each write that changes something increments the revision, which never decreases.
 * compactRevision <= revision. Nothing depends on a clock, randomness or cache contents, so the
 * same writes produce the same state, responses and hashes on every member.
 */
import {
  type ByteString,
  type EngineOp,
  type EngineReader,
  type Revision,
  assert,
  assertDefined,
} from '@conclave/base';
import type { Cache, Footprint, ResponseBudget } from '@conclave/memory';
import type { ImportVersion, RangeRequest, TxnRequest } from '@conclave/wire';
import { type CompactionHash, Compactor } from './compactor.js';
import { FORMAT, allRows, initialMeta, metaRow, putMeta } from './encoding/rows.js';
import { FIRST_VERSION, type VersionPosition } from './key-index/key-index.js';
import {
  IndexCheckpoint,
  IndexLoader,
  type LoadMonitor,
  type LoadedIndex,
} from './key-index/stored-index.js';
import {
  type CopyPosition,
  type ReplayResult,
  StoreCopy,
  encodeCopyPosition,
  replay,
} from './migration/live-import.js';
import type { KeyGlob } from './ranges/key-glob.js';
import {
  HASH_BYTES_PER_VERSION,
  HashQueue,
  type ScrubSlice,
  scrubSlice,
} from './read/hash-read.js';
import { HistoryRead, RecordRead, unchangedUntil } from './read/history-read.js';
import { startRange, startRead, startResponse } from './read/range-read.js';
import { ReadTxn, WriteResponseRead } from './read/write-response.js';
import { Overlay } from './records/overlay.js';
import { GAPS_ROW, RevisionGaps } from './revision-gaps.js';
import {
  type KvOptions,
  type KvPorts,
  type StoreState,
  createState,
  historyFloor,
} from './state.js';
import type { MvccStore } from './store.js';
import type {
  AttachedKeys,
  CheckedWriteResult,
  HashResult,
  HistoryQuery,
  HistoryResult,
  KeyRange,
  MvccErrorCode,
  PendingRead,
  RangeResult,
  ResponseResult,
  Version,
  WriteOutcome,
  WriteRequest,
} from './types.js';
import type { UsageTracker } from './usage/usage-tracker.js';
import { WriteTxn, copiedBytes, readAhead } from './write/write-txn.js';
import { IndexReader } from './read/index-reader.js';

/** Measured. The index keeps replacing its buffers with larger ones, and the allocator retains the gaps. */
const FRAGMENTATION = 1.2;

const EMPTY_INDEX = { checkpoint: 0, changes: 0 };

export class KvStore implements MvccStore {
  readonly index: IndexReader;
  readonly #state: StoreState;
  readonly #compactor: Compactor;
  readonly #hashes: HashQueue;
  readonly #checkpoint: IndexCheckpoint;
  #loaded = false;
  /** The copy in progress, if any. The store counts as not loaded during a copy. */
  #copy: StoreCopy | null = null;
  #staged: WriteTxn | null = null;

  constructor(options: Partial<KvOptions>, ports: KvPorts) {
    this.#state = createState(options, ports);
    this.index = new IndexReader(this.#state, () => this.#loaded);
    this.#hashes = new HashQueue(this.#state);
    this.#checkpoint = new IndexCheckpoint(this.#state);
    this.#compactor = new Compactor(this.#state, this.#hashes, this.#checkpoint);
  }

  get revision(): Revision {
    return this.#state.revision;
  }

  get compactRevision(): Revision {
    return this.#state.compactRevision;
  }

  get gaps(): RevisionGaps {
    return this.#state.gaps;
  }

  get keyCount(): number {
    return this.#staged?.keyCount ?? this.#state.index.live;
  }

  get caches(): readonly Cache[] {
    return [this.#state.records, this.#state.responseCache];
  }

  get responses(): ResponseBudget {
    return this.#state.responses;
  }

  /** The memory of the key index, with what a compaction needs in addition. */
  get footprint(): Footprint {
    const { footprint, versions } = this.#state.index;
    const nativeBytes = FRAGMENTATION * footprint.nativeBytes + HASH_BYTES_PER_VERSION * versions;
    return { heapBytes: footprint.heapBytes, nativeBytes };
  }

  get usage(): UsageTracker {
    return this.#state.usage;
  }

  changedSince(revision: Revision): Uint8Array | null {
    return this.gaps.isSkipped(revision) ? null : this.#state.changed.since(revision);
  }

  get writeChecksum(): number {
    return this.#state.records.overlay.checksum;
  }

  /** The number of values that have been read, from memory or from the engine. */
  get valueReads(): number {
    return this.#state.records.lookups;
  }

  get isBatchAwaited(): boolean {
    return this.#state.records.overlay.isAwaited;
  }

  get overlayBytes(): number {
    return this.#state.records.overlay.bytes;
  }

  get unwrittenDeletions(): number {
    return this.#state.records.overlay.deletions;
  }

  /** Must change at the same log entry on every member, because sessions store responses. */
  set etcd37Responses(is37: boolean) {
    this.#state.etcd37Responses = is37;
  }

  get compactionHashes(): readonly CompactionHash[] {
    return this.#compactor.hashes;
  }

  /**
   * Rebuilds the key index from the engine and restarts waiting reads. It must be called before any
   * other method, even for an empty engine. `failure` describes invalid rows.
   */
  load(done: (failure: string | null) => void, monitor?: LoadMonitor): void {
    assert(!this.#loaded, 'load: once, and again after reset');
    const begin = (failure: string | null, loaded: LoadedIndex | null): void => {
      if (failure !== null || loaded === null) return done(failure);
      const { format, copying } = loaded;
      this.#checkpoint.reset(format === null ? EMPTY_INDEX : loaded);
      if (copying === null) this.#begin(loaded);
      else {
        this.#state.records.reset(new Overlay(1));
        this.#copyFrom(copying);
      }
      const { overlay } = this.#state.records;
      if (format === null) for (const row of initialMeta()) overlay.addRow(row);
      else if (format !== FORMAT) overlay.addRow(putMeta('format', FORMAT));
      done(null);
    };
    new IndexLoader(this.#state, begin, monitor).start();
  }

  /**
   * Discards all state before a snapshot is installed. Reads in flight restart after `load`. The
   * revisions are unchanged until then, so that no client sees them decrease.
   */
  reset(): void {
    const state = this.#state;
    this.#loaded = false;
    state.usage.suspend();
    state.reads.suspendAll();
    state.fetchSlots.clear();
    state.index.clear();
    state.responseCache.clear();
    state.changed.begin(Number.POSITIVE_INFINITY);
    state.records.reset(new Overlay(1));
    this.#hashes.clear();
    this.#compactor.cancel();
    this.#staged = null;
    this.#copy = null;
  }

  /** True between `beginCopy` and `openCopy`, when reads wait and writes are not allowed. */
  get isCopying(): boolean {
    return this.#copy !== null;
  }

  /**
   * Returns true if all writes are in the engine, as `beginCopy` and `openCopy` require. Otherwise
   * calls `ready` when the caller should check again.
   */
  settled(ready: () => void): boolean {
    const { records, scheduler } = this.#state;
    if (records.overlay.isSettled) return true;
    // Yield first, so that the batch's other waiters see the store as it was written.
    records.overlay.whenWritten(() => scheduler.yieldTo(ready));
    return false;
  }

  /** Deletes all keys, in the engine too, to replace them with those of another store. */
  beginCopy(): void {
    const state = this.#state;
    assert(state.records.overlay.isSettled, 'beginCopy: settled');
    this.reset();
    this.#compactor.reset(-1, -1);
    this.#checkpoint.reset(EMPTY_INDEX);
    const position = { floor: state.revision, main: 0, sub: 0 };
    const { overlay } = state.records;
    for (const rows of allRows()) overlay.addRow({ type: 'delete-range', ...rows });
    overlay.addRow({ type: 'delete', key: GAPS_ROW });
    for (const row of initialMeta()) overlay.addRow(row);
    overlay.addRow({ type: 'put', key: metaRow('copying'), value: encodeCopyPosition(position) });
    this.#copyFrom(position);
  }

  /** Copies the next versions. Returns false if one is inconsistent with the store. */
  copy(versions: readonly ImportVersion[], acceptsBumpMarker: boolean): boolean {
    return assertDefined(this.#copy, 'copy: after beginCopy').add(versions, acceptsBumpMarker);
  }

  /**
   * Completes the copy. `compactRevision` is that of the source, or -1. Returns false if the copy
   * ends below the revision of the store that it replaces.
   */
  openCopy(compactRevision: Revision): boolean {
    const { records } = this.#state;
    const { floor, main } = assertDefined(this.#copy, 'openCopy: after beginCopy').position;
    assert(records.overlay.isSettled, 'openCopy: settled');
    const revision = Math.max(1, main, compactRevision);
    if (revision < floor) return false;
    this.#copy = null;
    const scheduled = compactRevision > 0 ? compactRevision : -1;
    this.#begin({ revision, scheduled, finished: -1, gaps: RevisionGaps.NONE });
    records.overlay.addRow({ type: 'delete', key: metaRow('copying') });
    if (scheduled > 0) this.#noteCompaction(scheduled);
    return true;
  }

  /** Applies the next revisions of the source store. */
  replay(versions: readonly ImportVersion[], leases: AttachedKeys): ReplayResult {
    assert(this.#loaded, 'replay: after load');
    return replay(this.#state, versions, leases);
  }

  /** Sets the engine for the next `load`. Call it after `reset` or before the first load. */
  attach(engine: EngineReader): void {
    assert(!this.#loaded, 'attach: after reset');
    this.#state.records.engine = engine;
  }

  /** Visits every live key that is attached to a lease, to restore the lessor after a load. */
  leasedKeys(visit: (key: ByteString, lease: bigint) => void): void {
    this.#state.index.leasedKeys(visit);
  }

  range(
    request: RangeRequest,
    done: (result: RangeResult) => void,
    glob?: KeyGlob | null,
    acceptsStream = false,
  ): PendingRead | null {
    return startRange(this.#state, this.#loaded, request, done, glob, acceptsStream);
  }

  readTxn(
    request: TxnRequest,
    done: (result: ResponseResult) => void,
    acceptsStream = false,
  ): PendingRead {
    return startResponse(
      this.#state,
      this.#loaded,
      new ReadTxn(this.#state, request, done),
      acceptsStream,
    );
  }

  readResponse(
    outcome: WriteOutcome,
    done: (result: ResponseResult) => void,
    acceptsStream = false,
  ): PendingRead {
    const read = new WriteResponseRead(this.#state, outcome, done);
    return startResponse(this.#state, this.#loaded, read, acceptsStream);
  }

  /** Evicts slow readers. Call it several times per second. */
  pollResponses(nowMs: number): void {
    this.#state.responses.tick(nowMs);
  }

  afterResponses(resume: () => void): void {
    this.#state.reads.afterResponses(resume);
  }

  readAhead(request: WriteRequest): boolean {
    return this.#loaded && readAhead(this.#state, request);
  }

  copiedBytes(request: WriteRequest): number {
    return copiedBytes(this.#state, request);
  }

  stage(request: WriteRequest, leases: AttachedKeys): void {
    assert(this.#loaded && this.#staged === null, 'stage: after load, and one write at a time');
    this.#staged = new WriteTxn(this.#state, request, leases);
  }

  get isStaging(): boolean {
    return this.#staged !== null;
  }

  get hasMovedLeaseKeys(): boolean {
    return this.#staged?.hasMovedLeaseKeys === true;
  }

  continueStaging(ready: () => void): boolean {
    return assertDefined(this.#staged, 'continueStaging: after stage').advance(ready);
  }

  commit(): CheckedWriteResult {
    const staged = assertDefined(this.#staged, 'commit: after stage');
    this.#staged = null;
    return staged.commit();
  }

  compact(
    revision: Revision,
  ): { readonly ok: true } | { readonly ok: false; readonly code: MvccErrorCode } {
    const state = this.#state;
    assert(this.#staged === null, 'compact: no write is staged');
    if (revision <= state.compactRevision || state.gaps.isSkipped(revision)) {
      return { ok: false, code: 'compacted' };
    }
    if (revision > state.revision) return { ok: false, code: 'future-revision' };
    this.#compactor.schedule(revision, state.compactRevision);
    state.compactRevision = revision;
    this.#noteCompaction(revision);
    return { ok: true };
  }

  /** Skips the revisions between the current one and `end`. The next write gets `end + 1`. */
  addGap(end: Revision): void {
    const state = this.#state;
    assert(this.#loaded && this.#staged === null, 'addGap: after load, and no write is staged');
    assert(end >= state.gaps.writeAfter(state.revision), 'addGap: the gap ends after all others');
    state.gaps = state.gaps.with({ after: state.revision, end }, state.compactRevision);
    state.records.overlay.addRow(state.gaps.row(state.revision));
  }

  /** Advances the revision to the end of the last gap, unless it is already there. */
  crossGap(): void {
    const state = this.#state;
    const gap = state.gaps.next(state.revision);
    if (gap === null) return;
    state.revision = gap.end;
    state.records.overlay.skipTo(gap.end);
    state.records.overlay.addRow(state.gaps.row(gap.end));
  }

  compactionStep(): boolean {
    return this.#compactor.step();
  }

  get droppedVersions(): number {
    return this.#compactor.dropped;
  }

  whenCompacted(revision: Revision, done: () => void): void {
    this.#compactor.whenWritten(revision, done);
  }

  reportCounts(): void {
    this.#state.counts.flush(this.#state.probe);
  }

  takeOps(): readonly EngineOp[] {
    this.reportCounts();
    if (this.#loaded) this.#checkpoint.step();
    return this.#state.records.overlay.take();
  }

  opsDone(): void {
    this.#state.records.opsDone();
  }

  hashKv(revision: Revision, done: (result: HashResult) => void): void {
    const state = this.#state;
    if (!this.#loaded) {
      state.reads.add({ floor: 0, restart: () => this.hashKv(revision, done) });
      return;
    }
    const current = state.revision;
    const cached = revision > 0 ? this.#compactor.hashOf(revision) : null;
    if (cached !== null) {
      const { hash, compactRevision } = cached;
      return done({ ok: true, hash, revision: current, hashRevision: revision, compactRevision });
    }
    const { compactRevision } = state;
    const at = revision === 0 ? current : revision;
    if (state.gaps.isSkipped(at)) done({ ok: false, code: 'compacted' });
    else if (at > current) done({ ok: false, code: 'future-revision' });
    else if (at > 0 && at < compactRevision) done({ ok: false, code: 'compacted' });
    else {
      this.#hashes.add(at, compactRevision, (hash) => {
        if (hash === null) this.hashKv(revision, done);
        else done({ ok: true, hash, revision: current, hashRevision: at, compactRevision });
      });
    }
  }

  /** The engine's finished batches contain exactly the versions up to this revision. */
  get writtenRevision(): Revision {
    return this.#state.records.overlay.engineMain;
  }

  /**
   * Calls `done` when all writes so far are in the engine. It runs inside `opsDone`, before the
   * next batch starts, so an engine snapshot taken there is exactly at `writtenRevision`.
   */
  whenWritten(done: () => void): void {
    this.#state.records.overlay.whenWritten(done);
  }

  /**
   * Computes HashKV at `revision` with the current compact revision, for a backup. `done` receives
   * null if a snapshot is installed first.
   */
  hashAt(revision: Revision, done: (hash: number | null) => void): void {
    if (this.#loaded) this.#hashes.add(revision, this.#state.compactRevision, done);
    else this.#state.scheduler.yieldTo(() => done(null));
  }

  scrub(
    from: VersionPosition | null,
    done: (slice: ScrubSlice | null) => void,
  ): VersionPosition | null {
    if (this.#loaded) return scrubSlice(this.#state, from ?? FIRST_VERSION, done);
    done(null);
    return null;
  }

  get historyFloor(): Revision {
    return historyFloor(this.#state);
  }

  retainHistory(revision: Revision): void {
    if (this.#loaded) this.#state.reads.retain(Math.max(revision, this.historyFloor));
  }

  history(query: HistoryQuery, done: (result: HistoryResult) => void): void {
    startRead(this.#state, this.#loaded, new HistoryRead(this.#state, query, done));
  }

  unchangedUntil(range: KeyRange, from: Revision, keysMax: number): Revision {
    return this.#loaded ? unchangedUntil(this.#state, range, from, keysMax) : from;
  }

  record(version: Version, key: ByteString, done: (kv: Uint8Array | null) => void): void {
    startRead(this.#state, this.#loaded, new RecordRead(this.#state, version, key, done));
  }

  #noteCompaction(revision: Revision): void {
    this.#state.records.overlay.addRow(putMeta('scheduled', revision));
  }

  #copyFrom(position: CopyPosition): void {
    this.#state.revision = position.floor;
    this.#state.compactRevision = -1;
    this.#state.gaps = RevisionGaps.NONE;
    this.#copy = new StoreCopy(this.#state, position);
    this.#state.usage.resume();
  }

  #begin(loaded: Pick<LoadedIndex, 'revision' | 'scheduled' | 'finished' | 'gaps'>): void {
    const state = this.#state;
    state.revision = loaded.revision;
    state.compactRevision = loaded.scheduled;
    // A restore with --bump-revision can move the revision into an uncrossed gap.
    const uncrossed = loaded.gaps.next(loaded.revision);
    state.gaps =
      uncrossed === null
        ? loaded.gaps
        : loaded.gaps.with({ after: loaded.revision, end: uncrossed.end }, -1);
    state.changed.begin(loaded.revision);
    state.records.reset(new Overlay(loaded.revision));
    this.#loaded = true;
    this.#compactor.reset(loaded.scheduled, loaded.finished);
    state.usage.resume();
    state.reads.restartAll();
  }
}
