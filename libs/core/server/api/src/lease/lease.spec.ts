import {
  type Channel,
  type ClientCallEvents,
  type StatusCode,
  encodeUtf8,
  toByteString,
} from '@conclave/base';
import { Feature } from '@conclave/statemachine';
import {
  LeaseCheckpointRequest,
  LeaseExpire,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseTimeToLiveResponse,
  RequestField,
} from '@conclave/wire';
import { minTtlSeconds } from './lease.js';
import { Bench, type TestCall } from '../testing/bench.js';
import { MEMBER_ID } from '../testing/fake-replica.js';

const GRANT = '/etcdserverpb.Lease/LeaseGrant';
const REVOKE = '/etcdserverpb.Lease/LeaseRevoke';
const TTL = '/etcdserverpb.Lease/LeaseTimeToLive';
const LEASES = '/etcdserverpb.Lease/LeaseLeases';
const KEEP_ALIVE = '/etcdserverpb.Lease/LeaseKeepAlive';
const PUT = '/etcdserverpb.KV/Put';
const b = encodeUtf8;

const keepAlive = (ID: bigint): Uint8Array => LeaseKeepAliveRequest.encode({ ID });
const ttls = (call: TestCall): number[] => call.decoded(LeaseKeepAliveResponse).map((r) => r.TTL);

/** Applies the entry with which the leader revokes an expired lease. */
function expire(bench: Bench, id: bigint): void {
  const body = LeaseExpire.encode({ leaseID: [id], term: bench.replica.term });
  bench.replica.applyNow(RequestField.LEASE_EXPIRE, body);
}

describe('bad input: lease', () => {
  test.each([
    [0, 2],
    [-1, 2],
    [Number.MIN_SAFE_INTEGER, 2],
    [1, 2],
    [600, 600],
    [9_000_000_000, 9_000_000_000],
  ])('a TTL of %d is granted as %d', (requested, granted) => {
    expect(new Bench().ok(GRANT, { TTL: requested, ID: 7n })).toMatchObject({
      ID: 7n,
      TTL: granted,
    });
  });

  test('rejects a TTL above the maximum, and a duplicate ID', () => {
    const bench = new Bench();
    const tooLarge = '11 etcdserver: too large lease TTL';
    expect(bench.status(GRANT, { TTL: 9_000_000_001 })).toBe(tooLarge);
    expect(bench.status(GRANT, { TTL: Number.MAX_SAFE_INTEGER })).toBe(tooLarge);
    bench.ok(GRANT, { TTL: 5, ID: 7n });
    expect(bench.status(GRANT, { TTL: 5, ID: 7n })).toBe('9 etcdserver: lease already exists');
  });

  test('chooses a positive ID for ID 0, and accepts negative IDs', () => {
    const bench = new Bench();
    expect(bench.ok(GRANT, { TTL: 5 }).ID > 0n).toBe(true);
    expect(bench.ok(GRANT, { TTL: 5, ID: -9n }).ID).toBe(-9n);
  });

  test('returns NOT_FOUND when revoking a revoked lease or lease 0', () => {
    const bench = new Bench();
    const missing = '5 etcdserver: requested lease not found';
    bench.ok(GRANT, { TTL: 5, ID: 7n });
    bench.ok(REVOKE, { ID: 7n });
    expect(bench.status(REVOKE, { ID: 7n })).toBe(missing);
    expect(bench.status(REVOKE, { ID: 0n })).toBe(missing);
  });

  test('has a minimum TTL of 1.5 election timeouts, rounded up to seconds', () => {
    expect([1_000, 100, 2_000, 50_000].map(minTtlSeconds)).toEqual([2, 1, 3, 75]);
  });

  test('increments the revision on revoke only if the lease has keys', () => {
    const bench = new Bench();
    bench.ok(GRANT, { TTL: 5, ID: 7n });
    expect(bench.ok(REVOKE, { ID: 7n }).header.revision).toBe(1);
    bench.ok(GRANT, { TTL: 5, ID: 8n });
    for (const key of ['a', 'b']) bench.ok(PUT, { key: b(key), lease: 8n });
    expect(bench.ok(REVOKE, { ID: 8n }).header.revision).toBe(4);
  });
});

