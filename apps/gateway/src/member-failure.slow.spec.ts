/** Watches, locks, elections and v2 writes through gateways, while members fail. Time is virtual. */
import { EMPTY_METADATA, type Metadata, Status, decodeUtf8, encodeUtf8 } from '@conclave/base';
import { v2StoreOf } from '@conclave/v2-service';
import {
  ElectionService,
  KvService,
  LeaseService,
  LockService,
  type MethodDescriptor,
  type V2Request,
  V2Service,
  WatchCreateRequest,
  WatchService,
  prefixRange,
} from '@conclave/wire';
import {
  ApiCluster,
  type TestCall,
  startCall,
} from '../../../libs/core/server/api/src/testing/api-cluster.js';
import type { MiniMember } from '../../../libs/core/server/replica/src/testing/mini-cluster.js';
import { MemoryLinks } from './testing/memory-links.js';

const name = encodeUtf8('lock');
const keyOf = (lease: bigint): Uint8Array => encodeUtf8(`lock/${lease}`);

let cluster: ApiCluster;
let links: MemoryLinks;
let metadata: Metadata;

function newGateway(seed: number): MemoryLinks {
  const gateway = new MemoryLinks(
    cluster,
    cluster.members.map(({ peerUrl }) => peerUrl),
    seed,
  );
  for (const member of cluster.members) gateway.link(member);
  gateway.advance(200);
  return gateway;
}

beforeEach(() => {
  cluster = new ApiCluster().settle();
  for (const ID of [1n, 2n, 3n, 4n]) cluster.ok(LeaseService.leaseGrant, { ID, TTL: 3_600 });
  cluster.enableAuthentication();
  metadata = cluster.root;
  links = newGateway(1);
});

function start<Request, Response>(
  method: MethodDescriptor<Request, Response>,
  fields: Partial<Request>,
  via = links,
): TestCall<Response> {
  return startCall(via.gateway.router, method, fields, metadata);
}

/** Starts a call, and gives it the time to complete or to enter the queue. */
const run: typeof start = (method, fields, via) => {
  const call = start(method, fields, via);
  (via ?? links).advance(200);
  return call;
};

function restart(member: MiniMember): void {
  cluster.crash(member);
  links.unlink(member);
  links.advance(3_000);
  cluster.start(member);
  cluster.untilReady();
  links.link(member);
  links.advance(500);
}

function restartAll(): void {
  for (const member of cluster.members) restart(member);
}

/** Returns the keys of the lock, oldest first. */
function queue(): string[] {
  const { kvs } = cluster.ok(KvService.range, prefixRange('lock/'));
  return kvs.sort((a, b) => a.createRevision - b.createRevision).map(({ key }) => decodeUtf8(key));
}

const codes = (calls: readonly TestCall<unknown>[]): unknown[] =>
  calls.map(({ ended }) => ended?.code ?? 'waiting');

describe('a watch of a quiet key', () => {
  test.each([
    ['alone', [false]],
    ['alone, with notifications', [true]],
    ['shared', [false, false, true, true]],
  ])('survives a compaction and a restart of every member: %s', (_name, notifies) => {
    const watches = notifies.map((progressNotify) => {
      const createRequest = WatchCreateRequest.create({ key: name, progressNotify });
      return run(WatchService.watch, { requestUnion: { $case: 'createRequest', createRequest } });
    });
    for (let i = 0; i < 5; i++) cluster.ok(KvService.put, { key: keyOf(1n) });
    cluster.ok(KvService.compact, { revision: 6 });
    links.advance(200);
    restartAll();
    run(KvService.put, { key: name });
    const received = watches.map(({ responses }) =>
      responses
        .slice(1)
        .map(({ header, events, canceled }) => [header?.revision, events.length, canceled]),
    );
    const event = [7, 1, false];
    expect(received).toEqual(notifies.map((isOn) => (isOn ? [[6, 0, false], event] : [event])));
  });
});

