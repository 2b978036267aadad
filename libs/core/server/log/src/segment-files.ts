/**
 * The log's background work on its files: preallocating the next segment, removing old ones, and
 * writing the mark.
 *
 * Preallocation is cut short when the segment is about to be needed, so a write waits at most for the
 * creation of a file. Files are removed one at a time, oldest first, and never during a read.
 */
import { type DiskFailure, type LogDisk, assert } from '@conclave/base';
import { Segment } from './entry-index.js';
import { segmentName } from './format/segment-header.js';
import {
  MARK_BYTES,
  MARK_NAME,
  type LogMark,
  encodeMark,
  markOffset,
  sideMarkName,
} from './format/mark.js';

export class SegmentFiles {
  readonly #disk: LogDisk;
  readonly #segmentBytes: number;
  /** Called after each background operation, because the log may be waiting for it. */
  readonly #finished: (failure: DiskFailure | null) => void;
  #next: Segment | null = null;
  #creating: Segment | null = null;
  readonly #retired: Segment[] = [];
  #removing = false;

  constructor(
    disk: LogDisk,
    segmentBytes: number,
    finished: (failure: DiskFailure | null) => void,
  ) {
    this.#disk = disk;
    this.#segmentBytes = segmentBytes;
    this.#finished = finished;
  }

  get busy(): boolean {
    return this.#creating !== null || this.#removing;
  }

  /** The preallocated segment, until `take` is called. */
  get next(): Segment | null {
    return this.#next;
  }

  prepare(sequence: number): void {
    if (this.#next !== null || this.#creating !== null) return;
    const segment = new Segment(sequence, segmentName(sequence));
    this.#creating = segment;
    this.#disk.create(segment.name, this.#segmentBytes, (failure) => {
      this.#creating = null;
      if (failure === null) this.#next = segment;
      this.#finished(failure);
    });
  }

  /** Creates the preallocated segment again if it is damaged. No write to it may be in flight. */
  renew(): void {
    const segment = this.#next;
    if (segment === null || !segment.isDamaged) return;
    this.#next = null;
    this.#creating = segment;
    this.#disk.remove(segment.name, (failure) => {
      this.#creating = null;
      if (failure === null) this.prepare(segment.sequence);
      this.#finished(failure);
    });
  }

  /** Skips the rest of a preallocation in progress. */
  expedite(): void {
    if (this.#creating !== null) this.#disk.expedite?.(this.#creating.name);
  }

  /** Records that the preallocated segment is now in use. */
  take(segment: Segment): void {
    assert(this.#next === segment, 'the segment in use is the prepared one');
    this.#next = null;
  }

  /** Removes the segment's file as soon as it has no readers. */
  retire(segment: Segment): void {
    this.#retired.push(segment);
    this.removeNext();
  }

  /** Removes the next retired segment, unless it has readers. */
  removeNext(): void {
    const segment = this.#retired[0];
    if (this.#removing || segment === undefined || segment.readers > 0) return;
    this.#retired.shift();
    this.#removing = true;
    this.#disk.remove(segment.name, (failure) => {
      this.#removing = false;
      if (failure === null) this.removeNext();
      this.#finished(failure);
    });
  }
}

const MARK_MS = 100;

/** The minimum interval between writes of the mark. Groups never wait for the mark. */
export class MarkWriter {
  readonly #disk: LogDisk;
  readonly #finished: (failure: DiskFailure | null) => void;
  #number: number;
  #group = 0;
  #generation = 0;
  #lastMs = 0;
  #busy = false;
  #isLost = false;
  /** The file of the last mark, and the disk's `copyNumber` when it was chosen. */
  #file = MARK_NAME;
  #copyNumber = 0;
  /** Side files, oldest first. The first `#obsoleteCount` are older than the mark in `mark`. */
  readonly #sideFiles: string[] = [];
  #obsoleteCount = 0;
  #removing = false;

  /** `number` is the number of the mark that was found at startup. */
  constructor(disk: LogDisk, number: number, finished: (failure: DiskFailure | null) => void) {
    this.#disk = disk;
    this.#number = number;
    this.#finished = finished;
  }

  get busy(): boolean {
    return this.#busy || this.#removing;
  }

  /** Whether the last mark that was written, or is being written, is `mark`, in the right file. */
  covers(mark: Omit<LogMark, 'number'>): boolean {
    if (this.#copyNumber !== 0 && this.#disk.copyNumber?.() === 0) return false;
    return this.#generation === mark.generation && this.#group === mark.group;
  }

  /** Causes the mark to be written again, even if the log has not changed. */
  refresh(): void {
    this.#generation = 0;
  }

  /** Causes the next write to create the file again. */
  lost(): void {
    this.#isLost = true;
    this.refresh();
  }

  due(nowMs: number): boolean {
    return !this.#busy && nowMs - this.#lastMs >= MARK_MS;
  }

  /** `mark` must describe durable state. */
  write(mark: Omit<LogMark, 'number'>, nowMs: number): void {
    this.#busy = true;
    this.#lastMs = nowMs;
    this.#group = mark.group;
    this.#generation = mark.generation;
    const numbered: LogMark = { ...mark, number: ++this.#number };
    const done = (failure: DiskFailure | null): void => {
      this.#busy = false;
      if (failure === null && this.#file === MARK_NAME) {
        this.#obsoleteCount = this.#sideFiles.length;
        this.#removeNext();
      }
      this.#finished(failure);
    };
    this.#chooseFile((failure) => {
      if (failure !== null) return done(failure);
      this.#disk.write(this.#file, markOffset(numbered), [encodeMark(numbered)], done);
    });
  }

  /** See `format/mark.ts`. */
  #chooseFile(done: (failure: DiskFailure | null) => void): void {
    if (this.#isLost) {
      [this.#isLost, this.#file, this.#copyNumber] = [false, MARK_NAME, 0];
      return this.#disk.remove(MARK_NAME, (failure) => {
        if (failure !== null) done(failure);
        else this.#disk.create(MARK_NAME, MARK_BYTES, done);
      });
    }
    const copyNumber = this.#disk.copyNumber?.() ?? 0;
    if (copyNumber === this.#copyNumber) return done(null);
    this.#copyNumber = copyNumber;
    this.#file = copyNumber === 0 ? MARK_NAME : sideMarkName(this.#number);
    if (copyNumber === 0) return done(null);
    this.#sideFiles.push(this.#file);
    this.#disk.create(this.#file, MARK_BYTES, done);
  }

  #removeNext(): void {
    if (this.#removing || this.#obsoleteCount === 0) return;
    this.#removing = true;
    this.#obsoleteCount--;
    this.#disk.remove(this.#sideFiles.shift() as string, (failure) => {
      this.#removing = false;
      if (failure === null) this.#removeNext();
      this.#finished(failure);
    });
  }
}
