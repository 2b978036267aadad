import { SnapshotThrottle } from './snapshot-throttle.js';

const RATES = {
  bytesPerSecondMin: 1_000,
  bytesPerSecondMax: 4_000,
  bytesPerWrite: 1,
  secondsMax: 10,
  writesPerSecond: 50,
};

/** Sends 100-byte chunks one at a time, with a manual clock. */
class ThrottledSender {
  nowMs = 1_000;
  index = 0;
  state = 0;
  readonly waits: number[] = [];
  readonly throttle = new SnapshotThrottle(RATES, {
    monotonicMs: () => this.nowMs,
    appliedIndex: () => this.index,
    stateBytes: () => this.state,
    later: (task, ms) => {
      this.waits.push(ms);
      this.nowMs += ms;
      task();
    },
  });

  /** Returns how long it takes to send `chunks` at `writes` per second. */
  send(chunks: number, writes: number): number {
    const startMs = this.nowMs;
    for (let i = 0; i < chunks; i++) {
      const beforeMs = this.nowMs;
      this.throttle.pause(100, () => undefined);
      // Producing a chunk takes 1 ms.
      this.nowMs += 1;
      this.index += ((this.nowMs - beforeMs) * writes) / 1_000;
    }
    return this.nowMs - startMs;
  }
}

test('sends at the configured rate while clients write', () => {
  const sender = new ThrottledSender();
  sender.send(20, 1_000);
  const ms = sender.send(50, 1_000);
  // The time spent producing chunks counts towards the delay.
  expect(ms).toBeGreaterThanOrEqual(4_900);
  expect(ms).toBeLessThan(5_050);
});

test('does not delay chunks without writes', () => {
  const sender = new ThrottledSender();
  sender.send(20, 0);
  sender.waits.length = 0;
  sender.send(50, 0);
  expect(new Set(sender.waits)).toEqual(new Set([0]));
});

test('throttles the first chunks after a long idle period', () => {
  const sender = new ThrottledSender();
  sender.send(20, 0);
  sender.nowMs += 3_600_000;
  sender.waits.length = 0;
  sender.send(2, 1_000);
  expect(Math.min(...sender.waits)).toBeGreaterThan(0);
});

test('scales the rate with the writes, up to the maximum', () => {
  const sender = new ThrottledSender();
  sender.send(20, 2_000);
  expect(sender.send(50, 2_000)).toBeCloseTo(2_500, -2);
  expect(sender.send(200, 100_000)).toBeGreaterThan(4_900);
});

test('exceeds the rate to finish a large state in time', () => {
  const sender = new ThrottledSender();
  sender.state = 50_000;
  sender.send(20, 1_000);
  expect(sender.send(50, 1_000)).toBeLessThan(1_100);
});

test('shares the rate between concurrent transfers', () => {
  const waits: number[] = [];
  const throttle = new SnapshotThrottle(RATES, {
    monotonicMs: () => 1_000,
    appliedIndex: () => 0,
    stateBytes: () => 0,
    later: (_task, ms) => void waits.push(ms),
  });
  for (let i = 0; i < 4; i++) throttle.pause(100, () => undefined);
  expect(waits).toEqual([50, 150, 250, 350]);
});

test('detects within a second that writes have started or stopped', () => {
  const sender = new ThrottledSender();
  sender.send(20, 1_000);
  sender.send(20, 0);
  sender.nowMs += 600;
  sender.send(1, 0);
  expect(sender.waits.at(-1)).toBe(0);
  sender.index += 1_000;
  sender.nowMs += 600;
  sender.send(1, 1_000);
  expect(sender.waits.at(-1)).toBeGreaterThan(0);
});
