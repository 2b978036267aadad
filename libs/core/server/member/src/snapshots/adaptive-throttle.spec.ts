import { LatencyMeter } from '@conclave/replica';
import { AdaptiveThrottle, type ThrottleOptions } from './adaptive-throttle.js';

const MB = 1_000_000;
const CHUNK_BYTES = 250_000;
/** Producing a chunk takes this long, so the full speed is 500 MB/s. */
const CHUNK_MS = 0.5;
const OPTIONS: ThrottleOptions = {
  bytesPerSecondMin: 10 * MB,
  targetSeconds: 30,
};

/** Returns the latency of a request while the sender runs at `rate` MB/s, or null for no request. */
type Load = (rate: number) => number | null;

/** Sends chunks one at a time with a manual clock, and completes one request per chunk. */
class Sender {
  nowMs = 1_000;
  stateBytes = 0;
  /** The time that other work takes in one event-loop iteration. */
  iterationMs = 0;
  /** The most chunks that were sent without yielding. */
  burstMax = 0;
  readonly commits = new LatencyMeter();
  readonly reads = new LatencyMeter();
  readonly #throttle: AdaptiveThrottle;
  #burst = 0;

  constructor(baselineMs: number) {
    this.commits.record(baselineMs);
    this.#throttle = new AdaptiveThrottle(OPTIONS, {
      monotonicMs: () => this.nowMs,
      latencies: () => [this.commits, this.reads],
      stateBytes: () => this.stateBytes,
      later: (task, ms) => {
        this.nowMs += Math.max(ms, this.iterationMs);
        this.#burst = 0;
        task();
      },
    });
  }

  /** Sends for `seconds`, and returns the mean rate in MB/s. */
  send(seconds: number, load: Load, meter = this.commits): number {
    const startMs = this.nowMs;
    let chunks = 0;
    while (this.nowMs - startMs < 1_000 * seconds) {
      const beforeMs = this.nowMs;
      this.nowMs += CHUNK_MS;
      this.burstMax = Math.max(this.burstMax, ++this.#burst);
      this.#throttle.pause(CHUNK_BYTES, () => chunks++);
      const ms = load(CHUNK_BYTES / 1_000 / (this.nowMs - beforeMs));
      if (ms !== null) meter.record(ms);
    }
    return (chunks * CHUNK_BYTES) / 1_000 / (this.nowMs - startMs);
  }
}

test.each<[string, number, Load]>([
  ['there are no requests', 1, () => null],
  ['a low latency rises slightly', 1, () => 4],
  ['the latency was already high', 50, () => 70],
])('runs at full speed if %s', (_name, baselineMs, load) => {
  expect(new Sender(baselineMs).send(2, load)).toBe(500);
});

test.each(['commits', 'reads'] as const)('backs off within a second if %s slow down', (kind) => {
  const sender = new Sender(1);
  sender.send(1, () => 20, sender[kind]);
  expect(sender.send(2, () => 20, sender[kind])).toBeCloseTo(10, 0);
});

test('settles near the highest rate that does not affect clients', () => {
  const sender = new Sender(1);
  const load: Load = (rate) => (rate > 100 ? 20 : 1);
  sender.send(1, load);
  const rate = sender.send(10, load);
  expect(rate).toBeGreaterThan(60);
  expect(rate).toBeLessThan(100);
});

test('returns to full speed when the latency recovers', () => {
  const sender = new Sender(1);
  sender.send(2, () => 20);
  sender.send(2.5, () => 1);
  expect(sender.send(1, () => 1)).toBe(500);
});

test.each([
  [2_400, 80],
  [30_000, 100.7],
])('guarantees a state of %d MB about %d MB/s on a busy event loop', (stateMb, expected) => {
  const sender = new Sender(1);
  sender.stateBytes = stateMb * MB;
  sender.iterationMs = 20;
  for (const latencyMs of [1, 1_000]) {
    expect(sender.send(5, () => latencyMs) / expected).toBeCloseTo(1, 1);
  }
});

test('bounds the burst after a stall', () => {
  const sender = new Sender(1);
  sender.send(1, () => 20);
  sender.nowMs += 4_000;
  sender.send(1, () => 20);
  expect(sender.burstMax).toBeLessThanOrEqual(3);
});

test('takes a new baseline after an idle period', () => {
  const sender = new Sender(1);
  sender.send(1, () => 20);
  sender.nowMs += 6_000;
  for (let i = 0; i < 1_000; i++) sender.commits.record(20);
  expect(sender.send(1, () => 20)).toBe(500);
});

test('shares the rate between concurrent transfers', () => {
  const waits: number[] = [];
  const meter = new LatencyMeter();
  let nowMs = 1_000;
  const throttle = new AdaptiveThrottle(OPTIONS, {
    monotonicMs: () => nowMs,
    latencies: () => [meter],
    stateBytes: () => 0,
    later: (_task, ms) => void waits.push(ms),
  });
  throttle.pause(MB, () => undefined);
  meter.record(20);
  nowMs += 100;
  for (let i = 0; i < 4; i++) throttle.pause(MB, () => undefined);
  expect(waits).toEqual([0, 50, 150, 250, 350]);
});
