import { encodeUtf8, toByteString } from '@conclave/base';
import { LeaderRequest, LeaderResponse, LockResponse } from '@conclave/wire';
import { Bench, type TestCall, decodeAnyResponse, requestBytes } from '../testing/bench.js';

const LOCK = '/v3lockpb.Lock/Lock';
const UNLOCK = '/v3lockpb.Lock/Unlock';
const CAMPAIGN = '/v3electionpb.Election/Campaign';
const PROCLAIM = '/v3electionpb.Election/Proclaim';
const LEADER = '/v3electionpb.Election/Leader';
const RESIGN = '/v3electionpb.Election/Resign';
const OBSERVE = '/v3electionpb.Election/Observe';
const GRANT = '/etcdserverpb.Lease/LeaseGrant';
const REVOKE = '/etcdserverpb.Lease/LeaseRevoke';
const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const TTL = '/etcdserverpb.Lease/LeaseTimeToLive';
const b = encodeUtf8;

function withLeases(...ids: bigint[]): Bench {
  const bench = new Bench();
  for (const ID of ids) bench.ok(GRANT, { ID, TTL: 600 });
  return bench;
}

const settle = (bench: Bench): void => bench.replica.advance(500);
const lockKey = (call: TestCall): string =>
  toByteString(call.decoded(LockResponse)[0]?.key ?? b(''));

