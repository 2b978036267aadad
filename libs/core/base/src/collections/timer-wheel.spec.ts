import { type Timer, TimerWheel } from './timer-wheel.js';

test('timers fire in order and never early, and may clear or set each other', () => {
  const timers = new TimerWheel(10, 0);
  const fired: string[] = [];
  const timer = (name: string, then: () => void = () => {}): Timer => ({
    timerBucket: -1,
    timerFired() {
      fired.push(name);
      then();
    },
  });
  const cleared = timer('cleared');
  const again: Timer = timer('again', () => fired.length < 5 && timers.set(again, 45));
  timers.set(
    timer('b', () => timers.clear(cleared)),
    30,
  );
  timers.set(cleared, 30);
  timers.set(again, 21);
  timers.advance(20);
  expect(fired).toEqual([]);
  timers.advance(30);
  expect(fired).toEqual(['b', 'again']);
  timers.advance(1_000_000);
  expect(fired).toEqual(['b', 'again', 'again']);
  timers.clear(again);
  timers.advance(1_000_000);
  expect(fired).toHaveLength(3);
});
