// Tests that linearizable reads go to the leader under light load, and are balanced under heavy
// load.
import { SESSION_OPEN_METHOD, Status } from '@conclave/base';
import { RangeRequest } from '@conclave/wire';
import {
  type FakeClient,
  FakeCluster,
  type FakeMember,
  type MemberCall,
  type MemberService,
  SeededClock,
} from '../testing/fake-cluster.js';

const RANGE = '/etcdserverpb.KV/Range';
const MANY = 20;
const CLIENTS = 100;

/** Members that respond with their ID, and can be partitioned from the leader without noticing. */
class Readers implements MemberService {
  readonly cutOff = new Set<bigint>();
  /** These members delay Range responses, and respond to everything else immediately. */
  readonly busy = new Set<bigint>();
  /** The member that received each Range, in order. */
  readonly reads: bigint[] = [];
  readonly #clock: SeededClock;

  constructor(clock: SeededClock) {
    this.#clock = clock;
  }

  open(member: FakeMember, call: MemberCall): void {
    call.onMessage = () => {
      const isRead = call.method === RANGE;
      if (isRead) this.reads.push(member.id);
      if (this.cutOff.has(member.id) && call.method !== SESSION_OPEN_METHOD) return;
      const isBusy = isRead && this.busy.has(member.id);
      this.#clock.after(isBusy ? 2_000 : 0, () => {
        call.send(Uint8Array.of(Number(member.id)));
        call.end(Status.OK, '');
      });
    };
  }

  countOf(id: bigint): number {
    return this.reads.filter((each) => each === id).length;
  }
}

function setUp(): { clock: SeededClock; readers: Readers; cluster: FakeCluster } {
  const clock = new SeededClock(1);
  const readers = new Readers(clock);
  const cluster = new FakeCluster(clock, 3, readers, { readsAtLeader: MANY }).upAll();
  clock.run(100);
  return { clock, readers, cluster };
}

/** Issues reads in one event-loop iteration. */
function batch({ cluster }: { cluster: FakeCluster }, count: number): FakeClient[] {
  const request = RangeRequest.encode(RangeRequest.create());
  return Array.from({ length: count }, () => cluster.call(RANGE).request(request));
}

/** Runs closed-loop clients, and returns the highest latency. */
function load(fixture: ReturnType<typeof setUp>, clients: number, ms: number): number {
  const { clock, cluster } = fixture;
  const until = clock.nowMs + ms;
  let longestMs = 0;
  const read = (): void => {
    const fromMs = clock.nowMs;
    const call = cluster.call(RANGE);
    call.onMessage = () => {
      longestMs = Math.max(longestMs, clock.nowMs - fromMs);
      if (clock.nowMs < until) clock.after(0, read);
    };
    call.request(new Uint8Array(0));
  };
  for (let i = 0; i < clients; i++) clock.after(i % 10, read);
  clock.run(ms + 1_000);
  expect(cluster.router.openCalls).toBe(0);
  return longestMs;
}

test('sends reads to the leader under light load', () => {
  const fixture = setUp();
  load(fixture, MANY / 2, 1_000);
  expect(new Set(fixture.readers.reads)).toEqual(new Set([1n]));
});

test('spreads reads over all members under heavy load', () => {
  const fixture = setUp();
  load(fixture, CLIENTS, 1_000);
  const { reads } = fixture.readers;
  for (const id of [1n, 2n, 3n]) {
    expect(fixture.readers.countOf(id) / reads.length).toBeGreaterThan(0.2);
  }
});

test('sends the reads of one iteration to one member', () => {
  const fixture = setUp();
  const { clock, readers } = fixture;
  for (const id of [1n, 2n, 3n]) {
    readers.busy.add(id);
    batch(fixture, MANY);
    clock.run(20);
    expect(new Set(readers.reads.splice(0)).size).toBe(1);
  }
});

test('moves reads away from a follower that cannot reach the leader, until it recovers', () => {
  const fixture = setUp();
  const { clock, readers } = fixture;
  readers.cutOff.add(2n);
  expect(load(fixture, CLIENTS, 1_000)).toBeLessThan(500);
  const before = readers.countOf(2n);
  load(fixture, CLIENTS, 1_000);
  expect(readers.countOf(2n)).toBe(before);
  readers.cutOff.clear();
  clock.run(1_000);
  load(fixture, CLIENTS, 1_000);
  expect(readers.countOf(2n)).toBeGreaterThan(before);
});

test('leaves a slow read at a follower that can reach the leader', () => {
  const fixture = setUp();
  const { clock, readers } = fixture;
  for (const id of [1n, 2n, 3n]) readers.busy.add(id);
  const calls = [batch(fixture, MANY)];
  clock.run(20);
  calls.push(batch(fixture, 1));
  clock.run(3_000);
  expect(calls.flat().every(({ end }) => end?.code === Status.OK)).toBe(true);
  expect(readers.reads).toHaveLength(MANY + 1);
});

test('sends reads to followers while a large range blocks the leader', () => {
  const fixture = setUp();
  const { clock, readers } = fixture;
  readers.busy.add(1n);
  batch(fixture, 1);
  clock.run(200);
  batch(fixture, 1);
  clock.run(200);
  expect(readers.reads[0]).toBe(1n);
  expect(readers.reads[1]).not.toBe(1n);
});
