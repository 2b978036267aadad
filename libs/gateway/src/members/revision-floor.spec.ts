// Tests that clients never see an earlier revision, whichever member responds.
import { SESSION_OPEN_METHOD, Status } from '@conclave/base';
import {
  PutResponse,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  ResponseHeader,
} from '@conclave/wire';
import { ANONYMOUS_READ } from '../calls/methods.js';
import {
  type FakeClient,
  FakeCluster,
  type FakeMember,
  type MemberCall,
  type MemberService,
  SeededClock,
} from '../testing/fake-cluster.js';

const PUT = '/etcdserverpb.KV/Put';
const RANGE = '/etcdserverpb.KV/Range';
const RANGE_STREAM = '/etcdserverpb.KV/RangeStream';
const SERIALIZABLE = RangeRequest.encode(RangeRequest.create({ serializable: true }));

/** Members whose only state is a revision, which can differ between them. */
class Lagging implements MemberService {
  /** The revision of the newest write. */
  revision = 10;
  /** The revisions of the lagging members. */
  readonly applied = new Map<bigint, number>();
  /** If set, the router's own Range requests are rejected because they have no credentials. */
  isSecured = false;
  /** The member that received each client read, in order. */
  readonly reads: bigint[] = [];

  open(member: FakeMember, call: MemberCall): void {
    call.onMessage = (request) => this.#request(member, call, request);
  }

  #request(member: FakeMember, call: MemberCall, request: Uint8Array): void {
    if (call.method === SESSION_OPEN_METHOD) return this.#reply(call, new Uint8Array(0));
    if (call.method === PUT) {
      if (!member.hasQuorum) return;
      this.applied.delete(member.id);
      const header = ResponseHeader.create({ revision: ++this.revision });
      return this.#reply(call, PutResponse.encode(PutResponse.create({ header })));
    }
    const isOpen = call.method === ANONYMOUS_READ;
    const { serializable, revision, countOnly } = RangeRequest.decode(request);
    if (countOnly && this.isSecured && !isOpen) {
      return call.end(Status.INVALID_ARGUMENT, 'etcdserver: user name is empty');
    }
    if (!countOnly && !isOpen) this.reads.push(member.id);
    if (!serializable) {
      if (!member.hasQuorum) return;
      this.applied.delete(member.id);
    }
    const here = this.applied.get(member.id) ?? this.revision;
    if (revision > here) {
      const text = 'etcdserver: mvcc: required revision is a future revision';
      return call.end(Status.OUT_OF_RANGE, text);
    }
    const response = RangeResponse.create({ header: ResponseHeader.create({ revision: here }) });
    if (call.method !== RANGE_STREAM) return this.#reply(call, RangeResponse.encode(response));
    call.send(streamed(RangeResponse.create()));
    this.#reply(call, streamed(response));
  }

  #reply(call: MemberCall, bytes: Uint8Array): void {
    call.send(bytes);
    call.end(Status.OK, '');
  }
}

function streamed(rangeResponse: RangeResponse): Uint8Array {
  return RangeStreamResponse.encode({ rangeResponse, readRevision: 0 });
}

interface Fixture {
  readonly clock: SeededClock;
  readonly store: Lagging;
  readonly cluster: FakeCluster;
}

/** Returns three members after one acknowledged write, which only the first has applied. */
function written(): Fixture {
  const clock = new SeededClock(1);
  const store = new Lagging();
  const cluster = new FakeCluster(clock, 3, store).upAll();
  clock.run(100);
  const put = cluster.call(PUT).request(new Uint8Array(0));
  clock.run(100);
  expect(put.end?.code).toBe(Status.OK);
  for (const id of [2n, 3n]) store.applied.set(id, store.revision - 1);
  return { clock, store, cluster };
}

function revisionOf(call: FakeClient): number | undefined {
  expect(call.end?.code).toBe(Status.OK);
  return RangeResponse.decode(call.messages[0] as Uint8Array).header?.revision;
}

function withoutLeader({ cluster }: Fixture): void {
  for (const m of cluster.members) m.hasQuorum = false;
  for (const m of cluster.members) cluster.report(m);
}

test('a serializable read reflects an acknowledged write', () => {
  const { clock, store, cluster } = written();
  const reads = Array.from({ length: 9 }, () => cluster.call(RANGE).request(SERIALIZABLE));
  clock.run(200);
  expect(reads.map(revisionOf)).toEqual(Array.from({ length: 9 }, () => 11));
  expect(new Set(store.reads)).toEqual(new Set([1n, 2n, 3n]));
});

