import { MessageType, type RaftMessage } from '@conclave/wire';
import { Tempo } from './poll-scheduler.js';
import { Timeline } from '../telemetry/timeline.js';

const TICK_MS = 100;

/** A scheduler with a fake Raft node that has fixed `idleTicks` and counts its ticks. */
class Stage {
  readonly raft = {
    isLeader: false,
    idleTicks: 1,
    ticks: 0,
    tick(ticks = 1) {
      this.ticks += ticks;
    },
  };
  readonly tempo: Tempo;
  woken = 0;

  constructor(isLeader: boolean, idleTicks: number, beginMs = 0) {
    this.raft.isLeader = isLeader;
    this.raft.idleTicks = idleTicks;
    this.tempo = new Tempo(TICK_MS, this.raft, new Timeline(), beginMs);
  }

  next(nowMs: number, isWaiting = false): number {
    return this.tempo.nextMs(nowMs, isWaiting, () => void this.woken++);
  }

  /** Returns the number of ticks delivered at `nowMs`. */
  pass(nowMs: number): number {
    const before = this.raft.ticks;
    this.tempo.pass(nowMs);
    return this.raft.ticks - before;
  }

  hear(nowMs: number, ...types: MessageType[]): number {
    const before = this.raft.ticks;
    this.tempo.heard(
      types.map((type) => ({ type }) as RaftMessage),
      nowMs,
    );
    return this.raft.ticks - before;
  }
}

/** A member that became idle at 1,000 ms, the time of its last tick. */
function resting(isLeader: boolean, idleTicks: number): Stage {
  const stage = new Stage(isLeader, idleTicks);
  for (let nowMs = TICK_MS; nowMs <= 1_000; nowMs += TICK_MS) stage.pass(nowMs);
  return stage;
}

test('polls every 10 ms for one second after activity, then as rarely as Raft allows', () => {
  const stage = resting(true, 2.5);
  expect(stage.next(990)).toBe(1_000);
  expect(stage.next(1_000)).toBe(1_250);
});

test('polls on every tick while requests are pending', () => {
  const stage = resting(true, 2.5);
  expect(stage.next(1_030, true)).toBe(1_100);
  expect(stage.pass(1_250)).toBe(1);
});

test('delivers the ticks of a sleep together', () => {
  const stage = resting(true, 2.5);
  expect(stage.pass(stage.next(1_000))).toBe(2);
  expect(stage.pass(stage.next(1_250))).toBe(3);
});

test('wakes an idle member once on activity', () => {
  const stage = resting(true, 2.5);
  stage.next(1_000);
  stage.tempo.stir(1_001);
  stage.tempo.stir(1_002);
  expect(stage.woken).toBe(1);
  expect(stage.next(1_002)).toBe(1_012);
});

test('does not report an interrupted sleep as a stall', () => {
  const stage = resting(true, 2.5);
  stage.next(1_000);
  stage.tempo.stir(1_240);
  expect(stage.tempo.pass(stage.next(1_240))).toBe(0);
});

test('wakes an idle follower on any message except a heartbeat', () => {
  const stage = resting(false, 7);
  stage.next(1_000);
  stage.hear(1_100, MessageType.HEARTBEAT);
  expect(stage.woken).toBe(0);
  stage.hear(1_100, MessageType.HEARTBEAT, MessageType.PRE_VOTE);
  expect(stage.woken).toBe(1);
});

test("delivers a sleeping follower's ticks before a message", () => {
  const stage = resting(false, 7);
  stage.next(1_000);
  expect(stage.hear(1_250, MessageType.HEARTBEAT)).toBe(2);
  expect(stage.hear(1_500, MessageType.HEARTBEAT)).toBe(3);
  expect(stage.pass(1_700)).toBe(2);
});

test('delivers no tick before a message to a follower that polls on every tick', () => {
  const stage = resting(false, 1);
  stage.next(1_000);
  expect(stage.hear(1_130, MessageType.HEARTBEAT)).toBe(0);
  expect(stage.pass(1_130)).toBe(1);
});

test('delivers no ticks to a leader on responses', () => {
  const stage = resting(true, 2.5);
  stage.next(1_000);
  expect(stage.hear(1_120, MessageType.HEARTBEAT_RESPONSE)).toBe(0);
  expect(stage.woken).toBe(0);
});

test('reports a stall and delivers at most the planned ticks', () => {
  const stage = resting(true, 2.5);
  expect(stage.tempo.pass(5_000)).toBe(3_800);
  expect(stage.raft.ticks).toBe(11);
  expect(stage.pass(5_050)).toBe(0);
  expect(stage.tempo.pass(5_100)).toBe(0);
  expect(stage.raft.ticks).toBe(12);
  stage.next(5_100);
  expect(stage.pass(20_000)).toBe(3);
});

test.each([1, 2.5, 7])(
  'delivers a tick at every scheduled poll with %p idle ticks',
  (idleTicks) => {
    // Fractional times exercise floating-point rounding.
    for (let beginMs = 0.1; beginMs < 50; beginMs += 0.1) {
      const stage = new Stage(true, idleTicks, beginMs);
      let nowMs = beginMs + 1_000.3;
      stage.pass(nowMs);
      for (let n = 0; n < 10; n++) {
        nowMs = stage.next(nowMs);
        expect(stage.pass(nowMs)).toBeGreaterThan(0);
      }
    }
  },
);
