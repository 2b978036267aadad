import { LatencyTimeline } from './timeline.js';

describe('Timeline', () => {
  test('returns when an entry was appended, durable and committed', () => {
    const timeline = new LatencyTimeline();
    const first = timeline.appended(1, 3, 100);
    const second = timeline.appended(4, 4, 110);
    timeline.durable(first, 105);
    timeline.committed(2, 107);
    timeline.committed(4, 190);
    timeline.durable(second, 200);
    expect(timeline.entry(2)).toEqual({ appendedMs: 100, durableMs: 105, committedMs: 107 });
    expect(timeline.entry(3)).toEqual({ appendedMs: 100, durableMs: 105, committedMs: 190 });
    expect(timeline.entry(4)).toEqual({ appendedMs: 110, durableMs: 200, committedMs: 190 });
    expect(timeline.entry(5)).toBeNull();
  });

  test('measures the commit latency of entries that were appended in this run', () => {
    const timeline = new LatencyTimeline();
    timeline.committed(5, 90);
    timeline.appended(6, 8, 100);
    timeline.appended(9, 9, 110);
    timeline.committed(8, 112);
    timeline.committed(9, 114);
    expect({ ...timeline.commitLatency }).toEqual({ count: 2, totalMs: 16, recentMs: 8 });
  });

  test('returns the new timestamps of an overwritten index', () => {
    const timeline = new LatencyTimeline();
    timeline.appended(1, 5, 100);
    timeline.appended(6, 9, 110);
    timeline.appended(4, 6, 500);
    expect(timeline.entry(3)?.appendedMs).toBe(100);
    expect(timeline.entry(4)?.appendedMs).toBe(500);
    expect(timeline.entry(6)?.appendedMs).toBe(500);
    expect(timeline.entry(7)).toBeNull();
  });

  test('finds an incomplete write by its start time', () => {
    const timeline = new LatencyTimeline();
    timeline.appended(1, 1, 100);
    const group = timeline.appended(2, 2, 200);
    timeline.durable(group, 203);
    const waiting = { appendedMs: 200, durableMs: 203, committedMs: 0 };
    expect(timeline.entrySince(150)).toEqual(waiting);
    expect(timeline.entrySince(200)).toEqual(waiting);
    expect(timeline.entrySince(201)).toBeNull();
  });

  test('evicts old groups', () => {
    const timeline = new LatencyTimeline();
    const old = timeline.appended(1, 1, 1);
    for (let index = 2; index <= 10_000; index++) {
      timeline.durable(timeline.appended(index, index, index), index + 0.5);
      timeline.committed(index, index + 0.7);
    }
    timeline.durable(old, 77);
    expect(timeline.entry(1)).toBeNull();
    expect(timeline.entry(5_000)).toBeNull();
    const last = { appendedMs: 10_000, durableMs: 10_000.5, committedMs: 10_000.7 };
    expect(timeline.entry(10_000)).toEqual(last);
    expect(timeline.entry(6_000)?.durableMs).toBe(6_000.5);
  });

  test('sums the event-loop stalls in an interval, including one that just ended', () => {
    const timeline = new LatencyTimeline();
    for (const ms of [10, 20, 320, 330, 345]) timeline.polled(ms);
    expect(timeline.stalledMs(0, 350)).toBe(300);
    expect(timeline.stalledMs(120, 350)).toBe(200);
    expect(timeline.stalledMs(330, 350)).toBe(0);
    expect(timeline.stalledMs(0, 845)).toBe(800);
    expect(timeline.stalledMs(800, 845)).toBe(45);
  });

  test.each([
    ['just before the poll that ends it', 319, 299],
    ['just after that poll', 322, 300],
    ['long after it', 350, 0],
    ['before it', 15, 0],
    ['just after its start', 25, 0],
    ['during it', 845, 495],
  ])('returns the preceding stall for a request that arrives %s', (_when, ms, stalled) => {
    const timeline = new LatencyTimeline();
    for (const polledMs of [10, 20, 320, 330, 350]) timeline.polled(polledMs);
    expect(timeline.stalledBeforeMs(ms)).toBe(stalled);
  });
});