test('a serializable read at a revision goes to a member that has it', () => {
  const { clock, store, cluster } = written();
  const at = (revision: number): Uint8Array =>
    RangeRequest.encode(RangeRequest.create({ serializable: true, revision }));
  // Another gateway acknowledged the last write.
  store.revision = 15;
  for (const m of cluster.members) store.applied.set(m.id, 11);
  const reads = Array.from({ length: 9 }, () => cluster.call(RANGE).request(at(15)));
  const future = cluster.call(RANGE).request(at(16));
  clock.run(500);
  for (const read of reads) expect(revisionOf(read)).toBe(15);
  expect(future.end).toMatchObject({
    code: Status.OUT_OF_RANGE,
    text: 'etcdserver: mvcc: required revision is a future revision',
  });
});

test.each([
  ['no users', false],
  ['users', true],
])(
  'queries the leader if no remaining member is known to be up to date, with %s',
  (_, isSecured) => {
    const { clock, cluster, store } = written();
    store.isSecured = isSecured;
    cluster.elect(cluster.members[1] as FakeMember);
    cluster.cut(cluster.members[0] as FakeMember);
    const reads = Array.from({ length: 5 }, () => cluster.call(RANGE).request(SERIALIZABLE));
    clock.run(200);
    expect(reads.map(revisionOf)).toEqual([11, 11, 11, 11, 11]);
  },
);

test('a stream goes to a member that has reached the floor', () => {
  const { clock, store, cluster } = written();
  for (let i = 0; i < 5; i++) cluster.call(RANGE_STREAM).request(SERIALIZABLE);
  clock.run(200);
  expect(store.reads).toEqual([1n, 1n, 1n, 1n, 1n]);
});

describe('without a leader', () => {
  test('a member that has reached the floor serves serializable reads', () => {
    const fixture = written();
    withoutLeader(fixture);
    fixture.clock.run(5_000);
    const reads = Array.from({ length: 5 }, () =>
      fixture.cluster.call(RANGE).request(SERIALIZABLE),
    );
    fixture.clock.run(200);
    expect(reads.map(revisionOf)).toEqual([11, 11, 11, 11, 11]);
  });

  test('that member is found after it reconnects', () => {
    const fixture = written();
    const first = fixture.cluster.members[0] as FakeMember;
    fixture.cluster.cut(first);
    fixture.cluster.up(first);
    withoutLeader(fixture);
    const reads = Array.from({ length: 5 }, () =>
      fixture.cluster.call(RANGE).request(SERIALIZABLE),
    );
    fixture.clock.run(300);
    expect(reads.map(revisionOf)).toEqual([11, 11, 11, 11, 11]);
  });

  test('reads fail after three election timeouts if no member has reached the floor', () => {
    const fixture = written();
    fixture.cluster.cut(fixture.cluster.members[0] as FakeMember);
    withoutLeader(fixture);
    const early = fixture.cluster.call(RANGE).request(SERIALIZABLE);
    fixture.clock.run(2_500);
    expect(early.end).toBeNull();
    fixture.clock.run(1_000);
    const late = fixture.cluster.call(RANGE).request(SERIALIZABLE);
    fixture.clock.run(200);
    for (const { end } of [early, late]) {
      expect(end).toMatchObject({ code: Status.UNAVAILABLE, text: 'etcdserver: no leader' });
    }
    expect(fixture.cluster.router.openCalls).toBe(0);
  });
});

test.each(['all at once', 'one by one'])(
  'lowers the floor and ends watch streams after a restore, with members replaced %s',
  (how) => {
    const { clock, store, cluster } = written();
    const watch = cluster.call('/etcdserverpb.Watch/Watch');
    store.revision = 5;
    store.applied.clear();
    if (how === 'all at once') for (const m of cluster.members) cluster.cut(m);
    for (const m of cluster.members) {
      cluster.cut(m);
      cluster.up(m);
    }
    const reads = Array.from({ length: 9 }, () => cluster.call(RANGE).request(SERIALIZABLE));
    clock.run(300);
    expect(reads.map(revisionOf)).toEqual(Array.from({ length: 9 }, () => 5));
    expect(watch.end?.code).toBe(Status.UNAVAILABLE);
    const put = cluster.call(PUT).request(new Uint8Array(0));
    clock.run(100);
    expect(put.end?.code).toBe(Status.OK);
    for (const id of [2n, 3n]) store.applied.set(id, store.revision - 1);
    const again = Array.from({ length: 9 }, () => cluster.call(RANGE).request(SERIALIZABLE));
    clock.run(200);
    expect(again.map(revisionOf)).toEqual(Array.from({ length: 9 }, () => 6));
  },
);
