import { MomentsResponse } from '@conclave/wire';
import { sliderMarks, shortTime, stepOf, buildTimeline } from './timeline.js';

const NOON = new Date(2026, 11, 24, 12).getTime();
const MINUTE = 60_000;

function response(
  revision: number,
  compactRevision: number,
  moments: readonly (readonly [revision: number, minutes: number])[],
): MomentsResponse {
  return MomentsResponse.create({
    header: { clusterId: 1n, memberId: 1n, revision, raftTerm: 1 },
    compactRevision,
    moments: moments.map(([at, minutes]) => ({
      revision: at,
      timeMs: NOON + minutes * MINUTE,
      skipped: 0,
    })),
  });
}

test('spans the oldest to the latest revision, even if their times are unknown', () => {
  const { moments, isCompacted } = buildTimeline(
    response(50, 0, [
      [10, -30],
      [40, -5],
    ]),
  );
  expect(moments).toEqual([
    { revision: 1, timeMs: 0 },
    { revision: 10, timeMs: NOON - 30 * MINUTE, skipped: 0 },
    { revision: 40, timeMs: NOON - 5 * MINUTE, skipped: 0 },
    { revision: 50, timeMs: 0 },
  ]);
  expect(isCompacted).toBe(false);
  expect(buildTimeline(response(1, 0, [])).moments).toEqual([{ revision: 1, timeMs: 0 }]);
});

test('excludes compacted revisions, and keeps the time of the oldest retained one', () => {
  const { moments, isCompacted } = buildTimeline(
    response(40, 20, [
      [10, -30],
      [30, -9],
      [40, -5],
    ]),
  );
  expect(moments.map(({ revision }) => revision)).toEqual([20, 30, 40]);
  expect(moments[0]?.timeMs).toBe(NOON - 30 * MINUTE);
  expect(isCompacted).toBe(true);
});

test('maps revisions to steps', () => {
  const timeline = buildTimeline(
    response(40, 0, [
      [10, -30],
      [20, -20],
      [40, -5],
    ]),
  );
  expect([1, 9, 10, 39, 40, 99].map((revision) => stepOf(timeline, revision))).toEqual([
    0, 0, 1, 2, 3, 3,
  ]);
});

test('formats times as briefly as possible', () => {
  const at = (...date: [number, number, number, number, number]): string =>
    shortTime(new Date(...date).getTime(), NOON);
  expect(at(2026, 11, 24, 9, 5)).toBe('09:05');
  expect(at(2026, 11, 21, 9, 5)).toBe('Mon 09:05');
  expect(at(2026, 10, 3, 9, 5)).toBe('3 Nov 09:05');
});

test('positions marks at their steps, without duplicates', () => {
  const timeline = buildTimeline(
    response(4, 0, [
      [1, -60],
      [2, -60],
      [3, -30],
      [4, -1],
    ]),
  );
  expect(sliderMarks(timeline, 4, NOON)).toEqual([
    { percent: 0, text: '11:00' },
    { percent: 200 / 3, text: '11:30' },
    { percent: 100, text: 'now' },
  ]);
  expect(sliderMarks(buildTimeline(response(1, 0, [])), 4, NOON)).toEqual([]);
});
