import { NO_PROBE } from '@conclave/base';
import { ReadQueue } from './read-queue.js';
import { Timeline } from '../telemetry/timeline.js';

function setUp(applied = { index: 0 }, leader = { known: true }) {
  const asked: number[] = [];
  const queue = new ReadQueue({
    ask: (context) => {
      if (leader.known) asked.push(context);
      return leader.known;
    },
    applied: () => applied.index,
    nowMs: () => 0,
    probe: NO_PROBE,
    timeline: new Timeline(),
  });
  const answers: unknown[] = [];
  const read = (deadlineMs = 7_000): (() => void) =>
    queue.add(deadlineMs, (error) => answers.push(error));
  return { queue, asked, answers, read, applied, leader };
}

describe('ReadQueue', () => {
  test('batches reads under one context and completes them once the index is applied', () => {
    const { queue, asked, answers, read } = setUp();
    read();
    read();
    queue.flush(0);
    expect(asked).toEqual([1]);
    queue.confirmed(1, 5, 0);
    expect(answers).toEqual([]);
    queue.applied(4);
    expect(answers).toEqual([]);
    queue.applied(5);
    expect(answers).toEqual([null, null]);
  });

  test('retries with a new context and ignores a response to the old one', () => {
    const { queue, asked, answers, read } = setUp();
    read();
    queue.flush(0);
    queue.poll(499);
    expect(asked).toEqual([1]);
    queue.poll(500);
    expect(asked).toEqual([1, 2]);
    queue.confirmed(1, 0, 0);
    expect(answers).toEqual([]);
    queue.confirmed(2, 0, 0);
    expect(answers).toEqual([null]);
  });

  test('fails dropped reads with leader-changed', () => {
    const { queue, answers, read } = setUp();
    read();
    queue.flush(0);
    queue.dropped([1]);
    expect(answers).toEqual(['leader-changed']);
    expect(queue.size).toBe(0);
  });

  test('queues reads without a leader and requests an index once there is one', () => {
    const { queue, asked, answers, read, leader } = setUp({ index: 9 }, { known: false });
    read();
    queue.flush(0);
    expect(asked).toEqual([]);
    leader.known = true;
    queue.leaderKnown(10);
    queue.confirmed(asked[0] as number, 9, 0);
    expect(answers).toEqual([null]);
  });

  test('times out a read in any stage', () => {
    const { queue, answers, read } = setUp({ index: 0 }, { known: false });
    read(100);
    queue.flush(0);
    queue.poll(100);
    expect(answers).toEqual(['timeout']);
    const confirmed = setUp();
    confirmed.read(100);
    confirmed.queue.flush(0);
    confirmed.queue.confirmed(1, 50, 0);
    confirmed.queue.pollConfirmed(100);
    expect(confirmed.answers).toEqual(['timeout']);
  });

  test('does not complete a cancelled read', () => {
    const { queue, answers, read } = setUp();
    read()();
    queue.flush(0);
    queue.confirmed(1, 0, 0);
    expect(answers).toEqual([]);
    expect(queue.size).toBe(0);
  });
});
