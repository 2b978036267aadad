import { SharedBeats } from './beat.js';

const at = (nowMs: number) => ({ monotonicMs: () => nowMs, wallMs: () => 0 });

test('runs tasks with the same period together, regardless of their start time', () => {
  const beats = new SharedBeats();
  const events: string[] = [];
  beats.start(at(100), 1_000, (nowMs) => events.push(`a ${nowMs}`));
  beats.start(at(700), 1_000, (nowMs) => events.push(`b ${nowMs}`));
  for (const nowMs of [900, 1_250, 1_500, 1_950, 2_200]) beats.pass(nowMs);
  expect(events).toEqual(['a 1250', 'b 1250', 'a 2200', 'b 2200']);
});

test('reports how long the process was stalled', () => {
  const beats = new SharedBeats();
  const paused: number[] = [];
  beats.start(at(0), 1_000, (_nowMs, pausedMs) => paused.push(pausedMs));
  beats.pass(1_700);
  beats.pass(9_000);
  expect(paused).toEqual([0, 5_300]);
});

test('does not run a task that another task has stopped', () => {
  const beats = new SharedBeats();
  let count = 0;
  beats.start(at(0), 1_000, () => second.stop());
  const second = beats.start(at(0), 1_000, () => void count++);
  beats.pass(1_000);
  expect(count).toBe(0);
});
