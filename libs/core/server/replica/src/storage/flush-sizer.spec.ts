import { FlushSizer } from './flush-sizer.js';

const FULL_BYTES = 32e6;

/** Returns the limit after 40 flushes, each of which an append waits for if the disk is shared. */
function settle(sizer: FlushSizer, megabytesPerSecond: number, syncMs: number, isShared = true) {
  for (let i = 0; i < 40; i++) {
    const bytes = Math.min(sizer.bytesMax, FULL_BYTES);
    const transferMs = bytes / megabytesPerSecond / 1_000;
    sizer.appended(syncMs);
    sizer.flushStarted();
    sizer.appended(syncMs + (isShared ? transferMs : 0));
    sizer.flushEnded(bytes, transferMs + 4 * syncMs);
  }
  return Math.round(Math.min(sizer.bytesMax, FULL_BYTES));
}

test.each([
  ['a fast disk', 2_000, 1, true, FULL_BYTES],
  ['a disk with slow syncs', 500, 300, true, FULL_BYTES],
  ['a slow disk without the log', 5, 1, false, FULL_BYTES],
  ['a slow disk', 5, 1, true, 125_000],
  ['a slow disk with slow syncs', 5, 15, true, 300_000],
  ['a very slow disk', 0.1, 1, true, 64 * 1024],
])('the size of a flush on %s', (_name, speed, syncMs, isShared, bytes) => {
  expect(settle(new FlushSizer(), speed, syncMs, isShared)).toBe(bytes);
});

test('follows a disk that is throttled and recovers', () => {
  const sizer = new FlushSizer();
  const limits = [2_000, 5, 2_000].map((speed) => settle(sizer, speed, 1));
  expect(limits).toEqual([FULL_BYTES, 125_000, FULL_BYTES]);
});

test('rarely exceeds the burst that a throttled volume allows', () => {
  const sizer = new FlushSizer();
  const delays = Array.from({ length: 100 }, () => {
    const ms = Math.max(0, sizer.bytesMax - 1e6) / 5_000;
    sizer.flushStarted();
    sizer.flushEnded(sizer.bytesMax, ms);
    return ms;
  });
  expect(delays.filter((ms) => ms > 200)).toHaveLength(1);
});

test('a small periodic flush does not lower the limit', () => {
  const sizer = new FlushSizer();
  settle(sizer, 2_000, 1);
  sizer.flushStarted();
  sizer.flushEnded(1_000, 900);
  sizer.flushStarted();
  sizer.flushEnded(1e6, 20);
  expect(sizer.bytesMax).toBeGreaterThanOrEqual(FULL_BYTES);
});

test('one burst of CPU time does not enlarge the flushes of a slow disk', () => {
  const sizer = new FlushSizer();
  const bytes = settle(sizer, 5, 1);
  sizer.appended(1);
  sizer.flushStarted();
  sizer.flushEnded(bytes, 25, 0.9);
  expect(sizer.bytesMax).toBeCloseTo(bytes);
});

test('a busy member does not mistake its own delays for a slow disk', () => {
  const sizer = new FlushSizer();
  for (let i = 0; i < 10; i++) {
    sizer.flushStarted();
    sizer.appended(150);
    sizer.flushEnded(sizer.bytesMax, 400, 0.9);
    sizer.appended(5);
  }
  expect(sizer.bytesMax).toBeGreaterThanOrEqual(FULL_BYTES);
});