describe('TimeToLive and Leases', () => {
  test('rounds the remaining TTL down, and returns keys only on request', () => {
    const bench = new Bench();
    bench.ok(GRANT, { TTL: 600, ID: 7n });
    bench.ok(PUT, { key: b('a'), lease: 7n });
    bench.replica.advance(10);
    expect(bench.ok(TTL, { ID: 7n })).toMatchObject({
      ID: 7n,
      TTL: 599,
      grantedTTL: 600,
      keys: [],
    });
    expect(
      bench.ok(TTL, { ID: 7n, keys: true }).keys.map((k: Uint8Array) => toByteString(k)),
    ).toEqual(['a']);
  });

  test('returns TTL -1 and no granted TTL for an unknown or expired lease', () => {
    const bench = new Bench();
    expect(bench.ok(TTL, { ID: 9n })).toMatchObject({ ID: 9n, TTL: -1, grantedTTL: 0 });
    bench.ok(GRANT, { TTL: 2, ID: 7n });
    bench.replica.advance(2_500);
    expect(bench.ok(TTL, { ID: 7n, keys: true })).toMatchObject({
      TTL: -1,
      grantedTTL: 0,
      keys: [],
    });
  });

  test('reports a timeout if the applied index does not catch up', () => {
    const bench = new Bench();
    bench.replica.commitIndex = 1_000;
    expect(bench.status(TTL, { ID: 7n })).toBe(
      '14 etcdserver: request timed out, waiting for the applied index took too long',
    );
  });

  test('lists leases in order of expiry', () => {
    const bench = new Bench();
    bench.ok(GRANT, { TTL: 90, ID: 1n });
    bench.ok(GRANT, { TTL: 30, ID: 2n });
    expect(bench.ok(LEASES).leases).toEqual([{ ID: 2n }, { ID: 1n }]);
  });

  test('encodes long lists over several event-loop iterations', () => {
    const bench = new Bench();
    const { leases } = bench.replica.machine;
    const ids = Array.from({ length: 10_001 }, (_, i) => BigInt(i + 1));
    for (const id of ids) {
      leases.grant(id, 600, bench.replica.nowMs);
      leases.move(`k${id}`, 0n, 1n);
    }
    const yields = jest.spyOn(bench.replica.tasks, 'yieldTo');
    const listed = bench.ok(LEASES).leases.map(({ ID }: { ID: bigint }) => ID);
    expect(listed.join()).toBe(ids.join());
    const { keys, grantedTTL } = bench.ok(TTL, { ID: 1n, keys: true });
    expect(grantedTTL).toBe(600);
    expect(keys.map((key: Uint8Array) => toByteString(key)).join()).toBe(`k${ids.join(',k')}`);
    expect(yields.mock.calls.length).toBeGreaterThanOrEqual(20);
  });
});

