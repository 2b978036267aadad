/**
 * The open log, with group commit: one group is in flight, and the requests that arrive meanwhile
 * form the next one.
 *
 *   append, cutTo, reset -> queue -> group -> one durable write -> index, hard state, cut -> done
 *
 * In the background, the next segment is preallocated, segments before the cut are removed, the
 * mark is written every 100 ms, and an idle log is sealed with an empty group after 50 ms.
 *
 * If a segment is lost or altered, the log continues in a new one, whose header repeats the hard state.
 *
 * Invariants: the readable state (`lastIndex`, `term`, `hardState`, `cut`) is durable. Groups are
 * written in order, one at a time. After the first failure, nothing is written and no callback
 * reports success.
 */
import {
  assert,
  assertDefined,
  assertLe,
  BoundedQueue,
  type DiskFailure,
  type Index,
  type LogDisk,
  type Term,
  isDamage,
} from '@conclave/base';
import type { ConfState, Entry, HardState, SnapshotMeta } from '@conclave/wire';
import { EntryReader, type ReadDone, type Segment } from './entry-index.js';
import { MarkWriter, SegmentFiles } from './segment-files.js';
import type { RecoveredState } from './recovery/recovery.js';
import {
  type QueuedAppend,
  bodyBytes,
  type QueuedCut,
  type RequestDone,
  type GroupInFlight,
  type PublishSegment,
  type QueuedReset,
  QueuedTail,
} from './requests.js';
import { encodeSegmentHeader, type SegmentHeader } from './format/segment-header.js';
import { SegmentWriter } from './segment-writer.js';
import type { AppendRequest, DurableLog, LogOptions, LogSlice } from './types.js';
import { groupSalt } from './format/group.js';
import { MARK_NAME } from './format/mark.js';
import { LogScrub } from './log-scrub.js';

const QUEUE_MAX = 65_536;
/** A group takes requests up to this size. A larger request forms a group of its own. */
const GROUP_BYTES_MAX = 4 * 1024 * 1024;
const IDLE_SEAL_MS = 50;
const FILE_CHECK_MS = 5_000;

export class SegmentedLog implements DurableLog {
  readonly #disk: LogDisk;
  readonly #writer: SegmentWriter;
  readonly #files: SegmentFiles;
  readonly #marks: MarkWriter;
  readonly #reader: EntryReader;
  readonly #scrub: LogScrub;
  readonly #queue = new BoundedQueue<QueuedAppend | QueuedCut | QueuedReset>(QUEUE_MAX);

  #flight: GroupInFlight | null = null;
  #resetting = false;
  readonly #tail: QueuedTail;

  #nowMs: number | null = null;
  #lastWriteMs = 0;
  #inCallbacks = false;
  readonly #later: (() => void)[] = [];
  #failure: DiskFailure | null = null;

  #fileCheckMs = 0;
  #fileChecks = 0;
  #onDamage: (message: string) => void = () => {};

  #closing: RequestDone | null = null;
  #closed = false;

  /** Use `openLog`. */
  constructor(disk: LogDisk, options: LogOptions, recovered: RecoveredState) {
    this.#disk = disk;

    this.#writer = new SegmentWriter(disk, options, recovered);
    const { lastIndex, lastTerm } = this.#writer.index;
    const { hardState, cut } = recovered;
    this.#tail = new QueuedTail(lastIndex, lastTerm, hardState, cut.index, options.entryBytesMax);
    const finished = (failure: DiskFailure | null): void => {
      if (failure !== null) this.#fail(failure);
      else this.#pump();
    };
    this.#files = new SegmentFiles(disk, options.segmentBytes, finished);
    this.#marks = new MarkWriter(disk, recovered.markNumber, finished);
    const released = (segment: Segment, damage: string | null): void => {
      if (this.#closed) return;
      this.#removeBelowCut();
      if (damage === null) return;
      this.#damaged(segment, damage);
      this.#pump();
    };
    this.#reader = new EntryReader(disk, () => this.#writer.index, released);
    this.#scrub = new LogScrub(disk, groupSalt(options), released);
    this.#prepareNext();
    this.#removeBelowCut();
  }

  get firstIndex(): Index {
    return this.#writer.cut.index + 1;
  }

  get lastIndex(): Index {
    return this.#writer.index.lastIndex;
  }

  get hardState(): HardState {
    return this.#writer.hardState;
  }

  get cut(): SnapshotMeta {
    return this.#writer.cut;
  }

  get writtenBytes(): number {
    return this.#writer.writtenBytes;
  }

  get damagedIndex(): Index {
    return this.#writer.index.lastDamagedEntry;
  }

  get #idle(): boolean {
    return this.#queue.length === 0 && this.#flight === null && !this.#resetting;
  }