describe('Lock', () => {
  const lock = (lease: bigint, via = links) => run(LockService.lock, { name, lease }, via);

  test('keeps its waiters in order through a compaction and a restart of every member', () => {
    const leases = [1n, 4n, 2n, 3n];
    const calls = leases.map((lease) => lock(lease));
    cluster.ok(KvService.compact, { revision: 5 });
    restartAll();
    for (const [at, lease] of leases.entries()) {
      expect(codes(calls)).toEqual(leases.map((_, i) => (i <= at ? Status.OK : 'waiting')));
      expect(calls[at]?.responses[0]).toMatchObject({
        key: keyOf(lease),
        header: { revision: at === 0 ? 2 : 5 + at },
      });
      run(LockService.unlock, { key: keyOf(lease) });
    }
    expect([queue(), links.gateway.router.openCalls]).toEqual([[], 0]);
  });

  test.each([0, 20, 40])('and Unlock are applied once if the leader fails after %d ms', (ms) => {
    lock(1n);
    const calls = [
      start(LockService.lock, { name, lease: 2n }),
      start(LockService.unlock, { key: keyOf(1n) }),
      start(LockService.lock, { name: encodeUtf8('other'), lease: 0n }),
    ];
    links.advance(ms);
    restart(cluster.currentLeader);
    expect(codes(calls)).toEqual([Status.OK, Status.OK, Status.OK]);
    const { store, leases } = cluster.currentLeader.running.machine;
    expect([queue(), store.revision, leases.size]).toEqual([['lock/2'], 5, 5]);
  });

  test('removes the key of a client that cancels, even before its write has completed', () => {
    lock(1n);
    lock(2n).cancel();
    start(LockService.lock, { name, lease: 3n }).cancel();
    links.advance(200);
    expect([queue(), links.gateway.router.openCalls]).toEqual([['lock/1'], 0]);
  });

  test('does not remove the key after the client has repeated its call on another gateway', () => {
    const other = newGateway(2);
    lock(1n);
    const abandoned = lock(2n);
    // The first gateway is frozen from here on.
    const [third, repeated] = [lock(3n, other), lock(2n, other)];
    run(LockService.unlock, { key: keyOf(1n) }, other);
    abandoned.cancel();
    links.advance(1_000);
    other.advance(1_000);
    expect([codes([repeated, third]), queue()]).toEqual([
      [Status.OK, 'waiting'],
      ['lock/2', 'lock/3'],
    ]);
  });

  test('does not remove the key if a cancelled call arrives after its repetition', () => {
    lock(1n, newGateway(2));
    start(LockService.lock, { name, lease: 1n }).cancel();
    links.advance(1_000);
    expect(queue()).toEqual(['lock/1']);
  });

  test('fails a waiter whose key has moved to the end of the queue', () => {
    const calls = [1n, 2n, 3n].map((lease) => lock(lease));
    run(LockService.unlock, { key: keyOf(2n) });
    calls.push(lock(2n));
    run(LockService.unlock, { key: keyOf(1n) });
    expect(codes(calls)).toEqual([Status.OK, Status.UNKNOWN, Status.OK, 'waiting']);
  });

  test('returns the errors of a member', () => {
    const member = cluster.clientPort(cluster.currentLeader);
    for (const [credentials, lease] of [
      [cluster.root, 77n],
      [EMPTY_METADATA, 1n],
    ] as const) {
      metadata = credentials;
      const direct = startCall(member, LockService.lock, { name, lease }, metadata);
      expect([lock(lease).ended, direct.ended?.code]).toEqual([direct.ended, Status.UNKNOWN]);
    }
  });
});

test('Campaign, Proclaim and Resign survive the failure of the leader', () => {
  const [first, second] = [1n, 2n].map((lease) => run(ElectionService.campaign, { name, lease }));
  const leader = first?.responses[0]?.leader ?? null;
  const proclaim = start(ElectionService.proclaim, { leader, value: encodeUtf8('new') });
  restart(cluster.currentLeader);
  const { kv } = cluster.ok(ElectionService.leader, { name });
  expect([kv?.value, kv?.version, second?.ended]).toEqual([encodeUtf8('new'), 2, null]);
  const resign = start(ElectionService.resign, { leader });
  restart(cluster.currentLeader);
  expect(codes([proclaim, resign])).toEqual([Status.OK, Status.OK]);
  expect(second?.responses[0]?.leader).toMatchObject({ key: keyOf(2n), rev: 3 });
});

test.each<Partial<V2Request>>([
  { method: 'POST', path: '/queue' },
  { method: 'PUT', path: '/key', val: 'new' },
  { method: 'PUT', path: '/key', val: 'new', prevValue: 'old' },
  { method: 'DELETE', path: '/key' },
])('a v2 write is applied once if the leader fails before its response arrives: %j', (request) => {
  const index = (): number => v2StoreOf(cluster.currentLeader.running.machine).index;
  run(V2Service.do, { method: 'PUT', path: '/key', val: 'old' });
  const etcdIndex = index() + 1;
  const call = start(V2Service.do, request);
  links.advance(20);
  expect([index(), call.ended]).toEqual([etcdIndex, null]);
  restart(cluster.currentLeader);
  expect([index(), codes([call])]).toEqual([etcdIndex, [Status.OK]]);
  expect(call.responses).toMatchObject([{ etcdIndex, error: null }]);
});