describe('KeepAlive', () => {
  test('renews to the full TTL, and returns TTL 0 for an unknown lease without ending the stream', () => {
    const bench = new Bench();
    bench.ok(GRANT, { TTL: 10, ID: 7n });
    bench.replica.advance(8_000);
    const call = bench.raw(KEEP_ALIVE, keepAlive(7n));
    bench.send(call, keepAlive(9n));
    expect([ttls(call), call.ended]).toEqual([[10, 0], null]);
    bench.replica.advance(8_000);
    expect(bench.ok(TTL, { ID: 7n }).TTL).toBe(2);
  });

  test('ends with OK after the last response if the client half-closes', () => {
    const bench = new Bench();
    bench.ok(GRANT, { TTL: 10, ID: 7n });
    const call = bench.open(KEEP_ALIVE);
    call.events?.message(keepAlive(7n));
    call.events?.halfClosed();
    bench.replica.tasks.run();
    expect([ttls(call), call.ended]).toEqual([[10], { code: 0, message: '' }]);
  });

  test('reports no renewal unless a quorum confirms the leader after the request', () => {
    const bench = new Bench();
    bench.ok(GRANT, { TTL: 10, ID: 7n });
    bench.replica.advance(5_000);
    bench.replica.failure = 'timeout';
    const call = bench.raw(KEEP_ALIVE, keepAlive(7n));
    expect(call.ended).toEqual({ code: 14, message: 'etcdserver: request timed out' });
    expect(ttls(call)).toEqual([]);
  });

  test('confirms many requests with one read and responds in order', () => {
    const bench = new Bench();
    for (let id = 1n; id <= 100n; id++) bench.ok(GRANT, { TTL: Number(id) + 9, ID: id });
    const call = bench.open(KEEP_ALIVE);
    for (let id = 1n; id <= 100n; id++) call.events?.message(keepAlive(id));
    bench.replica.tasks.run();
    expect(ttls(call)).toEqual(Array.from({ length: 100 }, (_, i) => i + 10));
    expect(bench.replica.reads).toBe(2);
  });

  test('keeps the order of requests that arrive while input is being resumed', () => {
    const bench = new Bench();
    const ids = Array.from({ length: 5_000 }, (_, i) => BigInt(i + 1));
    for (const ID of ids) bench.ok(GRANT, { TTL: Number(ID) + 9, ID });
    const call = bench.open(KEEP_ALIVE);
    const left = [...ids];
    const give = (): void => {
      while (!call.paused && left.length > 0)
        call.events?.message(keepAlive(left.shift() as bigint));
    };
    call.resumeInput = () => {
      call.paused = false;
      give();
    };
    give();
    bench.replica.tasks.run();
    expect(ttls(call)).toEqual(ids.map((id) => Number(id) + 9));
  });

  test('shares one confirmation between the streams of an event-loop iteration', () => {
    const bench = new Bench();
    for (const ID of [1n, 2n, 3n]) bench.ok(GRANT, { TTL: 10, ID });
    const calls = [1n, 2n, 3n].map((id) => ({ id, call: bench.open(KEEP_ALIVE) }));
    const before = bench.replica.reads;
    for (const { id, call } of calls) call.events?.message(keepAlive(id));
    calls[1]?.call.events?.cancelled();
    bench.replica.tasks.run();
    expect(calls.map(({ call }) => ttls(call))).toEqual([[10], [], [10]]);
    expect(bench.replica.reads).toBe(before + 1);
    calls[0]?.call.events?.message(keepAlive(1n));
    bench.replica.tasks.run();
    expect(bench.replica.reads).toBe(before + 2);
  });

  test('does not join a confirmation that has already been requested', () => {
    const bench = new Bench();
    for (const ID of [1n, 2n]) bench.ok(GRANT, { TTL: 10, ID });
    const [first, second] = [bench.open(KEEP_ALIVE), bench.open(KEEP_ALIVE)];
    const before = bench.replica.reads;
    first.events?.message(keepAlive(1n));
    bench.replica.latencies.readRounds++;
    second.events?.message(keepAlive(2n));
    bench.replica.tasks.run();
    expect([ttls(first), ttls(second)]).toEqual([[10], [10]]);
    expect(bench.replica.reads).toBe(before + 2);
  });

  test('clears the checkpoints of a round with one entry before renewing', () => {
    const bench = new Bench();
    bench.replica.raiseFeature(Feature.LEASE_CHECKPOINT);
    for (let id = 1n; id <= 3n; id++) bench.ok(GRANT, { TTL: 600, ID: id });
    bench.replica.advance(300_000);
    const { term, appliedIndex } = bench.replica;
    const checkpoints = [1n, 2n].map((ID) => ({ ID, remainingTTL: 300 }));
    const body = LeaseCheckpointRequest.encode({ checkpoints, term, index: appliedIndex });
    bench.replica.applyNow(RequestField.LEASE_CHECKPOINT, body);
    const { leases } = bench.replica.machine;
    expect([leases.needsReset(1n), leases.needsReset(3n)]).toEqual([true, false]);
    bench.replica.proposals = [];
    const call = bench.open(KEEP_ALIVE);
    for (const id of [3n, 1n, 2n, 1n]) call.events?.message(keepAlive(id));
    bench.replica.tasks.run();
    expect(ttls(call)).toEqual([600, 600, 600, 600]);
    expect(bench.replica.proposals.map((p) => p.field)).toEqual([RequestField.LEASE_CHECKPOINT]);
    // The next leader starts from the full TTL.
    leases.promote(bench.replica.nowMs, 0);
    expect(leases.view(1n, bench.replica.nowMs)?.remaining).toBe(600);
  });

  test('does not renew if the checkpoint cannot be cleared', () => {
    const bench = new Bench();
    bench.replica.raiseFeature(Feature.LEASE_CHECKPOINT);
    bench.ok(GRANT, { TTL: 600, ID: 1n });
    const { term, appliedIndex } = bench.replica;
    const checkpoints = [{ ID: 1n, remainingTTL: 300 }];
    const body = LeaseCheckpointRequest.encode({ checkpoints, term, index: appliedIndex });
    bench.replica.applyNow(RequestField.LEASE_CHECKPOINT, body);
    bench.replica.proposalFailure = 'timeout';
    const call = bench.raw(KEEP_ALIVE, keepAlive(1n));
    expect(call.ended).toEqual({ code: 14, message: 'etcdserver: request timed out' });
    expect(ttls(call)).toEqual([]);
  });

  test('waits for an expired lease to be revoked, and then returns TTL 0', () => {
    const bench = new Bench();
    bench.ok(GRANT, { TTL: 2, ID: 7n });
    bench.replica.advance(2_500);
    const call = bench.raw(KEEP_ALIVE, keepAlive(7n));
    bench.replica.advance(500);
    expect(ttls(call)).toEqual([]);
    expire(bench, 7n);
    bench.replica.advance(100);
    expect([ttls(call), call.ended]).toEqual([[0], null]);
  });

  test('pauses input while the client is not reading', () => {
    const bench = new Bench();
    const call = bench.open(KEEP_ALIVE);
    call.credit = 1;
    bench.send(call, keepAlive(7n));
    expect(call.paused).toBe(true);
    call.credit = 9;
    call.events?.drained();
    expect(call.paused).toBe(false);
  });

  test('extends a lease on arrival, and does not respond if the client then cancels', () => {
    const bench = new Bench();
    bench.ok(GRANT, { TTL: 10, ID: 7n });
    bench.replica.advance(5_000);
    const call = bench.open(KEEP_ALIVE);
    call.events?.message(keepAlive(7n));
    call.events?.cancelled();
    bench.replica.tasks.run();
    expect([bench.ok(TTL, { ID: 7n }).TTL, ttls(call)]).toEqual([10, []]);
  });
});

