/** Reports that another cluster has branched from this one, and uploads to the same archive. */
import type { Index } from '@conclave/base';
import type { Named, SegmentName } from '../format/object-names.js';
import { findFork } from '../restore/forks.js';
import { type TimelineCursor, listTimelines } from './open-timeline.js';
import type { UploadContext } from './ports.js';
import { type Steps, TaskSlot, forEachSegment } from './task.js';

const INTERVAL_MS = 60_000;

export class NewerTimelineCheck {
  readonly #context: UploadContext;
  readonly #overtaken: () => void;
  readonly #task = new TaskSlot();
  #isOvertaken = false;
  #nextMs = 0;
  /**
   * The last change before each of the last two checks, the older one first. A copy of this cluster can
   * upload the same indexes a little later, so they are checked twice. An idle cluster then stops checking.
   */
  #checkedIndexes: [Index, Index] = [-1, -1];
  #count = 0;

  /** `overtaken` is called if the timeline has entries that are not in this member's log. */
  constructor(context: UploadContext, overtaken: () => void) {
    this.#context = context;
    this.#overtaken = overtaken;
    this.reset();
  }

  /** Call this while the stream is working. A failed check is repeated after the interval. */
  poll(nowMs: number, cursor: TimelineCursor, lastChangeIndex: Index): void {
    if (nowMs < this.#nextMs || this.#task.isBusy) return;
    const [older, newer] = this.#checkedIndexes;
    if (this.#count === 0 && lastChangeIndex === older) return;
    this.#nextMs = nowMs + INTERVAL_MS;
    const from = older < 0 ? cursor.tail.index : older;
    this.#task.start(this.#check(cursor, from), (failure) => {
      if (failure === null) this.#checkedIndexes = [newer < 0 ? from : newer, lastChangeIndex];
      if (this.#isOvertaken) this.#overtaken();
    });
  }

  reset(): void {
    this.#task.cancel();
    this.#isOvertaken = false;
    this.#nextMs = 0;
    this.#checkedIndexes = [-1, -1];
    this.#setCount(0);
  }

  *#check(cursor: TimelineCursor, from: Index): Steps {
    const own = cursor.timeline;
    const timelines = yield* listTimelines(this.#context);
    // After the archive was emptied, a branch of this timeline can have a lower number.
    const newer = timelines.filter(
      ({ id, number, parentId }) => id !== own.id && (number >= own.number || parentId === own.id),
    );
    if (newer.length > this.#count) {
      this.#context.probe.log('error', 'the backup has a newer timeline than this cluster', {
        timeline: own.number,
        'newer-timelines': newer.map(({ number }) => number).join(),
        advice:
          'another cluster was restored from this backup, and may hold writes that this one lacks; ' +
          'compare the timelines with `conclavectl backup list`',
      });
    }
    this.#setCount(newer.length);
    // A clone of an idle cluster finds nothing amiss when it starts, and continues the same timeline.
    const segments: Named<SegmentName>[] = [];
    yield* forEachSegment(this.#context, own, from, (segment) => segments.push(segment));
    const isAhead = (segments.at(-1)?.index ?? 0) > this.#context.machine.appliedIndex;
    segments.sort((a, b) => a.firstIndex - b.firstIndex);
    cursor.isForked ||= (yield* findFork(this.#context, segments)) !== null;
    this.#isOvertaken = isAhead || cursor.isForked;
  }

  #setCount(count: number): void {
    this.#count = count;
    this.#context.probe.gauge('conclave_archive_newer_timelines', count);
  }
}
