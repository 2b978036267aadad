import { MessageType, type RaftMessage } from '@conclave/wire';
import { PollScheduler } from './poll-scheduler.js';
import { LatencyRecorder } from '../telemetry/latency-recorder.js';

const TICK_MS = 100;

/** A scheduler with a fake Raft node that has fixed `idleTicks` and counts its ticks. */
class Fixture {
  readonly raft = {
    isLeader: false,
    idleTicks: 1,
    ticks: 0,
    tick(ticks = 1) {
      this.ticks += ticks;
    },
  };
  readonly scheduler: PollScheduler;
  woken = 0;

  constructor(isLeader: boolean, idleTicks: number, beginMs = 0) {
    this.raft.isLeader = isLeader;
    this.raft.idleTicks = idleTicks;
    this.scheduler = new PollScheduler(TICK_MS, this.raft, new LatencyRecorder(), beginMs);
  }

  next(nowMs: number, isWaiting = false, deadlineMs = Infinity): number {
    return this.scheduler.nextMs(nowMs, isWaiting, () => void this.woken++, deadlineMs);
  }

  /** Returns the number of ticks delivered at `nowMs`. */
  advance(nowMs: number): number {
    const before = this.raft.ticks;
    this.scheduler.advance(nowMs);
    return this.raft.ticks - before;
  }

  receive(nowMs: number, ...types: MessageType[]): number {
    const before = this.raft.ticks;
    this.scheduler.beforeMessages(
      types.map((type) => ({ type }) as RaftMessage),
      nowMs,
    );
    return this.raft.ticks - before;
  }
}

/** A member that became idle at 1,000 ms, the time of its last tick. */
function idle(isLeader: boolean, idleTicks: number): Fixture {
  const fixture = new Fixture(isLeader, idleTicks);
  for (let nowMs = TICK_MS; nowMs <= 1_000; nowMs += TICK_MS) fixture.advance(nowMs);
  fixture.next(990);
  fixture.scheduler.polled(1_000);
  return fixture;
}

test('polls every 10 ms for one second after the start, then as rarely as Raft allows', () => {
  const fixture = idle(true, 2.5);
  expect(fixture.next(990)).toBe(1_000);
  expect(fixture.next(1_000)).toBe(1_250);
});

test('polls on every tick while requests are pending', () => {
  const fixture = idle(true, 2.5);
  expect(fixture.next(1_030, true)).toBe(1_100);
  expect(fixture.advance(1_250)).toBe(1);
});

test('delivers the ticks of a sleep together', () => {
  const fixture = idle(true, 2.5);
  expect(fixture.advance(fixture.next(1_000))).toBe(2);
  expect(fixture.advance(fixture.next(1_250))).toBe(3);
});

test('wakes an idle member once on activity', () => {
  const fixture = idle(true, 2.5);
  fixture.next(1_000);
  fixture.scheduler.markActive(1_001);
  fixture.scheduler.markActive(1_002);
  expect(fixture.woken).toBe(1);
  expect(fixture.next(1_002)).toBe(1_100);
});

/** A member that has just polled at 1,000 ms, and had a request then. */
function active(): Fixture {
  const fixture = idle(true, 2.5);
  fixture.scheduler.markActive(1_000);
  return fixture;
}

test('polls an active member at its next tick or deadline, but not within 10 ms of a poll', () => {
  const fixture = active();
  expect([Infinity, 1_040, 1_000].map((ms) => fixture.next(1_000, true, ms))).toEqual([
    1_100, 1_040, 1_010,
  ]);
});

test('wakes an active member only for a deadline before its planned poll', () => {
  const fixture = active();
  fixture.next(1_000);
  fixture.scheduler.markActive(1_010);
  fixture.scheduler.pollBy(8_000, 1_010);
  expect(fixture.woken).toBe(0);
  fixture.scheduler.pollBy(1_030, 1_010);
  expect(fixture.woken).toBe(1);
});

test.each([
  ['an election', (scheduler: PollScheduler) => scheduler.markAlert(1_130)],
  ['a late poll', (scheduler: PollScheduler) => scheduler.polled(1_130)],
])('polls every 10 ms after %s', (_name, event) => {
  const fixture = active();
  fixture.next(1_000);
  event(fixture.scheduler);
  fixture.advance(1_130);
  expect(fixture.next(1_130)).toBe(1_140);
});

test('does not report an interrupted sleep as a stall', () => {
  const fixture = idle(true, 2.5);
  fixture.next(1_000);
  fixture.scheduler.markActive(1_240);
  expect(fixture.scheduler.advance(fixture.next(1_240))).toBe(0);
});

test('wakes an idle follower on any message except a heartbeat', () => {
  const fixture = idle(false, 7);
  fixture.next(1_000);
  fixture.receive(1_100, MessageType.HEARTBEAT);
  expect(fixture.woken).toBe(0);
  fixture.receive(1_100, MessageType.HEARTBEAT, MessageType.PRE_VOTE);
  expect(fixture.woken).toBe(1);
});

test("delivers a sleeping follower's ticks before a message", () => {
  const fixture = idle(false, 7);
  fixture.next(1_000);
  expect(fixture.receive(1_250, MessageType.HEARTBEAT)).toBe(2);
  expect(fixture.receive(1_500, MessageType.HEARTBEAT)).toBe(3);
  expect(fixture.advance(1_700)).toBe(2);
});

test('delivers no tick before a message to a follower that polls on every tick', () => {
  const fixture = idle(false, 1);
  fixture.next(1_000);
  expect(fixture.receive(1_130, MessageType.HEARTBEAT)).toBe(0);
  expect(fixture.advance(1_130)).toBe(1);
});

test('delivers no ticks to a leader on responses', () => {
  const fixture = idle(true, 2.5);
  fixture.next(1_000);
  expect(fixture.receive(1_120, MessageType.HEARTBEAT_RESPONSE)).toBe(0);
  expect(fixture.woken).toBe(0);
});

test('reports a stall and delivers at most the planned ticks', () => {
  const fixture = idle(true, 2.5);
  expect(fixture.scheduler.advance(5_000)).toBe(3_800);
  expect(fixture.raft.ticks).toBe(11);
  expect(fixture.advance(5_050)).toBe(0);
  expect(fixture.scheduler.advance(5_100)).toBe(0);
  expect(fixture.raft.ticks).toBe(12);
  fixture.next(5_100);
  expect(fixture.advance(20_000)).toBe(3);
});

test.each([1, 2.5, 7])(
  'delivers a tick at every scheduled poll with %p idle ticks',
  (idleTicks) => {
    // Fractional times exercise floating-point rounding.
    for (let beginMs = 0.1; beginMs < 50; beginMs += 0.1) {
      const fixture = new Fixture(true, idleTicks, beginMs);
      let nowMs = beginMs + 1_000.3;
      fixture.advance(nowMs);
      for (let n = 0; n < 10; n++) {
        nowMs = fixture.next(nowMs);
        expect(fixture.advance(nowMs)).toBeGreaterThan(0);
      }
    }
  },
);

test('an isolated read makes an idle member tick until it ends, and a second one activates it', () => {
  const member = idle(false, 7);
  expect(member.next(1_000)).toBe(1_700);
  member.scheduler.markRead(1_010);
  expect([member.woken, member.next(1_010, true)]).toEqual([1, 1_100]);
  member.advance(1_100);
  expect(member.next(1_100)).toBe(1_800);
  member.scheduler.markRead(1_150);
  expect([member.woken, member.scheduler.isIdle]).toEqual([2, false]);
});
