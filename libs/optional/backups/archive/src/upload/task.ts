/**
 * The uploader's tasks and the steps that they share. A task is a generator that waits for callbacks.
 * Pure packages cannot use promises, and unlike a promise, a task can be cancelled between any two
 * steps.
 */
import {
  Backoff,
  EMPTY_BYTES,
  type Index,
  type LogLevel,
  type Probe,
  type Operation,
  runGenerator,
} from '@conclave/base';
import { type Entry, EntryType, RequestField, requestFieldOf } from '@conclave/wire';
import type { ArchiveOptions, ArchiveStore, StoreDone, UploadContext } from './ports.js';
import { encodeRecord } from '../format/records.js';
import { type Segment, decodeSegment } from '../format/segment.js';
import {
  type Named,
  type SegmentName,
  TIMELINES_PREFIX,
  type TimelineName,
  parseAll,
  parseSegment,
  segmentsFrom,
  timelinePrefix,
} from '../format/object-names.js';

/** Suffices for steps that only read the archive. */
export interface ReadContext {
  readonly store: Pick<ArchiveStore, 'read' | 'list'>;
  readonly options: Pick<ArchiveOptions, 'pageSize'>;
  /** Whether to prove the end of each listing with another request. See `listPage`. */
  readonly confirmsListings?: boolean;
}

export type Steps<T = void> = Generator<Operation, T, unknown>;

/** An expected failure, which ends a task. Any other exception is a bug and stops the process. */
export class TaskFailure extends Error {}

/** Starts `operation` and returns its result, or throws its error as a `TaskFailure`. */
export function* wait<T = void>(operation: (done: StoreDone<T>) => void): Steps<T> {
  const result = yield (resume) =>
    operation((error, value) => resume(error === null ? value : new TaskFailure(error)));
  if (result instanceof TaskFailure) throw result;
  return result as T;
}

/** Runs one task at a time. */
export class TaskSlot {
  #steps: Steps | null = null;

  get isBusy(): boolean {
    return this.#steps !== null;
  }

  /** `done` receives null on success. It is not called if the task is cancelled. */
  start(steps: Steps, done: (failure: TaskFailure | null) => void): void {
    const end = (failure: TaskFailure | null): void => {
      this.#steps = null;
      done(failure);
    };
    this.#steps = steps;
    runGenerator(steps, {
      isCancelled: () => this.#steps !== steps,
      returned: () => end(null),
      threw(error) {
        if (!(error instanceof TaskFailure)) throw error;
        end(error);
      },
    });
  }

  /** Runs the task's `finally` blocks, and ignores the result of its pending operation. */
  cancel(): void {
    const steps = this.#steps;
    this.#steps = null;
    steps?.return();
  }
}

/** A task that keeps failing is logged this often. */
const LOG_INTERVAL_MS = 60_000;

export interface BackoffOptions {
  readonly delayMsMin: number;
  readonly delayMsMax: number;
  /** The log line for a failure. */
  readonly level: LogLevel;
  readonly message: string;
}

/** Delays the retries of a failing task, and limits its log lines. */
export class TaskBackoff extends Backoff {
  readonly #options: BackoffOptions;
  readonly #probe: Probe;
  #loggedMs = 0;

  constructor(options: BackoffOptions, probe: Probe) {
    super(options.delayMsMin, options.delayMsMax);
    this.#options = options;
    this.#probe = probe;
  }

  failed(nowMs: number, error: string): void {
    this.start(nowMs);
    if (this.failures > 1 && nowMs - this.#loggedMs < LOG_INTERVAL_MS) return;
    this.#loggedMs = nowMs;
    this.#probe.log(this.#options.level, this.#options.message, { error });
  }
}

/** Bounds the time for which decoding one read of the log blocks the event loop. */
const SLICE_BYTES = 128 * 1024;

export function sleep(context: UploadContext, ms: number): Steps {
  return wait((done) => context.replica().after(ms, () => done(null)));
}

export function createRecord({ store }: UploadContext, name: string, fields: object): Steps {
  return wait((done) => store.create(name, [encodeRecord(fields)], done));
}

export function readObject({ store }: ReadContext, name: string): Steps<Uint8Array | null> {
  return wait<Uint8Array | null>((done) => store.read(name, done));
}

/** Returns null if the segment is missing or invalid. */
export function* readSegment(context: ReadContext, name: string): Steps<Segment | null> {
  const bytes = yield* readObject(context, name);
  const segment = bytes && decodeSegment(bytes);
  return typeof segment === 'string' ? null : segment;
}

/**
 * Returns the next names after `after`. A page shorter than `pageSize` is the last one.
 *
 * A store or a proxy can end a listing early without an error. The records of the timelines sort after
 * all other objects, so any other listing is complete only if the store returns a name beyond it.
 */
export function* listPage(
  { store, options, confirmsListings }: ReadContext,
  prefix: string,
  after: string,
): Steps<readonly string[]> {
  const list = (within: string, from: string, limit: number): Steps<readonly string[]> =>
    wait<readonly string[]>((done) => store.list(within, from, limit, done));
  const names: string[] = [];
  while (names.length < options.pageSize) {
    names.push(...(yield* list(prefix, names.at(-1) ?? after, options.pageSize - names.length)));
    if (confirmsListings !== true || names.length >= options.pageSize) break;
    const [next] = yield* list('', names.at(-1) ?? (after || prefix), 1);
    if (next === undefined && prefix !== TIMELINES_PREFIX) {
      throw new TaskFailure(`the store returned an incomplete listing of ${prefix}; try again`);
    }
    if (next === undefined || !next.startsWith(prefix)) break;
    names.push(next);
  }
  return names;
}

export function* listAll(context: ReadContext, prefix: string): Steps<string[]> {
  const names: string[] = [];
  for (;;) {
    const page = yield* listPage(context, prefix, names.at(-1) ?? '');
    names.push(...page);
    if (page.length < context.options.pageSize) return names;
  }
}

/**
 * Returns the index up to which the durable log is known to hold committed entries. Entries can be
 * applied before they are durable, and until then the disk may hold others at their indexes.
 */
export function committedInLog({ machine, log }: UploadContext): Index {
  const index = Math.min(machine.appliedIndex, log.lastIndex);
  return log.term(index) === machine.appliedTerm ? index : 0;
}

/** Reads the first entries from `first` to `last`, as they are archived. Empty if they were cut. */
export function* readEntries({ log }: UploadContext, first: Index, last: Index): Steps<Entry[]> {
  const entries = yield* wait<readonly Entry[]>((done) =>
    log.read(first, last + 1, SLICE_BYTES, (failure, read) => done(failure?.message ?? null, read)),
  );
  return entries.map(withoutToken);
}

/** A login changes no replicated state, and its entry holds a token that may still be valid. */
function withoutToken(entry: Entry): Entry {
  const isLogin =
    entry.type === EntryType.NORMAL && requestFieldOf(entry.data) === RequestField.AUTHENTICATE;
  return isLogin ? { ...entry, data: EMPTY_BYTES } : entry;
}

/** Visits the segments that end at or after `index`, in order. */
export function* forEachSegment(
  context: ReadContext,
  timeline: TimelineName,
  index: Index,
  visit: (segment: Named<SegmentName>) => void,
): Steps {
  for (let after = segmentsFrom(timeline, index); ;) {
    const page = yield* listPage(context, timelinePrefix(timeline, 'changes'), after);
    for (const segment of parseAll(page, parseSegment)) visit(segment);
    if (page.length < context.options.pageSize) return;
    after = page.at(-1) as string;
  }
}
