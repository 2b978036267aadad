/**
 * The last successful test restore of the cluster's timeline. It is recorded in the store, so it survives
 * restarts, and every member can tell that the backup is overdue.
 */
import { type Machine } from '@conclave/statemachine';
import {
  TIMELINES_PREFIX,
  type VerificationName,
  formatId,
  parseAll,
  parseTimeline,
  parseVerification,
  verificationName,
  verificationsPrefix,
} from './format/object-names.js';
import { decodeTimelineRecord, encodeRecord } from './format/records.js';
import { ARCHIVE_DEFAULTS, type ArchiveStore } from './upload/ports.js';
import { type Steps, listAll, readObject, wait } from './upload/task.js';

/** A record that is further in the future is ignored, because it would postpone the next test restore. */
const CLOCK_SKEW_MS_MAX = 600_000;

type Store = Pick<ArchiveStore, 'create' | 'read' | 'list' | 'delete'>;

interface TimelineRecord {
  readonly id: string;
  /** Unix time. Null until the timeline's record was read. */
  createdMs: number | null;
  last: VerificationName | null;
}

export class LastVerification {
  readonly #store: Store;
  readonly #machine: Pick<Machine, 'archive'>;
  #timeline: TimelineRecord = { id: '', createdMs: null, last: null };

  constructor(store: Store, machine: Pick<Machine, 'archive'>) {
    this.#store = store;
    this.#machine = machine;
  }

  get last(): VerificationName | null {
    return this.#current().last;
  }

  /** The Unix time since which no test restore has succeeded, or null if the store was not read yet. */
  get unverifiedSinceMs(): number | null {
    const { last, createdMs } = this.#current();
    return last?.timeMs ?? createdMs;
  }

  /** Adds a test restore of this member. `sync` stores it. */
  add(timelineId: string, verification: VerificationName): void {
    if (this.#current().id === timelineId) this.#timeline.last = verification;
  }

  /** Reads the test restores of other members, and stores this member's if it is the last one. */
  *sync(nowMs: number): Steps {
    if (!this.#machine.archive.isOpen) return;
    const timeline = this.#current();
    const store = this.#store;
    const context = { store, options: ARCHIVE_DEFAULTS };
    const all = parseAll(
      yield* listAll(context, verificationsPrefix(timeline.id)),
      parseVerification,
    );
    const isPast = ({ timeMs }: VerificationName): boolean => timeMs <= nowMs + CLOCK_SKEW_MS_MAX;
    const stored = all.findLast(isPast) ?? null;
    const own = timeline.last !== null && isPast(timeline.last) ? timeline.last : null;
    if (own === null || own.timeMs <= (stored?.timeMs ?? 0)) timeline.last = stored;
    else {
      const names = all.map(({ name }) => name);
      yield* wait((done) =>
        store.create(verificationName(timeline.id, own), [encodeRecord({})], done),
      );
      if (names.length > 0) yield* wait((done) => store.delete(names, done));
    }
    if (timeline.last !== null || timeline.createdMs !== null) return;
    const timelines = parseAll(yield* listAll(context, TIMELINES_PREFIX), parseTimeline);
    const name = timelines.find(({ id }) => id === timeline.id)?.name;
    if (name === undefined) return;
    const { createdMs } = decodeTimelineRecord(yield* readObject(context, name));
    timeline.createdMs = Math.min(createdMs ?? nowMs, nowMs);
  }

  #current(): TimelineRecord {
    const id = formatId(this.#machine.archive.timelineId);
    if (this.#timeline.id !== id) this.#timeline = { id, createdMs: null, last: null };
    return this.#timeline;
  }
}
