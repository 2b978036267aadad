import { SESSION_OPEN_METHOD, SESSION_UNKNOWN, SessionMetadata, Status } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { LeaseGrantRequest, LeaseKeepAliveRequest, RangeRequest, TxnRequest } from '@conclave/wire';
import { SessionModel, readId, writeId } from './testing/session-model.js';
import {
  FakeCluster,
  type FakeMember,
  type MemberCall,
  type MemberService,
  SeededClock,
} from './testing/fake-cluster.js';

const PUT = '/etcdserverpb.KV/Put';
const RANGE = '/etcdserverpb.KV/Range';
const MEMBER_ADD = '/etcdserverpb.Cluster/MemberAdd';

function setUp(count = 3): { clock: SeededClock; model: SessionModel; cluster: FakeCluster } {
  const clock = new SeededClock(1);
  const model = new SessionModel(clock);
  const cluster = new FakeCluster(clock, count, model).upAll();
  return { clock, model, cluster };
}

/** Records the requests that reach members, and responds as the test specifies. */
class Script implements MemberService {
  readonly seen: { member: bigint; call: MemberCall; request: Uint8Array }[] = [];
  respond: (call: MemberCall, request: Uint8Array, member: FakeMember) => void = () => {};

  open(member: FakeMember, call: MemberCall): void {
    call.onMessage = (request) => {
      this.seen.push({ member: member.id, call, request });
      if (call.method === SESSION_OPEN_METHOD) {
        call.send(new Uint8Array(0));
        call.end(Status.OK, '');
      } else this.respond(call, request, member);
    };
  }

  of(method: string): { member: bigint; call: MemberCall; request: Uint8Array }[] {
    return this.seen.filter((s) => s.call.method === method);
  }
}

function scripted(count = 3): { clock: SeededClock; script: Script; cluster: FakeCluster } {
  const clock = new SeededClock(1);
  const script = new Script();
  return { clock, script, cluster: new FakeCluster(clock, count, script).upAll() };
}

