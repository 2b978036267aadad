import { METRIC_CATALOGUE } from '@conclave/base';
import { LoadRecorder } from './load-recorder.js';
import { MetricRegistry } from './registry.js';

const START_MS = Date.parse('2026-06-01T12:00:00Z');
const HOUR_MS = 3_600_000;

function setUp() {
  const registry = new MetricRegistry(METRIC_CATALOGUE);
  const request = (type: string, seconds: number): void => {
    const labels = { type, success: 'true' };
    registry.series('etcd_server_request_duration_seconds', labels)?.observe(seconds);
  };
  return { registry, request, recorder: new LoadRecorder(registry, START_MS) };
}

test('a sample holds the reads, writes and syncs of its own interval', () => {
  const { registry, request, recorder } = setUp();
  request('Range', 0.0005);
  request('ReadonlyTxn', 0.0005);
  request('Put', 0.003);
  registry.series('etcd_disk_wal_fsync_duration_seconds', undefined)?.observe(0.0015);
  recorder.tick(START_MS + 4_000);
  expect(recorder.history(1).samples).toEqual([]);
  recorder.tick(START_MS + 5_200);
  request('Range', 0.0005);
  recorder.tick(START_MS + 10_000);
  const { samples, requestBoundsUs, endMs } = recorder.history(1);
  expect(samples).toEqual([
    { timeMs: START_MS, durationMs: 5_200, reads: [2], writes: [0, 0, 1], syncs: [0, 1] },
    { timeMs: START_MS + 5_000, durationMs: 4_800, reads: [1], writes: [], syncs: [] },
  ]);
  expect(requestBoundsUs.slice(0, 3)).toEqual([1_000, 2_000, 4_000]);
  expect(endMs).toBe(START_MS + 10_000);
  expect(recorder.history(START_MS + 5_000).samples).toEqual(samples.slice(1));
});

test('a busy member keeps exactly one hour, and an idle member keeps no samples', () => {
  const { request, recorder } = setUp();
  let nowMs = START_MS;
  while (nowMs < START_MS + 2 * HOUR_MS) {
    request('Put', 0.001);
    recorder.tick((nowMs += 1_000));
  }
  expect(recorder.history(1)).toMatchObject({ startMs: nowMs - HOUR_MS, endMs: nowMs });
  expect(recorder.history(1).samples).toHaveLength(720);
  while (nowMs < START_MS + 3 * HOUR_MS) recorder.tick((nowMs += 1_000));
  expect(recorder.history(1)).toMatchObject({ startMs: nowMs - HOUR_MS, samples: [] });
});

test('samples stay in order when the clock is set back', () => {
  const { request, recorder } = setUp();
  for (const seconds of [5, 10, 15, 5, 10]) {
    request('Put', 0.001);
    recorder.tick(START_MS + seconds * 1_000);
  }
  expect(recorder.history(1).samples.map(({ timeMs }) => timeMs - START_MS)).toEqual([0, 5_000]);
});
