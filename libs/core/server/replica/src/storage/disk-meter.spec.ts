import { DiskMeter } from './disk-meter.js';

function setUp() {
  const log = { lastIndex: 0, writtenBytes: 0 };
  const meter = new DiskMeter(log);
  let nowMs = 0;
  /** Performs writes that each take `ms`, while the event loop polls every `pollMs`. */
  const write = (count: number, ms: number, { pollMs = 10, bytes = 4_096, appends = 1 } = {}) => {
    for (let i = 0; i < count; i++) {
      for (let polls = Math.floor(ms / pollMs); polls > 0; polls--) {
        meter.poll((nowMs += pollMs), true);
      }
      log.lastIndex += appends;
      log.writtenBytes += bytes;
      for (let n = 0; n < appends; n++) meter.appended();
    }
  };
  return { meter, write, idle: (ms: number) => meter.poll((nowMs += ms), false) };
}

test('follows the majority of the recent writes', () => {
  const { meter, write } = setUp();
  write(7, 200);
  expect(meter.latencyMs).toBe(0);
  write(1, 200);
  expect([meter.latencyMs, meter.slowWrites]).toEqual([200, 8]);
  write(15, 10);
  expect([meter.latencyMs, meter.slowWrites]).toEqual([10, 8]);
});

test('does not count the time for which the event loop was busy or idle', () => {
  const { meter, write, idle } = setUp();
  for (let i = 0; i < 15; i++) {
    idle(1_000);
    write(1, 600, { pollMs: 300 });
  }
  expect([meter.latencyMs, meter.slowWrites]).toEqual([20, 0]);
});

test('counts the appends of one write as one sample', () => {
  const { meter, write } = setUp();
  write(8, 200, { appends: 100 });
  expect([meter.latencyMs, meter.slowWrites]).toEqual([200, 8]);
});

test('scales the latency of large writes', () => {
  const { meter, write } = setUp();
  write(15, 80, { bytes: 4 * 1024 * 1024 });
  expect([meter.latencyMs, meter.slowWrites]).toEqual([20, 0]);
});