describe('routing', () => {
  test('writes and linearizable reads go to the leader', () => {
    const { clock, model, cluster } = setUp();
    cluster.elect(cluster.members[1] as FakeMember);
    for (let i = 0; i < 10; i++) {
      cluster.call(PUT).request(writeId(i));
      cluster.call(RANGE).request(new Uint8Array(0));
    }
    clock.run(200);
    expect([...model.seenBy.keys()]).toEqual([2n]);
  });

  test.each(['Status', 'Defragment', 'Hash'])(
    '%s goes to the leader, or to any member if there is none',
    (name) => {
      const method = `/etcdserverpb.Maintenance/${name}`;
      const { clock, script, cluster } = scripted();
      script.respond = (call) => call.end(Status.OK, '');
      cluster.elect(cluster.members[1] as FakeMember);
      for (let i = 0; i < 3; i++) cluster.call(method).request(new Uint8Array(0));
      clock.run(200);
      expect(script.of(method).map(({ member }) => member)).toEqual([2n, 2n, 2n]);
      for (const m of cluster.members) m.hasQuorum = false;
      for (const m of cluster.members) cluster.report(m);
      cluster.call(method).request(new Uint8Array(0));
      clock.run(200);
      expect(script.of(method)).toHaveLength(4);
    },
  );

  test('MoveLeader follows a leader that changed while it was in flight', () => {
    const method = '/etcdserverpb.Maintenance/MoveLeader';
    const { clock, script, cluster } = scripted();
    script.respond = (call, _request, member) => {
      if (member.id === 3n) return call.end(Status.OK, '');
      cluster.elect(cluster.members[2] as FakeMember);
      call.end(Status.FAILED_PRECONDITION, 'etcdserver: not leader');
    };
    cluster.call(method).request(new Uint8Array(0));
    clock.run(500);
    expect(script.of(method).map(({ member }) => member)).toEqual([1n, 3n]);
  });

  test('serializable reads are spread over all members', () => {
    const { clock, model, cluster } = setUp();
    const request = RangeRequest.encode(RangeRequest.create({ serializable: true }));
    for (let i = 0; i < 30; i++) cluster.call(RANGE).request(request);
    clock.run(200);
    expect([...model.seenBy.keys()].sort()).toEqual([1n, 2n, 3n]);
  });

  test('serves a serializable read without a leader, and holds a linearizable read', () => {
    const { clock, script, cluster } = scripted();
    script.respond = (call) => call.end(Status.OK, '');
    for (const m of cluster.members) m.hasQuorum = false;
    for (const m of cluster.members) cluster.report(m);
    const request = RangeRequest.encode(RangeRequest.create({ serializable: true }));
    const serializable = cluster.call(RANGE).request(request);
    const linearizable = cluster.call(RANGE).request(new Uint8Array(0));
    clock.run(500);
    expect(serializable.end?.code).toBe(Status.OK);
    expect(linearizable.end).toBeNull();
    for (const m of cluster.members) m.hasQuorum = true;
    clock.run(500);
    expect(linearizable.end?.code).toBe(Status.OK);
  });

  test('uses a session only for a transaction that writes', () => {
    const { clock, script, cluster } = scripted();
    const range = { $case: 'requestRange' as const, requestRange: RangeRequest.create() };
    const reads = TxnRequest.encode(TxnRequest.create({ success: [{ request: range }] }));
    cluster.call('/etcdserverpb.KV/Txn').request(reads);
    const put = Uint8Array.of(0x12, 2, 0x12, 0);
    cluster.call('/etcdserverpb.KV/Txn').request(put);
    clock.run(300);
    const txns = script.of('/etcdserverpb.KV/Txn');
    const sessions = txns.map((t) => t.call.metadata.has(SessionMetadata.SESSION));
    expect(sessions).toEqual([false, true]);
  });

  test('rejects an unknown method with the text of grpc-go', () => {
    const { cluster } = setUp();
    const call = cluster.call('/etcdserverpb.KV/Nope');
    expect(call.end).toMatchObject({
      code: Status.UNIMPLEMENTED,
      text: 'unknown method Nope for service etcdserverpb.KV',
    });
  });

  test('does not forward session metadata from a client', () => {
    const { clock, script, cluster } = scripted();
    const metadata = new Map([
      [SessionMetadata.SESSION as string, 'f'.repeat(16)],
      ['token', 't'],
    ]);
    cluster.call(RANGE, { metadata }).request(new Uint8Array(0));
    clock.run(100);
    expect([...(script.seen[0]?.call.metadata ?? [])]).toEqual([['token', 't']]);
  });

  test('rejects calls above the limit', () => {
    const clock = new SeededClock(1);
    const cluster = new FakeCluster(clock, 1, new Script(), { callsMax: 2 }).upAll();
    cluster.call(RANGE).request(new Uint8Array(0));
    cluster.call(RANGE).request(new Uint8Array(0));
    expect(cluster.call(RANGE).request(new Uint8Array(0)).end).toMatchObject({
      code: Status.RESOURCE_EXHAUSTED,
      text: 'etcdserver: too many requests',
    });
  });
});

