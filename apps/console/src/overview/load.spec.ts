import { LoadHistory as MemberHistory, LoadSample } from '@conclave/wire';
import { LoadHistory } from './load.js';

const HOUR_MS = 3_600_000;

/** A member's response. The bucket bounds are 1, 10 and 100 ms. */
function response(startMs: number, endMs: number, ...samples: Partial<LoadSample>[]) {
  const bounds = [1_000, 10_000, 100_000];
  return MemberHistory.create({
    intervalMs: 5_000,
    startMs,
    endMs,
    requestBoundsUs: bounds,
    syncBoundsUs: bounds,
    samples: samples.map((sample) => LoadSample.create({ durationMs: 5_000, ...sample })),
  });
}

test('rates are summed, request percentiles are merged, and the slowest disk is shown', () => {
  const history = new LoadHistory();
  history.add(1n, response(0, 5_000, { reads: [500], writes: [100], syncs: [100] }), 0);
  history.add(2n, response(0, 5_000, { writes: [0, 0, 100], syncs: [0, 100] }), 0);
  const { points, incomplete } = history.merge([1n, 2n]);
  expect(points).toEqual([
    { atMs: 5_000, reads: 100, writes: 40, readMs: 0.99, writeMs: 98.2, diskMs: 9.91 },
  ]);
  expect(incomplete).toEqual([]);
});

test('the first response fills an hour, with zeros for idle intervals', () => {
  const history = new LoadHistory();
  history.add(1n, response(0, HOUR_MS, { timeMs: 5_000, writes: [50] }), 0);
  const { points } = history.merge([1n]);
  expect(points).toHaveLength(720);
  expect(points.slice(0, 3).map(({ writes }) => writes)).toEqual([0, 10, 0]);
  expect(points.at(-1)).toMatchObject({ atMs: HOUR_MS, writes: 0, writeMs: null });
  expect(history.nextSinceMs(1n)).toBe(HOUR_MS);
  history.add(1n, response(5_000, HOUR_MS + 5_000), 0);
  const later = history.merge([1n]).points;
  expect([later.length, later[0]?.writes]).toEqual([720, 10]);
});

test('the chart waits for a member that is one sample behind, and aligns skewed clocks', () => {
  const history = new LoadHistory();
  history.add(1n, response(0, 10_000, { writes: [5] }, { timeMs: 5_000, writes: [5] }), 0);
  history.add(2n, response(HOUR_MS, HOUR_MS + 5_000, { timeMs: HOUR_MS, writes: [5] }), HOUR_MS);
  expect(history.merge([1n, 2n]).points).toMatchObject([{ atMs: 5_000, writes: 2 }]);
});

test('members that stopped responding, restarted or sent no history are reported', () => {
  const history = new LoadHistory();
  history.add(1n, response(0, HOUR_MS), 0);
  history.add(2n, response(0, HOUR_MS / 2), 0);
  history.add(3n, response(HOUR_MS / 2, HOUR_MS), 0);
  const { points, incomplete } = history.merge([1n, 2n, 3n, 4n]);
  expect([points.length, incomplete]).toEqual([720, [2n, 3n, 4n]]);
});
