import { VirtualLoop } from './testing/virtual-loop.js';

/** Returns the most HTTP requests that one iteration starts, at a time after an exempt one has begun. */
function batchSize(afterMs: number, isBusy: boolean, hasEnded = false, isStorm = true): number {
  const loop = new VirtualLoop();
  const end = loop.input.exemptStarted();
  loop.run(afterMs, () => loop.work(isBusy ? 5 : 0));
  if (hasEnded) end();
  if (isStorm) loop.input.reportDrops();
  let started = 0;
  const task = { run: () => void started++, drop() {}, hasLeft: () => false };
  for (let i = 0; i < 50; i++) loop.input.submit('a:1', 'request', task);
  const first = started;
  loop.run(500);
  expect(started).toBe(50);
  return first;
}

test('in a storm, a busy server starts one HTTP request per iteration while a renewal is late', () => {
  expect(batchSize(500, true)).toBe(1);
});

test.each([
  ['the renewal is recent', 200, true, false],
  ['the renewal has ended', 500, true, true],
  ['the exempt request is a stream', 3_500, true, false],
  ['the server is idle', 500, false, false],
])('it starts all if %s', (_, afterMs, isBusy, hasEnded) => {
  expect(batchSize(afterMs, isBusy, hasEnded)).toBe(50);
});

test('without a storm, a late renewal delays nothing', () => {
  expect(batchSize(500, true, false, false)).toBe(50);
});

// An iteration has time for 19 requests, so the capacity is 1,000, 650 and 480 per second.
test.each([
  [0, 450],
  [10, 280],
  [20, 200],
])('late renewals do not prolong a storm, with %i ms of other work', (otherMs, perSecondAfter) => {
  const loop = new VirtualLoop();
  let [due, renewalMs] = [0, 0];

  /** Each request takes 1 ms, and its client leaves after a second. */
  function offer(ms: number, perSecond: number, hasKernelDrops = false) {
    const result = { served: 0, dropped: 0 };
    loop.run(ms, (elapsedMs) => {
      if (hasKernelDrops) loop.input.reportDrops();
      if (loop.nowMs >= renewalMs) {
        renewalMs = loop.nowMs + 250;
        loop.input.after(1_000, loop.input.exemptStarted());
      }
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
