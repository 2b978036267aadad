/** Reports that another cluster has branched from this one, and uploads to the same archive. */
import type { Index } from '@conclave/base';
import type { TimelineName } from '../format/object-names.js';
import { listTimelines } from './open-timeline.js';
import type { UploadContext } from './ports.js';
import { type Steps, TaskSlot, forEachSegment } from './task.js';

const INTERVAL_MS = 60_000;

export class NewerTimelineCheck {
  readonly #context: UploadContext;
  readonly #overtaken: () => void;
  readonly #task = new TaskSlot();
  #isOvertaken = false;
  #nextMs = 0;
  /** The last change before the last check. An idle cluster does not repeat it. */
  #checkedIndex: Index = -1;
  #count = 0;

  /** `overtaken` is called if the timeline has entries that this member has not applied. */
  constructor(context: UploadContext, overtaken: () => void) {
    this.#context = context;
    this.#overtaken = overtaken;
    this.reset();
  }

  /** Call this while the stream is working. A failed check is repeated after the interval. */
  poll(nowMs: number, own: TimelineName, lastChangeIndex: Index): void {
    if (nowMs < this.#nextMs || this.#task.isBusy) return;
    if (this.#count === 0 && lastChangeIndex === this.#checkedIndex) return;
    this.#nextMs = nowMs + INTERVAL_MS;
    this.#task.start(this.#check(own), (failure) => {
      if (failure === null) this.#checkedIndex = lastChangeIndex;
      if (this.#isOvertaken) this.#overtaken();
    });
  }

  reset(): void {
    this.#task.cancel();
    this.#isOvertaken = false;
    this.#nextMs = 0;
    this.#checkedIndex = -1;
    this.#setCount(0);
  }

  *#check(own: TimelineName): Steps {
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
    const { machine } = this.#context;
    yield* forEachSegment(this.#context, own, machine.appliedIndex + 1, ({ index }) => {
      this.#isOvertaken ||= index > machine.appliedIndex;
    });
  }

  #setCount(count: number): void {
    this.#count = count;
    this.#context.probe.gauge('conclave_archive_newer_timelines', count);
  }
}