  term(index: Index): Term | null {
    if (index === this.#writer.cut.index) return this.#writer.cut.term;
    return index < this.#writer.cut.index ? null : this.#writer.index.term(index);
  }

  cutIndexFor(bytes: number): Index {
    return Math.max(this.#writer.cut.index, this.#writer.index.lastEntryBeyond(bytes));
  }

  append(request: AppendRequest, done: RequestDone): void {
    const { hardState, entries } = request;
    this.#tail.append(entries, hardState);
    this.#enqueue({ type: 'append', hardState, entries, done });
  }

  cutTo(index: Index, confState: ConfState, done: RequestDone): void {
    assertLe(index, this.#writer.index.lastIndex, 'cut is within the durable log');
    const term = assertDefined(
      this.#writer.index.term(index),
      'the entry at the cut is in the log',
    );
    this.#tail.cut(index);
    this.#enqueue({ type: 'cut', cut: { index, term, confState }, done });
  }

  reset(cut: SnapshotMeta, publish: PublishSegment, done: RequestDone): void {
    this.#tail.reset(cut);
    this.#enqueue({ type: 'reset', cut, publish, done });
  }

  read(lo: Index, hi: Index, bytesMax: number, done: ReadDone): void {
    assert(lo < hi, 'a read covers at least one entry');
    assert(!this.#closed, 'log is open');
    if (this.#failure !== null || !this.#contains(lo, hi)) {
      this.#later.push(() => done(this.#failure, []));
      return;
    }
    this.#reader.read(lo, hi, bytesMax, (failure, entries) => {
      if (failure !== null && !isDamage(failure)) this.#fail(failure);
      done(this.#failure ?? failure, this.#failure === null ? entries : []);
    });
  }

  readSync(lo: Index, hi: Index, bytesMax: number): readonly Entry[] {
    return this.#contains(lo, hi) ? this.#reader.readSync(lo, hi, bytesMax) : [];
  }

  onDamage(listener: (message: string) => void): void {
    this.#onDamage = listener;
  }

  scrub(done: (slice: LogSlice) => void): void {
    if (this.#closing !== null || this.#failure !== null) {
      const verdict = { type: 'unknown', message: 'the WAL is closed' } as const;
      return done({ verdict, bytes: 0, isLast: true });
    }
    this.#scrub.next(this.#writer.index, (slice) => {
      // Writing the mark is as cheap as verifying it.
      if (slice.isLast) this.#marks.refresh();
      done(slice);
    });
  }

  tick(nowMs: number): void {
    if (this.#nowMs === null) this.#lastWriteMs = this.#fileCheckMs = nowMs;
    this.#nowMs = nowMs;
    this.#runLater();
    if (this.#failure !== null || this.#closed) return;
    if (!this.#writer.sealed && this.#idle && nowMs - this.#lastWriteMs >= IDLE_SEAL_MS)
      this.#seal();
    if (this.#marks.due(nowMs) && !this.#marks.covers(this.#writer.mark())) {
      this.#marks.write(this.#writer.mark(), nowMs);
    }
    if (this.#fileChecks === 0 && nowMs - this.#fileCheckMs >= FILE_CHECK_MS) this.#checkFiles();
  }

  close(done: RequestDone): void {
    assert(this.#closing === null && !this.#closed, 'log is closed once');
    this.#closing = done;
    if (this.#failure === null) this.#checkFiles();
    this.#pump();
  }

  #checkFiles(): void {
    if (this.#disk.findLost === undefined) return;
    this.#fileCheckMs = this.#nowMs ?? 0;
    this.#fileChecks++;
    this.#disk.findLost((failure, names) => {
      this.#fileChecks--;
      if (failure !== null) return this.#fail(failure);
      for (const segment of [...this.#writer.index.segments, this.#files.next]) {
        if (segment !== null && names.includes(segment.name))
          this.#damaged(segment, `WAL segment ${segment.name} was deleted or truncated`);
      }
      if (names.includes(MARK_NAME)) {
        this.#marks.lost();
        this.#onDamage('the WAL mark file was deleted or truncated');
      }
      this.#pump();
    });
  }

  #damaged(segment: Segment, message: string): void {
    if (segment.isDamaged) return;
    segment.isDamaged = true;
    this.#onDamage(message);
  }

  #contains(lo: Index, hi: Index): boolean {
    return lo > this.#writer.cut.index && hi <= this.#writer.index.lastIndex + 1;
  }

  #enqueue(request: QueuedAppend | QueuedCut | QueuedReset): void {
    assert(this.#closing === null && !this.#closed, 'log is open');
    if (this.#failure !== null) {
      this.#later.push(() => request.done(this.#failure));
      return;
    }
    assert(this.#queue.push(request), 'queue of the log is within its bound');
    if (!this.#inCallbacks) this.#pump();
  }

  /** Starts the next write if none is in flight. */
  #pump(): void {
    if (this.#flight !== null || this.#resetting || this.#inCallbacks) return;
    const isOpen = this.#failure === null && !this.#closed;
    if (isOpen) this.#files.renew();
    const first = this.#queue.peek();
    if (first === undefined || this.#failure !== null) {
      if (isOpen && this.#writer.index.active.isDamaged) this.#seal();
      else if (this.#closing !== null) this.#finishClose(this.#closing);
    } else if (first.type === 'reset') this.#startReset(first);
    else this.#writeNext(first);
  }

  #writeNext(first: QueuedAppend | QueuedCut): void {
    let bytes = bodyBytes(first, this.#writer.cut.index);
    const roll = !this.#writer.fits(bytes);
    if (roll && this.#files.next === null) return this.#awaitNext();

    const limit = Math.min(GROUP_BYTES_MAX, this.#writer.bodyBytesMax(roll));
    const requests: (QueuedAppend | QueuedCut)[] = [first];
    this.#queue.shift();
    for (;;) {
      const next = this.#queue.peek();
      if (next === undefined || next.type === 'reset') break;
      const more = bodyBytes(next, this.#writer.cut.index);
      if (bytes + more > limit) break;
      bytes += more;
      this.#queue.shift();
      requests.push(next);
    }
    this.#write(requests, bytes, roll);
  }

  #seal(): void {
    const roll = !this.#writer.fits(0);
    if (roll && this.#files.next === null) this.#awaitNext();
    else this.#write([], 0, roll);
  }

  #write(requests: readonly (QueuedAppend | QueuedCut)[], bodyBytes: number, roll: boolean): void {
    assert(this.#flight === null && this.#failure === null, 'one group in flight');
    const segment = roll ? assertDefined(this.#files.next, 'the next segment is ready') : null;
    const flight = this.#writer.encode(requests, bodyBytes, segment);
    this.#flight = flight;
    this.#disk.write(flight.file, flight.offset, flight.chunks, (failure) =>
      this.#written(failure),
    );
  }

  #written(failure: DiskFailure | null): void {
    const flight = assertDefined(this.#flight, 'a group was in flight');
    this.#flight = null;
    if (failure !== null || this.#failure !== null) {
      const first = this.#failure ?? (failure as DiskFailure);
      for (const request of flight.requests) request.done(first);
      this.#fail(first);
      return;
    }
    this.#writer.commit(flight);
    if (flight.segment !== null) {
      this.#files.take(flight.segment);
      this.#prepareNext();
    }
    if (this.#writer.isNearlyFull) this.#files.expedite();
    this.#lastWriteMs = this.#nowMs ?? 0;
    // Start the next write before running the callbacks. Their appends form the group after it.
    this.#pump();
    this.#runCallbacks(flight.requests);
    this.#removeBelowCut();
  }

  /** Runs the callbacks of durable requests. The requests that they make are written together. */
  #runCallbacks(requests: readonly { readonly done: RequestDone }[]): void {
    this.#inCallbacks = true;
    for (const request of requests) request.done(null);
    this.#inCallbacks = false;
    this.#runLater();
    this.#pump();
  }

  #prepareNext(): void {
    this.#files.prepare(this.#writer.index.active.sequence + 1);
  }

  #awaitNext(): void {
    this.#prepareNext();
    this.#files.expedite();
  }

  /** Removes the segments that are entirely before the cut, except for the active one. */
  #removeBelowCut(): void {
    this.#files.removeNext();
    for (;;) {
      const oldest = this.#writer.index.segments[0] as Segment;
      if (this.#failure !== null || this.#writer.index.segments.length < 2) return;
      if (oldest.count > 0 && oldest.endEntry > this.#writer.cut.index + 1) return;
      this.#files.retire(this.#writer.index.dropOldest());
    }
  }

  #startReset(request: QueuedReset): void {
    const segment = this.#files.next;
    if (segment === null) return this.#awaitNext();
    this.#queue.shift();
    this.#resetting = true;
    const header = this.#writer.resetHeader(segment.sequence, request.cut);
    const failed = (failure: DiskFailure | null): boolean => {
      if (failure === null && this.#failure === null) return false;
      this.#resetting = false;
      this.#fail(this.#failure ?? (failure as DiskFailure));
      request.done(this.#failure);
      return true;
    };
    this.#disk.write(segment.name, 0, [encodeSegmentHeader(header)], (failure) => {
      if (failed(failure)) return;
      request.publish(segment.sequence, (unpublished) => {
        if (failed(unpublished)) return;
        this.#finishReset(segment, header);
        this.#runCallbacks([request]);
      });
    });
  }

  #finishReset(segment: Segment, header: SegmentHeader): void {
    const old = this.#writer.index.segments;
    this.#files.take(segment);
    this.#writer.reset(segment, header);
    this.#resetting = false;
    this.#tail.resetDone();
    this.#prepareNext();
    for (const retired of old) this.#files.retire(retired);
  }

  /** Fails all queued requests. The first failure is permanent. */
  #fail(failure: DiskFailure): void {
    this.#failure ??= failure;
    while (this.#queue.length > 0) this.#queue.shift()?.done(this.#failure);
    this.#pump();
  }

  #finishClose(done: RequestDone): void {
    if (this.#closed) return;
    this.#files.expedite();
    if (this.#files.busy || this.#marks.busy || this.#fileChecks > 0) return;
    if (this.#failure === null) {
      if (!this.#writer.sealed) {
        this.#seal();
        return;
      }
      if (!this.#marks.covers(this.#writer.mark())) {
        this.#marks.write(this.#writer.mark(), this.#nowMs ?? 0);
        return;
      }
    }
    this.#closed = true;
    this.#disk.close((failure) => done(this.#failure ?? failure));
  }

  #runLater(): void {
    while (this.#later.length > 0) (this.#later.shift() as () => void)();
  }
}
