import { VirtualLoop } from './testing/virtual-loop.js';

// An iteration has time for 19 requests, so the capacity is 1,000, 650 and 480 per second.
test.each([
  [0, 450],
  [10, 280],
  [20, 200],
])('a storm does not outlast its load, with %i ms of other work', (otherMs, perSecondAfter) => {
  const loop = new VirtualLoop();
  let due = 0;

  /** Each request takes 1 ms, and its client leaves after a second. */
  function offer(ms: number, perSecond: number, hasKernelDrops = false) {
    const result = { served: 0, dropped: 0 };
    loop.run(ms, (elapsedMs) => {
      if (hasKernelDrops) loop.input.reportDrops();
      loop.work(otherMs);
      for (due += (perSecond * elapsedMs) / 1_000; due >= 1; due--) {
        const deadlineMs = loop.nowMs + 1_000;
        loop.input.submit('a:1', 'request', {
          run() {
            result.served++;
            loop.work(1);
          },
          drop: () => void result.dropped++,
          hasLeft: () => loop.nowMs > deadlineMs,
        });
      }
    });
    return result;
  }

  expect(offer(5_000, 2_000, true).dropped).toBeGreaterThan(1_000);
  offer(9_000, perSecondAfter);
  const { served, dropped } = offer(10_000, perSecondAfter);
  expect(dropped).toBe(0);
  expect(served).toBeGreaterThan(9.5 * perSecondAfter);
  expect(loop.overloaded.get('connection')).toBe(0);
});