describe('failover', () => {
  test('moves reads and writes within 2 s from a member that loses its quorum', () => {
    const { clock, model, cluster } = setUp();
    clock.run(100);
    const [one, two] = cluster.members as [FakeMember, FakeMember];
    one.hasQuorum = false;
    const read = cluster.call(RANGE).request(new Uint8Array(0));
    const write = cluster.call(PUT).request(writeId(1));
    cluster.elect(two);
    clock.run(2_000);
    expect([read.end?.code, write.end?.code]).toEqual([Status.OK, Status.OK]);
    expect(model.applied.get(1)).toBe(1);
    clock.run(5_000);
    expect(model.applied.get(1)).toBe(1);
  });

  test('moves calls within 2 s from a member that becomes silent', () => {
    const { clock, cluster } = setUp();
    clock.run(100);
    (cluster.members[0] as FakeMember).isSilent = true;
    const read = cluster.call(RANGE).request(new Uint8Array(0));
    const write = cluster.call(PUT).request(writeId(1));
    clock.run(100);
    cluster.elect(cluster.members[1] as FakeMember);
    clock.run(1_900);
    expect([read.end?.code, write.end?.code]).toEqual([Status.OK, Status.OK]);
  });

  test('does not mistake its own stall for silent members', () => {
    const { clock, script, cluster } = scripted();
    clock.run(100);
    const read = cluster.call(RANGE).request(new Uint8Array(0));
    clock.run(50);
    // The event loop stalls for 5 s. The tick runs before the queued reports are processed.
    clock.nowMs += 5_000;
    cluster.router.tick();
    expect(cluster.router.hasLeader).toBe(true);
    expect(script.of(RANGE)).toHaveLength(1);
    expect(read.end).toBeNull();
  });

  test('retries reads immediately after a link is lost, and a MemberAdd only if it was never sent', () => {
    const { clock, script, cluster } = scripted();
    script.respond = (call, _request, member) => {
      if (member.id === 2n) call.end(Status.OK, '');
    };
    const read = cluster.call(RANGE).request(new Uint8Array(0));
    const addSent = cluster.call(MEMBER_ADD).request(new Uint8Array(0));
    clock.run(50);
    const addUnsent = cluster.call(MEMBER_ADD).request(new Uint8Array(0));
    cluster.elect(cluster.members[1] as FakeMember);
    cluster.cut(cluster.members[0] as FakeMember);
    clock.run(50);
    expect(read.end?.code).toBe(Status.OK);
    expect(addUnsent.end?.code).toBe(Status.OK);
    expect(addSent.end).toMatchObject({
      code: Status.UNAVAILABLE,
      text: 'etcdserver: request timed out, possibly due to connection lost',
    });
  });

  test("fails a call with etcd's timeout error after 7 s without members", () => {
    const { clock, cluster } = setUp();
    for (const m of cluster.members) cluster.cut(m);
    const start = clock.nowMs;
    const call = cluster.call(RANGE).request(new Uint8Array(0));
    const quick = cluster.call(RANGE, { timeoutMs: 1_000 }).request(new Uint8Array(0));
    clock.run(8_000);
    expect(call.end?.text).toMatch(/^etcdserver: request timed out/);
    expect(call.end?.code).toBe(Status.UNAVAILABLE);
    expect((call.end?.atMs ?? 0) - start).toBeGreaterThanOrEqual(7_000);
    expect((call.end?.atMs ?? 0) - start).toBeLessThan(7_200);
    expect((quick.end?.atMs ?? 0) - start).toBeLessThan(1_200);
    expect(cluster.router.openCalls).toBe(0);
  });

  test('returns an error about the request without retrying', () => {
    const { clock, script, cluster } = scripted();
    script.respond = (call) => call.end(Status.INVALID_ARGUMENT, 'etcdserver: key is not provided');
    const call = cluster.call(PUT).request(writeId(1));
    clock.run(500);
    expect(call.end).toMatchObject({
      code: Status.INVALID_ARGUMENT,
      text: 'etcdserver: key is not provided',
    });
    expect(script.of(PUT)).toHaveLength(1);
  });

  test('cancels a cancelled call at the member and releases it', () => {
    const { clock, script, cluster } = scripted();
    let cancelled = 0;
    script.respond = (call) => {
      call.onCancel = () => cancelled++;
    };
    const call = cluster.call(PUT).request(writeId(1));
    clock.run(100);
    call.events.cancelled();
    clock.run(100);
    expect(cancelled).toBe(1);
    expect(cluster.router.openCalls).toBe(0);
  });
});

