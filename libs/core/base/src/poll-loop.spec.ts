import { PollLoop } from './poll-loop.js';

/** A member whose next poll is due at `dueMs`, with a manual clock. */
class Fixture {
  nowMs = 0;
  dueMs = 100;
  readonly polls: number[] = [];
  readonly late: number[] = [];
  wake: () => void = () => undefined;
  #timers: { atMs: number; task: () => void }[] = [];

  readonly loop = new PollLoop(
    {
      nextPollMs: (wake) => {
        this.wake = wake;
        return this.dueMs;
      },
      poll: () => {
        this.polls.push(this.nowMs);
        this.dueMs = this.nowMs + 100;
      },
    },
    {
      clock: { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs },
      after: (ms, task) => {
        const timer = { atMs: this.nowMs + ms, task };
        this.#timers.push(timer);
        return () => void (this.#timers = this.#timers.filter((one) => one !== timer));
      },
    },
    (lateMs) => void this.late.push(lateMs),
  );

  get waiting(): number {
    return this.#timers.length;
  }

  /** Advances the clock in one step, so timers may fire late. */
  advance(byMs: number): void {
    this.nowMs += byMs;
    const due = this.#timers.filter((timer) => timer.atMs <= this.nowMs);
    this.#timers = this.#timers.filter((timer) => timer.atMs > this.nowMs);
    for (const timer of due) timer.task();
  }
}

test('polls when the member is due, and reports the delay', () => {
  const fixture = new Fixture();
  fixture.loop.start();
  fixture.advance(99);
  expect(fixture.polls).toEqual([]);
  fixture.advance(1);
  fixture.advance(130);
  expect(fixture.polls).toEqual([100, 230]);
  expect(fixture.late).toEqual([0, 30]);
});

test('reschedules its single timer when the member wakes up', () => {
  const fixture = new Fixture();
  fixture.loop.start();
  fixture.advance(20);
  fixture.dueMs = 30;
  fixture.wake();
  expect(fixture.waiting).toBe(1);
  fixture.advance(10);
  expect(fixture.polls).toEqual([30]);
  expect(fixture.waiting).toBe(1);
});

test('does not poll or reschedule after stop', () => {
  const fixture = new Fixture();
  fixture.loop.start();
  fixture.loop.stop();
  fixture.wake();
  expect(fixture.waiting).toBe(0);
  fixture.advance(1_000);
  expect(fixture.polls).toEqual([]);
});
