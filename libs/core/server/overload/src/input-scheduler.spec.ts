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