describe('sessions', () => {
  test('opens the first session before a write needs it', () => {
    const { clock, model } = setUp();
    clock.run(200);
    expect(model.sessions.size).toBe(1);
  });

  test('resends the request that opens a session after a leader change', () => {
    const clock = new SeededClock(1);
    const opened: bigint[] = [];
    const service: MemberService = {
      open(member, call) {
        call.onMessage = () => {
          if (call.method === SESSION_OPEN_METHOD) opened.push(member.id);
          // The request is forwarded to the first leader and lost with it.
          if (cluster.term === 1) return;
          call.send(new Uint8Array(0));
          call.end(Status.OK, '');
        };
      },
    };
    const cluster = new FakeCluster(clock, 3, service).upAll();
    clock.run(100);
    cluster.cut(cluster.leader);
    const write = cluster.call(PUT).request(writeId(1));
    clock.run(1_500);
    expect(write.end).toBeNull();
    const follower = cluster.members.find((m) => m.id === opened.at(-1)) as FakeMember;
    cluster.elect(follower);
    clock.run(100);
    expect(write.end?.code).toBe(Status.OK);
    expect(opened.at(-1)).toBe(follower.id);
  });

  test('retries a write with the same session and sequence number', () => {
    const { clock, script, cluster } = scripted();
    let tries = 0;
    script.respond = (call) => {
      if (++tries < 3) call.end(Status.UNAVAILABLE, 'etcdserver: leader changed');
      else call.end(Status.OK, '');
    };
    cluster.call(PUT).request(writeId(1));
    clock.run(1_000);
    const puts = script.of(PUT).map((s) => [...s.call.metadata].join());
    expect(puts).toHaveLength(3);
    expect(new Set(puts).size).toBe(1);
  });

  test('chooses one lease ID for all attempts of a grant without an ID', () => {
    const { clock, script, cluster } = scripted();
    let tries = 0;
    script.respond = (call) => {
      if (++tries === 1) call.end(Status.UNAVAILABLE, 'etcdserver: request timed out');
      else call.end(Status.OK, '');
    };
    const request = LeaseGrantRequest.encode(LeaseGrantRequest.create({ TTL: 30 }));
    cluster.call('/etcdserverpb.Lease/LeaseGrant').request(request);
    clock.run(500);
    const ids = script.of('/etcdserverpb.Lease/LeaseGrant').map((s) => {
      const decoded = LeaseGrantRequest.decode(s.request);
      expect(decoded.TTL).toBe(30);
      return decoded.ID;
    });
    expect(ids).toHaveLength(2);
    expect(ids[0]).toBe(ids[1]);
    expect(ids[0]).toBeGreaterThan(0n);
  });

  test('replaces an unknown session and retries a write that was only rejected', () => {
    const { clock, model, cluster } = setUp();
    cluster.call(PUT).request(writeId(1));
    clock.run(200);
    model.sessions.clear();
    const second = cluster.call(PUT).request(writeId(2));
    clock.run(500);
    expect(second.end?.code).toBe(Status.OK);
    expect(model.applied.get(2)).toBe(1);
  });

  test('fails a write with an unknown session if an earlier attempt may have been applied', () => {
    const { clock, script, cluster } = scripted();
    let tries = 0;
    script.respond = (call) => {
      if (++tries === 1) call.end(Status.UNAVAILABLE, 'etcdserver: leader changed');
      else call.end(Status.FAILED_PRECONDITION, SESSION_UNKNOWN);
    };
    const call = cluster.call(PUT).request(writeId(1));
    clock.run(1_000);
    expect(call.end).toMatchObject({
      code: Status.UNAVAILABLE,
      text: 'etcdserver: request timed out',
    });
    expect(script.of(PUT)).toHaveLength(2);
  });

  test.each([
    [Status.RESOURCE_EXHAUSTED, 'etcdserver: mvcc: database space exceeded'],
    [Status.RESOURCE_EXHAUSTED, 'etcdserver: too many requests'],
    [Status.UNKNOWN, 'etcdserver: too many requests'],
    [Status.UNAUTHENTICATED, 'etcdserver: invalid auth token'],
    [Status.PERMISSION_DENIED, 'etcdserver: permission denied'],
    [Status.INVALID_ARGUMENT, 'etcdserver: user name is empty'],
    [Status.FAILED_PRECONDITION, 'etcdserver: rpc not supported for learner'],
    [Status.FAILED_PRECONDITION, 'etcdserver: user name not found'],
    [Status.INVALID_ARGUMENT, 'etcdserver: revision of auth store is old'],
    [Status.INVALID_ARGUMENT, 'etcdserver: request is too large'],
    [Status.DATA_LOSS, 'etcdserver: corrupt cluster'],
    [Status.FAILED_PRECONDITION, 'an error of a later release'],
  ])(
    'reports a timeout instead of %i %s if an earlier attempt may have been applied',
    (code, text) => {
      const { clock, script, cluster } = scripted();
      let tries = 0;
      script.respond = (call) => {
        if (++tries === 1) call.end(Status.UNAVAILABLE, 'etcdserver: leader changed');
        else call.end(code, text);
      };
      const unsure = cluster.call(PUT).request(writeId(1));
      clock.run(10_000);
      expect(unsure.end).toMatchObject({
        code: Status.UNAVAILABLE,
        text: 'etcdserver: request timed out',
      });
      const sure = cluster.call(PUT).request(writeId(2));
      clock.run(10_000);
      expect(sure.end).toMatchObject({ code, text });
    },
  );

  test.each([
    [Status.NOT_FOUND, 'etcdserver: requested lease not found'],
    [Status.FAILED_PRECONDITION, 'etcdserver: user name already exists'],
    [Status.FAILED_PRECONDITION, 'conclave: quota exceeded for prefix "a": 1 of 1 keys used'],
    [Status.DATA_LOSS, 'conclave: the request was already applied'],
  ])('reports the stored result %i %s of a repeated write', (code, text) => {
    const { clock, script, cluster } = scripted();
    let tries = 0;
    script.respond = (call) => {
      if (++tries === 1) call.end(Status.UNAVAILABLE, 'etcdserver: leader changed');
      else call.end(code, text);
    };
    const call = cluster.call(PUT).request(writeId(1));
    clock.run(10_000);
    expect(call.end).toMatchObject({ code, text });
  });

  test('opens another session if one stuck write fills the window', () => {
    const { clock, model, cluster } = setUp(1);
    const first = cluster.call(PUT).request(writeId(0));
    clock.run(100);
    expect(first.end?.code).toBe(Status.OK);
    model.faults.lostResponse = 1;
    const stuck = cluster.call(PUT).request(writeId(1));
    clock.run(20);
    model.faults.lostResponse = 0;
    const others = Array.from({ length: 5_000 }, (_, i) =>
      cluster.call(PUT).request(writeId(i + 2)),
    );
    clock.run(1_000);
    expect(others.every((c) => c.end?.code === Status.OK)).toBe(true);
    expect(stuck.end).toBeNull();
    expect(model.sessions.size).toBe(2);
    let closed = false;
    cluster.router.closeSessions(() => {
      closed = true;
    });
    clock.run(500);
    expect([closed, model.sessions.size]).toEqual([true, 0]);
  });
});