/** A remote leader with scripted responses, which arrive asynchronously. */
class FakeLeader implements Channel {
  readonly requested: { method: string; forwarded: boolean; messages: Uint8Array[] }[] = [];
  response: (messages: Uint8Array[]) => {
    messages?: Uint8Array[];
    code?: StatusCode;
    text?: string;
  };
  readonly #bench: Bench;

  constructor(bench: Bench, response: FakeLeader['response']) {
    this.#bench = bench;
    this.response = response;
    bench.replica.leader = this;
    bench.replica.machine.leases.demote();
    bench.replica.lead(20n);
  }

  open(
    method: string,
    metadata: ReadonlyMap<string, string>,
    _timeoutMs: number | null,
    events: ClientCallEvents,
  ): ReturnType<Channel['open']> {
    const call = {
      method,
      forwarded: metadata.has('conclave-forwarded'),
      messages: [] as Uint8Array[],
    };
    this.requested.push(call);
    return {
      send: (message) => call.messages.push(message) > 0,
      halfClose: () =>
        this.#bench.replica.tasks.yieldTo(() => {
          const { messages = [], code = 0, text = '' } = this.response(call.messages);
          for (const message of messages) events.message(message);
          events.ended(code, text);
        }),
      cancel: () => undefined,
      pauseInput: () => undefined,
      resumeInput: () => undefined,
    };
  }
}

