// Linearizable reads stay with the leader while there are few, and are shared out when there are many.
import { SESSION_OPEN_METHOD, Status } from '@conclave/base';
import { RangeRequest } from '@conclave/wire';
import {
  type ClientSide,
  FakeCluster,
  type FakeMember,
  type MemberCall,
  type MemberService,
  SeededClock,
} from '../testing/fake-cluster.js';

const RANGE = '/etcdserverpb.KV/Range';
const MANY = 20;
const CLIENTS = 100;

/** Members that tell who answered, and may be cut off from their leader without knowing it. */
class Readers implements MemberService {
  readonly cutOff = new Set<bigint>();
  /** These answer reads of keys after a long time, and all else at once. */
  readonly busy = new Set<bigint>();
  /** Reads of keys by the member that got them, in order. */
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

/** Reads of one turn. */
function turn({ cluster }: { cluster: FakeCluster }, count: number): ClientSide[] {
  const request = RangeRequest.encode(RangeRequest.create());
  return Array.from({ length: count }, () => cluster.call(RANGE).request(request));
}

/** Each client asks again as soon as it has its answer; answers the longest that one waited. */
function load(stage: ReturnType<typeof setUp>, clients: number, ms: number): number {
  const { clock, cluster } = stage;
  const until = clock.nowMs + ms;
  let longestMs = 0;
  const ask = (): void => {
    const fromMs = clock.nowMs;
    const call = cluster.call(RANGE);
    call.onMessage = () => {
      longestMs = Math.max(longestMs, clock.nowMs - fromMs);
      if (clock.nowMs < until) clock.after(0, ask);
    };
    call.request(new Uint8Array(0));
  };
  for (let i = 0; i < clients; i++) clock.after(i % 10, ask);
  clock.run(ms + 1_000);
  expect(cluster.router.openCalls).toBe(0);
  return longestMs;
}

test('few reads go to the leader', () => {
  const stage = setUp();
  load(stage, MANY / 2, 1_000);
  expect(new Set(stage.readers.reads)).toEqual(new Set([1n]));
});

test('many reads go to all, and each member gets its share', () => {
  const stage = setUp();
  load(stage, CLIENTS, 1_000);
  const { reads } = stage.readers;
  for (const id of [1n, 2n, 3n]) {
    expect(stage.readers.countOf(id) / reads.length).toBeGreaterThan(0.2);
  }
});

test('reads of one turn go to one member', () => {
  const stage = setUp();
  const { clock, readers } = stage;
  for (const id of [1n, 2n, 3n]) {
    readers.busy.add(id);
    turn(stage, MANY);
    clock.run(20);
    expect(new Set(readers.reads.splice(0)).size).toBe(1);
  }
});

test('a follower that cannot reach the leader loses its reads in time, and gets no more', () => {
  const stage = setUp();
  const { clock, readers } = stage;
  readers.cutOff.add(2n);
  expect(load(stage, CLIENTS, 1_000)).toBeLessThan(500);
  const before = readers.countOf(2n);
  load(stage, CLIENTS, 1_000);
  expect(readers.countOf(2n)).toBe(before);
  readers.cutOff.clear();
  clock.run(1_000);
  load(stage, CLIENTS, 1_000);
  expect(readers.countOf(2n)).toBeGreaterThan(before);
});

test('a follower that works long on a read keeps it', () => {
  const stage = setUp();
  const { clock, readers } = stage;
  for (const id of [1n, 2n, 3n]) readers.busy.add(id);
  const calls = [turn(stage, MANY)];
  clock.run(20);
  calls.push(turn(stage, 1));
  clock.run(3_000);
  expect(calls.flat().every(({ end }) => end?.code === Status.OK)).toBe(true);
  expect(readers.reads).toHaveLength(MANY + 1);
});

test('while a large range keeps the leader, reads go to the others', () => {
  const stage = setUp();
  const { clock, readers } = stage;
  readers.busy.add(1n);
  turn(stage, 1);
  clock.run(200);
  turn(stage, 1);
  clock.run(200);
  expect(readers.reads[0]).toBe(1n);
  expect(readers.reads[1]).not.toBe(1n);
});
