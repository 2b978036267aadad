import { NO_PROBE } from '@conclave/base';
import {
  type TimelineName,
  formatId,
  fullBackupName,
  parseFullBackup,
  parseSegment,
  partName,
  segmentName,
  timelineName,
} from '../format/object-names.js';
import { encodeRecord } from '../format/records.js';
import type { ArchiveStore, UploadContext } from './ports.js';
import { applyRetention } from './retention.js';
import { TaskSlot } from './task.js';

const MAX_AGE_MS = 100;
const [FIRST, SECOND] = [1, 2].map((number) => ({
  number,
  id: formatId(BigInt(number)),
  parentId: null,
})) as [TimelineName, TimelineName];

const IDS = { id: '1', clusterId: '1', memberId: '1', version: '', members: [] };
const NUMBERS = { index: 1, term: 1, revision: 1, compactRevision: -1, createdMs: 1 };
const HEAD = { ...IDS, ...NUMBERS, stateFormat: 1, feature: 9 };

/** Entry N was applied at time N. */
const point = (index: number) => ({ index, term: 1, revision: index, timeMs: index });
const segment = (timeline: TimelineName, firstIndex: number, index: number): string =>
  segmentName(timeline, { ...point(index), firstIndex, entryCrc: 0 });
function full(timeline: TimelineName, index: number): [manifest: string, part: string] {
  const backup = { ...point(index), backupId: formatId(BigInt(index)), parts: 1, part: 0 };
  return [fullBackupName(timeline, backup), partName(timeline, backup)];
}

interface Settings {
  readonly fullBackupsMin?: number;
  /** How far the store's clock is behind the leader's. */
  readonly storeBehindMs?: number;
  /** The retention that the manifests record. */
  readonly recorded?: object;
  /** The last entry of the first timeline that the second one superseded. */
  readonly superseded?: number;
}

function run(own: TimelineName, cutoffMs: number, names: readonly string[], more: Settings = {}) {
  const { fullBackupsMin = 1, storeBehindMs = 0, superseded = 35 } = more;
  const nowMs = cutoffMs + MAX_AGE_MS;
  const deleted: string[] = [];
  const retention = more.recorded ?? { maxAgeMs: MAX_AGE_MS };
  const record = { head: HEAD, rows: 0, retention, supersedes: { [FIRST.id]: superseded } };
  const store: Omit<ArchiveStore, 'check'> = {
    create: (_name, _chunks, done) => done(null),
    read: (name, done) => done(null, name.includes('/overlaps/') ? null : encodeRecord(record)),
    list: (prefix, after, limit, done) => {
      const found = names.filter((n) => n.startsWith(prefix) && n > after && !deleted.includes(n));
      done(null, found.sort().slice(0, limit));
    },
    modifiedMs: (name, done) =>
      done(null, (parseSegment(name) ?? parseFullBackup(name))?.timeMs ?? nowMs - storeBehindMs),
    delete: (some, done) => done(null, void deleted.push(...some.filter((n) => names.includes(n)))),
  };
  const options = { maxAgeMs: MAX_AGE_MS, fullBackupsMin, pageSize: 2 };
  const context = { store, probe: NO_PROBE, options };
  let nextMs = 0;
  function* task() {
    nextMs = nowMs + (yield* applyRetention(context as unknown as UploadContext, own, nowMs));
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

test('parts without a manifest are deleted only once a later backup has expired', () => {
  const [abandoned, unlisted] = [full(FIRST, 5)[1], full(FIRST, 25)[1]];
  expect(run(FIRST, 10, [...ONE_TIMELINE, abandoned, unlisted]).deleted).toEqual([abandoned]);
});

test("nothing expires before the store's clock agrees", () => {
  expect(run(FIRST, 1_000, ONE_TIMELINE, { storeBehindMs: 990 }).deleted).toEqual([]);
});

test('the minimum number of full backups stays, whatever their age', () => {
  const { deleted } = run(FIRST, 1_000, ONE_TIMELINE, { fullBackupsMin: 2 });
  expect(deleted).toEqual([...full(FIRST, 10), ...OLD]);
});

test("another cluster's timeline keeps its longer retention, and changes that only it has", () => {
  const names = [...ONE_TIMELINE, timelineName(SECOND), ...full(SECOND, 50)];
  for (const recorded of [{ maxAgeMs: 5_000 }, { maxAgeMs: 0 }, {}]) {
    expect(run(SECOND, 1_000, names, { recorded }).deleted).toEqual([]);
  }
  const { deleted } = run(SECOND, 1_000, names, { superseded: 22 });
  expect(deleted).toContain(full(FIRST, 20)[0]);
  expect(deleted).not.toContain(full(FIRST, 30)[0]);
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
