import { NO_PROBE } from '@conclave/base';
import {
  type TimelineName,
  formatId,
  fullBackupName,
  partName,
  segmentName,
  timelineName,
} from '../format/object-names.js';
import type { ArchiveStore, UploadContext } from './ports.js';
import { applyRetention } from './retention.js';
import { TaskSlot } from './task.js';

const MAX_AGE_MS = 100;
const [FIRST, SECOND] = [1, 2].map((number) => ({
  number,
  id: formatId(BigInt(number)),
  parentId: null,
})) as [TimelineName, TimelineName];

/** Entry N was applied at time N. */
const point = (index: number) => ({ index, term: 1, revision: index, timeMs: index });
const segment = (timeline: TimelineName, firstIndex: number, index: number): string =>
  segmentName(timeline, { ...point(index), firstIndex, entryCrc: 0 });
function full(timeline: TimelineName, index: number): [manifest: string, part: string] {
  const backup = { ...point(index), backupId: formatId(BigInt(index)), parts: 1, part: 0 };
  return [fullBackupName(timeline, backup), partName(timeline, backup)];
}

function run(own: TimelineName, cutoffMs: number, names: readonly string[]) {
  const deleted: string[] = [];
  const store: Partial<ArchiveStore> = {
    list: (prefix, after, limit, done) => {
      const found = names.filter((n) => n.startsWith(prefix) && n > after && !deleted.includes(n));
      done(null, found.sort().slice(0, limit));
    },
    delete: (some, done) => done(null, void deleted.push(...some)),
  };
  const clock = { wallMs: () => cutoffMs + MAX_AGE_MS };
  const context = { store, clock, probe: NO_PROBE, options: { maxAgeMs: MAX_AGE_MS, pageSize: 2 } };
  let nextMs = 0;
  function* task() {
    nextMs = yield* applyRetention(context as unknown as UploadContext, own);
  }
  new TaskSlot().start(task(), (failure) => expect(failure).toBeNull());
  return { deleted, nextMs };
}

const OLD = [segment(FIRST, 11, 12), segment(FIRST, 13, 14), segment(FIRST, 15, 18)];
const ONE_TIMELINE = [
  timelineName(FIRST),
  ...[10, 20, 30].flatMap((index) => full(FIRST, index)),
  ...OLD,
  segment(FIRST, 19, 22),
  segment(FIRST, 23, 35),
];

test('the last full backup before the cutoff stays, with everything after it', () => {
  expect(run(FIRST, 19, ONE_TIMELINE)).toEqual({ deleted: [], nextMs: 20 + MAX_AGE_MS });
  expect(run(FIRST, 29, ONE_TIMELINE).deleted).toEqual([...full(FIRST, 10), ...OLD]);
  const { deleted, nextMs } = run(FIRST, 1_000, ONE_TIMELINE);
  expect(ONE_TIMELINE.filter((name) => !deleted.includes(name))).toEqual([
    timelineName(FIRST),
    ...full(FIRST, 30),
    segment(FIRST, 23, 35),
  ]);
  expect(nextMs).toBe(Number.POSITIVE_INFINITY);
});

test('a damaged full backup does not replace an older one', () => {
  const names = ONE_TIMELINE.filter((name) => name !== full(FIRST, 20)[1]);
  expect(run(FIRST, 29, names).deleted).toEqual([]);
});

test('parts without a manifest are deleted only if a newer backup is complete', () => {
  const [abandoned, inProgress] = [full(FIRST, 25)[1], full(FIRST, 33)[1]];
  expect(run(FIRST, 0, [...ONE_TIMELINE, abandoned, inProgress]).deleted).toEqual([abandoned]);
});

test('an earlier timeline expires once a later one covers the period and it has no newer change', () => {
  const second = (index: number) => [timelineName(SECOND), ...full(SECOND, index)];
  const remains = (own: TimelineName, cutoffMs: number, start: number, name: string): boolean =>
    !run(own, cutoffMs, [...ONE_TIMELINE, ...second(start)]).deleted.includes(name);
  const [newest] = full(FIRST, 30);
  expect(remains(SECOND, 49, 50, newest)).toBe(true);
  expect(remains(SECOND, 34, 32, newest)).toBe(true);
  expect(remains(FIRST, 1_000, 50, newest)).toBe(true);
  expect(remains(FIRST, 1_000, 50, full(SECOND, 50)[0])).toBe(true);
  const { deleted } = run(SECOND, 50, [...ONE_TIMELINE, ...second(50)]);
  expect(deleted.toSorted()).toEqual(ONE_TIMELINE.toSorted());
});