describe('a follower', () => {
  test('forwards keepalives and responds with its own header', () => {
    const bench = new Bench();
    new FakeLeader(bench, (messages) => ({
      messages: messages.map((message) => {
        const { ID } = LeaseKeepAliveRequest.decode(message);
        return LeaseKeepAliveResponse.encode({ header: null, ID, TTL: 33 });
      }),
    }));
    const call = bench.raw(KEEP_ALIVE, keepAlive(7n));
    const [response] = call.decoded(LeaseKeepAliveResponse);
    expect(response).toMatchObject({
      ID: 7n,
      TTL: 33,
      header: { memberId: MEMBER_ID, revision: 1 },
    });
  });

  test('retries while the other member is not the leader', () => {
    const bench = new Bench();
    let tries = 0;
    new FakeLeader(bench, () => {
      if (++tries < 3) return { code: 14, text: 'etcdserver: no leader' };
      return { messages: [LeaseKeepAliveResponse.encode({ header: null, ID: 7n, TTL: 33 })] };
    });
    const call = bench.raw(KEEP_ALIVE, keepAlive(7n));
    bench.replica.advance(200);
    expect([ttls(call), tries]).toEqual([[33], 3]);
  });

  test('renews the lease itself if it becomes the leader', () => {
    const bench = new Bench();
    bench.ok(GRANT, { TTL: 10, ID: 7n });
    new FakeLeader(bench, () => ({ code: 14, text: 'etcdserver: no leader' }));
    const call = bench.raw(KEEP_ALIVE, keepAlive(7n));
    bench.replica.machine.leases.promote(bench.replica.nowMs, 0);
    bench.replica.lead(MEMBER_ID);
    bench.replica.advance(100);
    expect(ttls(call)).toEqual([10]);
  });

  test.each([KEEP_ALIVE, TTL])(
    'fails %s after the request timeout if there is no leader',
    (method) => {
      const bench = new Bench();
      bench.replica.lead(0n);
      const call = bench.raw(method, keepAlive(7n));
      bench.replica.advance(6_900);
      expect(call.ended).toBeNull();
      bench.replica.advance(200);
      expect(call.ended).toEqual({ code: 14, message: 'etcdserver: no leader' });
    },
  );

  test.each([KEEP_ALIVE, TTL])('does not forward an already forwarded %s', (method) => {
    const bench = new Bench();
    const leader = new FakeLeader(bench, () => ({}));
    const call = bench.raw(method, keepAlive(7n), new Map([['conclave-forwarded', '1']]));
    expect(call.ended).toEqual({ code: 14, message: 'etcdserver: no leader' });
    expect(leader.requested).toEqual([]);
  });

  test('forwards TimeToLive, and retries if the response is malformed', () => {
    const bench = new Bench();
    let tries = 0;
    const leader = new FakeLeader(bench, () => {
      if (++tries === 1) return { messages: [new Uint8Array([0xff])] };
      const response = LeaseTimeToLiveResponse.create({ ID: 7n, TTL: 4, grantedTTL: 9 });
      return { messages: [LeaseTimeToLiveResponse.encode(response)] };
    });
    const call = bench.call(TTL, { ID: 7n });
    bench.replica.advance(100);
    expect(call.decoded(LeaseTimeToLiveResponse)[0]).toMatchObject({
      TTL: 4,
      grantedTTL: 9,
      header: { memberId: MEMBER_ID },
    });
    expect(leader.requested.every((one) => one.forwarded)).toBe(true);
  });
});

test('a later run with the same random numbers does not repeat a lease ID', () => {
  const idAfter = (ms: number): unknown => {
    const bench = new Bench();
    bench.replica.advance(ms);
    return bench.ok(GRANT, { TTL: 60 })['ID'];
  };
  expect(idAfter(0)).toBe(idAfter(0));
  expect(idAfter(10)).not.toBe(idAfter(0));
});
