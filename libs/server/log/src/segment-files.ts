/**
 * The log's background work on its files: preallocating the next segment, removing old ones, and
 * writing the mark.
 *
 * A write waits for this only if it needs the next segment before that is ready. Files are removed
 * one at a time, oldest first, and never during a read.
 */
import { type DiskFailure, type LogDisk, assert } from '@conclave/base';
import { Segment } from './entry-index.js';
import { segmentName } from './format/segment-header.js';
import { MARK_NAME, type LogMark, encodeMark, markOffset } from './format/mark.js';

export class SegmentFiles {
  readonly #disk: LogDisk;
  readonly #segmentBytes: number;
  /** Called after each background operation, because the log may be waiting for it. */
  readonly #finished: (failure: DiskFailure | null) => void;
  #next: Segment | null = null;
  #creating = false;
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
    return this.#creating || this.#removing;
  }

  /** The preallocated segment, until `take` is called. */
  get next(): Segment | null {
    return this.#next;
  }

  prepare(sequence: number): void {
    if (this.#next !== null || this.#creating) return;
    this.#creating = true;
    const segment = new Segment(sequence, segmentName(sequence));
    this.#disk.create(segment.name, this.#segmentBytes, (failure) => {
      this.#creating = false;
      if (failure === null) this.#next = segment;
      this.#finished(failure);
    });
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

  /** `number` is the number of the mark that was found at startup. */
  constructor(disk: LogDisk, number: number, finished: (failure: DiskFailure | null) => void) {
    this.#disk = disk;
    this.#number = number;
    this.#finished = finished;
  }

  get busy(): boolean {
    return this.#busy;
  }

  /** Whether the last mark that was written, or is being written, is the same as `mark`. */
  covers(mark: Omit<LogMark, 'number'>): boolean {
    return this.#generation === mark.generation && this.#group === mark.group;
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
    this.#disk.write(MARK_NAME, markOffset(numbered), [encodeMark(numbered)], (failure) => {
      this.#busy = false;
      this.#finished(failure);
    });
  }
}