describe('keepalive streams', () => {
  const KEEPALIVE = '/etcdserverpb.Lease/LeaseKeepAlive';

  test('resends pending keepalives to the new leader in order', () => {
    const clock = new SeededClock(3);
    const lost: bigint[] = [];
    const service: MemberService = {
      open(member, call) {
        let count = 0;
        call.onMessage = (bytes) => {
          count++;
          if (member.id === 1n && count > 2) lost.push(member.id);
          else call.send(bytes);
        };
        call.onHalfClose = () => call.end(Status.OK, '');
      },
    };
    const cluster = new FakeCluster(clock, 3, service).upAll();
    const stream = cluster.call(KEEPALIVE);
    const ids = [1n, 2n, 3n, 4n, 5n];
    for (const ID of ids) stream.events.message(LeaseKeepAliveRequest.encode({ ID }));
    clock.run(200);
    expect(stream.messages).toHaveLength(2);
    cluster.elect(cluster.members[1] as FakeMember);
    cluster.cut(cluster.members[0] as FakeMember);
    clock.run(200);
    expect(stream.messages.map((m) => LeaseKeepAliveRequest.decode(m).ID)).toEqual(ids);
    stream.events.halfClosed();
    clock.run(50);
    expect(stream.end?.code).toBe(Status.OK);
    expect(cluster.router.openCalls).toBe(0);
  });

  test.each([
    ['is slow', true],
    ['has only just been lost', false],
  ])('ends the stream with a timeout if the leader %s', (_name, hasQuorum) => {
    const clock = new SeededClock(1);
    const cluster = new FakeCluster(clock, 3, { open: () => undefined }).upAll();
    const stream = cluster.call(KEEPALIVE);
    stream.events.message(LeaseKeepAliveRequest.encode({ ID: 1n }));
    clock.run(6_700);
    expect(stream.end).toBeNull();
    for (const m of cluster.members) m.hasQuorum = hasQuorum;
    for (const m of cluster.members) cluster.report(m);
    clock.run(1_000);
    expect(stream.end).toMatchObject({
      code: Status.UNAVAILABLE,
      text: 'etcdserver: request timed out',
    });
  });

  test("ends the stream with etcd's error if a keepalive times out without a leader", () => {
    const { clock, cluster } = setUp();
    for (const m of cluster.members) m.hasQuorum = false;
    clock.run(200);
    const stream = cluster.call(KEEPALIVE);
    stream.events.message(LeaseKeepAliveRequest.encode({ ID: 1n }));
    clock.run(8_000);
    expect(stream.end).toMatchObject({
      code: Status.UNAVAILABLE,
      text: 'etcdserver: no leader',
    });
  });
});