describe('Lock', () => {
  const lock = (bench: Bench, lease: bigint): TestCall =>
    bench.call(LOCK, { name: b('lck'), lease });

  test('names the key after the lock and the lease, and is reentrant for the same lease', () => {
    const bench = withLeases(1_002n);
    expect(lockKey(lock(bench, 1_002n))).toBe('lck/3ea');
    expect(lockKey(lock(bench, 1_002n))).toBe('lck/3ea');
    expect(bench.ok(RANGE, { key: b('lck/3ea') }).kvs[0]).toMatchObject({
      version: 1,
      lease: 1_002n,
    });
  });

  test('grants the lock to waiters in order', () => {
    const bench = withLeases(1n, 2n, 3n);
    lock(bench, 1n);
    const [second, third] = [lock(bench, 3n), lock(bench, 2n)];
    settle(bench);
    expect([second.ended, third.ended]).toEqual([null, null]);
    bench.ok(UNLOCK, { key: b('lck/1') });
    settle(bench);
    expect([lockKey(second), third.ended]).toEqual(['lck/3', null]);
    bench.ok(REVOKE, { ID: 3n });
    settle(bench);
    expect(lockKey(third)).toBe('lck/2');
  });

  test('waits only for its own queue, and not for a nested lock or for data', () => {
    const bench = withLeases(1n, 2n, 3n);
    bench.call(LOCK, { name: b('lck/nested'), lease: 1n });
    bench.ok(PUT, { key: b('lck/progress') });
    const [first, second] = [lock(bench, 2n), lock(bench, 3n)];
    settle(bench);
    expect(lockKey(first)).toBe('lck/2');
    expect(second.ended).toBeNull();
    bench.ok(UNLOCK, { key: b('lck/2') });
    settle(bench);
    expect(lockKey(second)).toBe('lck/3');
  });

  test('does not grant the lock when a waiter in the middle leaves', () => {
    const bench = withLeases(1n, 2n, 3n);
    lock(bench, 1n);
    lock(bench, 2n);
    const third = lock(bench, 3n);
    bench.ok(REVOKE, { ID: 2n });
    settle(bench);
    expect(third.ended).toBeNull();
    bench.ok(REVOKE, { ID: 1n });
    settle(bench);
    expect(lockKey(third)).toBe('lck/3');
  });

  test('serves all waiters with one watch, and is reentrant for the holder meanwhile', () => {
    const leases = Array.from({ length: 9 }, (_, i) => BigInt(i + 1));
    const bench = withLeases(...leases);
    const calls = leases.map((lease) => lock(bench, lease));
    const again = lock(bench, 1n);
    settle(bench);
    expect([lockKey(again), bench.replica.watches.streamCount]).toEqual(['lck/1', 1]);
    for (const lease of leases) {
      expect(calls.filter(({ ended }) => ended !== null)).toHaveLength(Number(lease));
      bench.ok(UNLOCK, { key: b(`lck/${lease}`) });
      settle(bench);
    }
    expect(bench.replica.watches.streamCount).toBe(0);
  });

  test('removes the key of a waiter that cancels', () => {
    const bench = withLeases(1n, 2n);
    lock(bench, 1n);
    const second = lock(bench, 2n);
    settle(bench);
    second.events?.cancelled();
    settle(bench);
    expect(bench.ok(RANGE, { key: b('lck/2') }).count).toBe(0);
    expect(bench.replica.watches.streamCount).toBe(0);
  });

  test('keeps the key if the claim of a canceled repetition arrives after the lock was granted', () => {
    const bench = withLeases(1n, 2n);
    lock(bench, 1n);
    const waiter = lock(bench, 2n);
    const propose = bench.replica.propose.bind(bench.replica);
    const claims: Parameters<typeof propose>[] = [];
    jest
      .spyOn(bench.replica, 'propose')
      .mockImplementationOnce(propose)
      .mockImplementationOnce((...claim) => {
        claims.push(claim);
        return () => {};
      });
    const repeated = lock(bench, 2n);
    bench.ok(UNLOCK, { key: b('lck/1') });
    settle(bench);
    expect([lockKey(waiter), repeated.ended]).toEqual(['lck/2', null]);
    repeated.events?.cancelled();
    propose(...claims[0]!);
    settle(bench);
    expect(bench.ok(RANGE, { key: b('lck/2') }).count).toBe(1);
  });

  test('fails a waiter whose own key was deleted', () => {
    const bench = withLeases(1n, 2n);
    lock(bench, 1n);
    const second = lock(bench, 2n);
    settle(bench);
    bench.ok(REVOKE, { ID: 2n });
    bench.ok(REVOKE, { ID: 1n });
    settle(bench);
    expect(second.ended).toEqual({ code: 2, message: 'mutex: session is expired' });
  });

  test('grants a 60-second lease if none is given', () => {
    const bench = new Bench();
    const key = lockKey(lock(bench, 0n));
    const lease = bench.ok(RANGE, { key: b(key) }).kvs[0].lease;
    expect(key).toBe(`lck/${lease.toString(16)}`);
    expect(bench.ok(TTL, { ID: lease }).grantedTTL).toBe(60);
  });

  test('reports an unknown lease as UNKNOWN, and allows unlocking a missing key', () => {
    const bench = new Bench();
    expect(bench.status(LOCK, { name: b('x'), lease: 99n })).toBe(
      '2 etcdserver: requested lease not found',
    );
    expect(bench.ok(UNLOCK, { key: b('nothing') }).header.revision).toBe(1);
    expect(bench.status(UNLOCK, {})).toBe('2 etcdserver: key is not provided');
  });
});

