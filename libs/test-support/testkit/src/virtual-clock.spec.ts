import { VirtualClock } from './virtual-clock.js';

test('runs tasks in time and insertion order, unless they are canceled', () => {
  const clock = new VirtualClock(100);
  const seen: [string, number][] = [];
  const task = (name: string) => () => void seen.push([name, clock.monotonicMs()]);
  clock.after(20, task('late'));
  clock.after(10, () => clock.after(0, task('of a task')));
  clock.after(10, task('first'));
  clock.after(10, task('never'))();
  clock.run(15);
  expect(seen).toEqual([
    ['first', 110],
    ['of a task', 110],
  ]);
  expect([clock.nowMs, clock.waiting]).toEqual([115, 1]);
});
