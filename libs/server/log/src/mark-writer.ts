/** The minimum interval between writes of the mark. Groups never wait for the mark. */
import type { DiskFailure, LogDisk } from '@conclave/base';
import { MARK_NAME, type LogMark, encodeMark, markOffset } from './format/mark.js';

export const MARK_MS = 100;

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
