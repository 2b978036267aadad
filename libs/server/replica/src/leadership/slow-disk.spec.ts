import { SlowDiskDetector } from './slow-disk.js';

/** Returns the seconds until the detector triggers, or null if it does not within `seconds`. */
function secondsToTrigger(
  disk: SlowDiskDetector,
  fromMs: number,
  seconds: number,
  writeMs: readonly number[],
) {
  for (let s = 0; s < seconds; s++) {
    for (const ms of writeMs) disk.recordWrite(ms);
    if (disk.poll(fromMs + s * 1_000)) return s;
  }
  return null;
}

const OPTIONS = { limitMs: 100, windows: 10 };

test('triggers after ten consecutive seconds of slow writes, but not nine', () => {
  expect(secondsToTrigger(new SlowDiskDetector(OPTIONS), 0, 20, [200, 150])).toBe(9);
  const disk = new SlowDiskDetector(OPTIONS);
  expect(secondsToTrigger(disk, 0, 9, [200])).toBeNull();
  expect(secondsToTrigger(disk, 9_000, 1, [5])).toBeNull();
  expect(secondsToTrigger(disk, 10_000, 9, [200])).toBeNull();
});

test('triggers on 2% slow writes, but not 1%', () => {
  const fast = new Array<number>(99).fill(1);
  expect(secondsToTrigger(new SlowDiskDetector(OPTIONS), 0, 30, [...fast, 500])).toBeNull();
  expect(secondsToTrigger(new SlowDiskDetector(OPTIONS), 0, 30, [...fast, 500, 500])).toBe(9);
});

test('does not trigger on an idle disk', () => {
  expect(secondsToTrigger(new SlowDiskDetector(OPTIONS), 0, 60, [])).toBeNull();
});

test('backs off exponentially while the disk stays slow', () => {
  const disk = new SlowDiskDetector(OPTIONS);
  expect(secondsToTrigger(disk, 0, 20, [200])).toBe(9);
  expect(secondsToTrigger(disk, 10_000, 500, [200])).toBe(59);
  expect(secondsToTrigger(disk, 70_000, 500, [200])).toBe(119);
  // A healthy period resets the backoff to one minute.
  expect(secondsToTrigger(disk, 190_000, 300, [1])).toBeNull();
  expect(secondsToTrigger(disk, 490_000, 500, [200])).toBe(9);
  expect(secondsToTrigger(disk, 500_000, 500, [200])).toBe(59);
});