describe('Election', () => {
  const campaign = (bench: Bench, lease: bigint, value = `v${lease}`): TestCall =>
    bench.call(CAMPAIGN, { name: b('el'), lease, value: b(value) });
  const won = (call: TestCall): ReturnType<typeof decodeAnyResponse> =>
    call.messages[0] === undefined ? null : decodeAnyResponse(CAMPAIGN, call.messages[0]);

  test('returns the key and create revision to the winner, and its value from Leader', () => {
    const bench = withLeases(1_002n);
    const { leader } = won(campaign(bench, 1_002n, 'me'));
    expect(leader).toEqual({ name: b('el'), key: b('el/3ea'), rev: 2, lease: 1_002n });
    expect(bench.ok(LEADER, { name: b('el') }).kv).toMatchObject({
      value: b('me'),
      createRevision: 2,
    });
  });

  test('replaces the value when the leader campaigns again', () => {
    const bench = withLeases(1n);
    campaign(bench, 1n, 'old');
    expect(won(campaign(bench, 1n, 'new')).leader.rev).toBe(2);
    expect(bench.ok(LEADER, { name: b('el') }).kv).toMatchObject({ value: b('new'), version: 2 });
  });

  test('lets only the leader proclaim, and never fails Resign', () => {
    const bench = withLeases(1n, 2n);
    const { leader } = won(campaign(bench, 1n));
    const second = campaign(bench, 2n);
    bench.ok(PROCLAIM, { leader, value: b('more') });
    expect(bench.ok(LEADER, { name: b('el') }).kv.value).toEqual(b('more'));
    bench.ok(RESIGN, { leader });
    settle(bench);
    expect(won(second).leader.key).toEqual(b('el/2'));
    expect(bench.status(PROCLAIM, { leader, value: b('late') })).toBe('2 election: not leader');
    bench.ok(RESIGN, { leader });
    expect(bench.ok(LEADER, { name: b('el') }).kv.value).toEqual(b('v2'));
  });

  test('reports that there is no leader, and rejects a request without a leader key', () => {
    const bench = new Bench();
    expect(bench.status(LEADER, { name: b('el') })).toBe('2 election: no leader');
    const missing = '2 "leader" field must be provided';
    expect(bench.status(PROCLAIM, {})).toBe(missing);
    expect(bench.status(RESIGN, {})).toBe(missing);
  });

  test('removes the key of a candidate that cancels', () => {
    const bench = withLeases(1n, 2n);
    campaign(bench, 1n);
    const second = campaign(bench, 2n);
    settle(bench);
    second.events?.cancelled();
    settle(bench);
    expect(bench.ok(RANGE, { key: b('el/2') }).count).toBe(0);
  });

  test('Observe waits for the first leader, and then sends every new value and leader', () => {
    const bench = withLeases(1n, 2n);
    const call = bench.open(OBSERVE);
    bench.send(call, LeaderRequest.encode({ name: b('el') }));
    settle(bench);
    expect(call.messages).toEqual([]);
    const { leader } = won(campaign(bench, 1n));
    campaign(bench, 2n);
    bench.ok(PROCLAIM, { leader, value: b('again') });
    settle(bench);
    bench.ok(RESIGN, { leader });
    settle(bench);
    const seen = call.decoded(LeaderResponse).map(({ kv }) => toByteString(kv?.value ?? b('')));
    expect(seen).toEqual(['v1', 'again', 'v2']);
    expect(call.ended).toBeNull();
    call.events?.cancelled();
    settle(bench);
    expect(bench.replica.watches.streamCount).toBe(0);
  });

  test('Leader and Observe ignore a nested election and data', () => {
    const bench = withLeases(1n, 2n);
    const call = bench.open(OBSERVE);
    bench.send(call, LeaderRequest.encode({ name: b('el') }));
    bench.call(CAMPAIGN, { name: b('el/nested'), lease: 1n, value: b('nested') });
    bench.ok(PUT, { key: b('el/data'), value: b('data') });
    settle(bench);
    expect(bench.call(LEADER, { name: b('el') }).ended?.message).toBe('election: no leader');
    campaign(bench, 2n);
    settle(bench);
    expect(bench.ok(LEADER, { name: b('el') }).kv.value).toEqual(b('v2'));
    expect(call.decoded(LeaderResponse).map(({ kv }) => kv?.value)).toEqual([b('v2')]);
  });

  test('Observe sends a slow client the values that it missed', () => {
    const bench = withLeases(1n);
    const { leader } = won(campaign(bench, 1n));
    const call = bench.open(OBSERVE);
    call.credit = 1;
    bench.send(call, requestBytes(OBSERVE, { name: b('el') }));
    for (const value of ['a', 'b', 'c']) bench.ok(PROCLAIM, { leader, value: b(value) });
    settle(bench);
    expect(call.messages).toHaveLength(1);
    call.credit = 100;
    call.events?.drained();
    settle(bench);
    const seen = call.decoded(LeaderResponse).map(({ kv }) => toByteString(kv?.value ?? b('')));
    expect(seen).toEqual(['v1', 'a', 'b', 'c']);
  });
});