describe('hasleader', () => {
  const metadata = new Map([['hasleader', 'true']]);

  test('fails new calls after one election timeout without a leader, and streams after three', () => {
    const { clock, cluster } = setUp();
    const stream = cluster.call('/etcdserverpb.Watch/Watch', { metadata });
    const patient = cluster.call('/etcdserverpb.Watch/Watch');
    clock.run(500);
    for (const m of cluster.members) m.hasQuorum = false;
    for (const m of cluster.members) cluster.report(m);
    const start = clock.nowMs;
    const held = cluster.call(RANGE, { metadata }).request(new Uint8Array(0));
    clock.run(900);
    expect(held.end).toBeNull();
    clock.run(200);
    expect(held.end).toMatchObject({ code: Status.UNAVAILABLE, text: 'etcdserver: no leader' });
    const unary = cluster.call(RANGE, { metadata }).request(new Uint8Array(0));
    expect(unary.end).toMatchObject({ code: Status.UNAVAILABLE, text: 'etcdserver: no leader' });
    clock.run(1_800);
    expect(stream.end).toBeNull();
    clock.run(300);
    expect(stream.end).toMatchObject({ code: Status.UNAVAILABLE, text: 'etcdserver: no leader' });
    expect((stream.end?.atMs ?? 0) - start).toBeGreaterThanOrEqual(3_000);
    expect(patient.end).toBeNull();
  });
});

function exactlyOnce(seed: number): void {
  const clock = new SeededClock(seed);
  const model = new SessionModel(clock);
  const cluster = new FakeCluster(clock, 3, model).upAll();
  const { random } = clock;
  model.faults = { lostResponse: 0.05, twice: 0.1, late: 0.05, rejectedFirst: 0.1 };
  const calls = new Map<number, ReturnType<FakeCluster['call']>>();
  for (let round = 0; round < 60; round++) {
    for (let n = random.below(8); n > 0; n--) {
      const id = calls.size + 1;
      calls.set(id, cluster.call(PUT, { timeoutMs: 10_000 }).request(writeId(id)));
    }
    if (random.chance(0.1)) calls.get(random.below(calls.size + 1))?.events.cancelled();
    const member = random.pick(cluster.members);
    const what = random.below(10);
    if (what === 0) cluster.cut(member);
    else if (what === 1) member.isSilent = !member.isSilent;
    else if (what === 2) member.hasQuorum = !member.hasQuorum;
    else if (what === 3) cluster.elect(member);
    else if (what === 4 && random.chance(0.1)) model.sessions.clear();
    else cluster.up(member);
    clock.run(random.below(400));
  }
  for (const m of cluster.members) {
    m.isSilent = false;
    m.hasQuorum = true;
    cluster.up(m);
  }
  clock.run(70_000);
  const revisions = new Set<number>();
  for (const [id, call] of calls) {
    const times = model.applied.get(id) ?? 0;
    expect({ id, times }).toEqual({ id, times: Math.min(times, 1) });
    if (call.end?.code !== Status.OK) continue;
    expect({ id, times }).toEqual({ id, times: 1 });
    revisions.add(readId(call.messages[0] as Uint8Array));
  }
  const ok = [...calls.values()].filter((c) => c.end?.code === Status.OK).length;
  expect(revisions.size).toBe(ok);
  expect(ok).toBeGreaterThan(calls.size / 4);
  expect(cluster.router.openCalls).toBe(0);
}

test('applies every write at most once, and every acknowledged write exactly once, under random failures', () => {
  const given = process.env['SEED'];
  const first = testSeed(process.env);
  for (let seed = first; seed < first + (given === undefined ? 40 : 1); seed++) {
    try {
      exactlyOnce(seed);
    } catch (error) {
      throw new Error(`SEED=${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
});

test('without calls, the router sleeps, and a call restores its ticks at once', () => {
  const { clock, cluster } = scripted();
  clock.run(1_000);
  const tick = jest.spyOn(cluster.router, 'tick');
  clock.run(2_000);
  expect(tick).toHaveBeenCalledTimes(4);
  tick.mockClear();
  cluster.call('/etcdserverpb.Watch/Watch');
  clock.run(210);
  expect(tick.mock.calls.length).toBeGreaterThanOrEqual(4);
});
