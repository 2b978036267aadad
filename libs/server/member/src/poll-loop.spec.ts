import { Pulse } from './poll-loop.js';

/** A member whose next poll is due at `dueMs`, with a manual clock. */
class Stage {
  nowMs = 0;
  dueMs = 100;
  readonly beats: number[] = [];
  readonly late: number[] = [];
  stirred: () => void = () => undefined;
  #timers: { atMs: number; task: () => void }[] = [];

  readonly pulse = new Pulse(
    {
      nextBeatMs: (stirred) => {
        this.stirred = stirred;
        return this.dueMs;
      },
      beat: () => {
        this.beats.push(this.nowMs);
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
  pass(byMs: number): void {
    this.nowMs += byMs;
    const due = this.#timers.filter((timer) => timer.atMs <= this.nowMs);
    this.#timers = this.#timers.filter((timer) => timer.atMs > this.nowMs);
    for (const timer of due) timer.task();
  }
}

test('polls when the member is due, and reports the delay', () => {
  const stage = new Stage();
  stage.pulse.start();
  stage.pass(99);
  expect(stage.beats).toEqual([]);
  stage.pass(1);
  stage.pass(130);
  expect(stage.beats).toEqual([100, 230]);
  expect(stage.late).toEqual([0, 30]);
});

test('reschedules its single timer when the member wakes up', () => {
  const stage = new Stage();
  stage.pulse.start();
  stage.pass(20);
  stage.dueMs = 30;
  stage.stirred();
  expect(stage.waiting).toBe(1);
  stage.pass(10);
  expect(stage.beats).toEqual([30]);
  expect(stage.waiting).toBe(1);
});

test('does not poll or reschedule after stop', () => {
  const stage = new Stage();
  stage.pulse.start();
  stage.pulse.stop();
  stage.stirred();
  expect(stage.waiting).toBe(0);
  stage.pass(1_000);
  expect(stage.beats).toEqual([]);
});
