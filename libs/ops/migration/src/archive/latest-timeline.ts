/** Runs the archive's rule for the latest timeline on an `ArchiveReader`. */
import {
  ARCHIVE_DEFAULTS,
  type LatestTimeline,
  type ReadContext,
  type StoreDone,
  TaskSlot,
  type TimelineCandidate,
  type TimelineName,
  findLatestTimeline,
} from '@conclave/archive';
import {
  type ArchiveReader,
  isDamage,
  objectErrorOf,
  pointText,
  problemOf,
} from './archive-reader.js';

/** The operator must choose a timeline. */
export class AmbiguousTimelines extends Error {
  /** The message without its advice. */
  readonly finding: string;
  /** The timelines that can be restored. */
  readonly numbers: readonly number[];

  constructor(url: string, candidates: readonly TimelineCandidate[]) {
    const ends = candidates.map(
      ({ timeline, last }) =>
        `timeline ${timeline.number} ${last === null ? 'has no full backup' : `ends at ${pointText(last)}`}`,
    );
    const finding = `no timeline holds all changes in ${url}: ${ends.join(', ')}`;
    super(`${finding}. Choose one with --timeline`);
    this.finding = finding;
    this.numbers = candidates.filter(({ last }) => last).map(({ timeline }) => timeline.number);
  }
}

/** Omits the timelines that were abandoned for an earlier one. Throws `AmbiguousTimelines`. */
export async function timelinesUpToLatest(
  archive: ArchiveReader,
): Promise<readonly TimelineName[]> {
  const { timelines, source } = archive;
  if (timelines.length < 2 || source.timeline !== undefined) return timelines;
  const latest = await findLatest(archive);
  if (latest.type === 'none') return timelines;
  if (latest.type === 'ambiguous') throw new AmbiguousTimelines(archive.url, latest.candidates);
  const count = timelines.findIndex(({ id }) => id === latest.timeline.id) + 1;
  for (const { number } of timelines.slice(count)) {
    source.warn?.(`skipping timeline ${number}, which has no restorable changes of its own`);
  }
  return timelines.slice(0, count);
}

function findLatest(archive: ArchiveReader): Promise<LatestTimeline> {
  return new Promise((resolve, reject) => {
    // A failed request abandons the task, so that the caller receives the original error.
    const respond = <T>(request: Promise<T>, done: StoreDone<T>): void =>
      void request.then((value) => done(null, value)).catch(reject);
    const store: ReadContext['store'] = {
      read: (name, done) => respond(readIfIntact(archive, name), done),
      list: (prefix, after, limit, done) => respond(archive.list(prefix, { after, limit }), done),
    };
    function* task() {
      resolve(yield* findLatestTimeline({ store, options: ARCHIVE_DEFAULTS }, archive.timelines));
    }
    new TaskSlot().start(task(), () => undefined);
  });
}

async function readIfIntact(archive: ArchiveReader, name: string): Promise<Uint8Array | null> {
  try {
    return await archive.read(name, (bytes) => bytes);
  } catch (error) {
    if (isDamage(problemOf(objectErrorOf(error)))) return null;
    throw error;
  }
}
