/** A `Lock` or `Campaign` that ends without the lock leaves no key. Time is virtual. */
import { type CallHandler, type Metadata, Status, decodeUtf8, encodeUtf8 } from '@conclave/base';
import {
  AuthService,
  ElectionService,
  KvService,
  LeaseService,
  LockService,
  type MethodDescriptor,
  Permission,
  PermissionType,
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
/** Longer than any timeout of a request. */
const OUTAGE_MS = 20_000;

let cluster: ApiCluster;
let links: MemoryLinks;
let ann: Metadata;
/** The member that clients call directly. It is never stopped. */
let survivor: MiniMember;

beforeEach(() => {
  cluster = new ApiCluster().settle();
  for (const ID of [1n, 2n]) cluster.ok(LeaseService.leaseGrant, { ID, TTL: 3_600 });
  cluster.ok(AuthService.roleAdd, { name: 'locks' });
  const perm = Permission.create({ permType: PermissionType.READWRITE, ...prefixRange('lock/') });
  cluster.ok(AuthService.roleGrantPermission, { name: 'locks', perm });
  cluster.addUser('ann', 'locks');
  cluster.enableAuthentication();
  ann = cluster.login('ann');
  survivor = cluster.currentLeader;
  links = new MemoryLinks(
    cluster,
    cluster.members.map(({ peerUrl }) => peerUrl),
  );
  for (const member of cluster.members) links.link(member);
  links.advance(200);
});

/** Runs `task` when the leader has just lost its followers, and returns once there is a new leader. */
function duringOutage(task: () => void): void {
  const others = cluster.members.filter((member) => member !== survivor);
  for (const member of others) {
    cluster.crash(member);
    links.unlink(member);
  }
  task();
  links.advance(OUTAGE_MS);
  // With one follower, the survivor's longer log wins the election.
  for (const member of others) {
    cluster.start(member);
    links.advance(5_000);
  }
  for (const member of others) links.link(member);
  links.advance(3_000);
  cluster.root = cluster.login('root');
}

function queue(): string[] {
  links.advance(200);
  return cluster.ok(KvService.range, prefixRange('lock/')).kvs.map(({ key }) => decodeUtf8(key));
}

function unlock(): void {
  cluster.ok(LockService.unlock, { key: encodeUtf8('lock/1') });
  links.advance(500);
}

const SERVERS: Record<string, () => CallHandler> = {
  member: () => cluster.clientPort(survivor),
  gateway: () => links.gateway.router,
};
const METHODS = [LockService.lock, ElectionService.campaign] as MethodDescriptor<object, unknown>[];
const CASES = Object.keys(SERVERS).flatMap((at) => METHODS.map((m) => [m.name, at, m] as const));

test('a member stops waiting for a write that was lost on its way to the leader', () => {
  const follower = cluster.followers[0] as MiniMember;
  const { carry } = cluster.network;
  cluster.network.carry = () => undefined;
  const call = startCall(
    cluster.clientPort(follower),
    LockService.lock,
    { name, lease: 1n },
    cluster.root,
  );
  links.advance(40);
  cluster.network.carry = carry;
  links.advance(OUTAGE_MS);
  expect([call.ended?.message, queue()]).toEqual([expect.stringContaining('timed out'), []]);
  expect(follower.process?.api.context.queueKeys.pendingWrites).toBe(0);
});

describe.each(CASES)('%s on a %s', (_name, at, method) => {
  const start = (lease: bigint, server = (SERVERS[at] as () => CallHandler)()): TestCall<unknown> =>
    startCall(server, method, { name, lease }, ann);
  const run: typeof start = (...args) => {
    const call = start(...args);
    links.advance(200);
    return call;
  };

  afterEach(() => {
    expect(links.gateway.router.pendingLockWrites).toBe(0);
    expect(survivor.process?.api.context.queueKeys.pendingWrites).toBe(0);
  });

  test('removes the key of a call that is cancelled or fails during an outage', () => {
    run(1n);
    ann = new Map([...ann, ['hasleader', 'true']]);
    const waiter = run(2n);
    duringOutage(() => {
      links.advance(10_000);
      waiter.cancel();
    });
    expect(queue()).toEqual(['lock/1']);
  });

  test('removes a key whose write is applied after the call has timed out', () => {
    const before = cluster.ok(KvService.range, { key: name }).header?.revision ?? 0;
    let call: TestCall<unknown> | undefined;
    duringOutage(() => (call = start(1n)));
    expect(call?.ended?.message).toContain('timed out');
    const { header } = cluster.ok(KvService.range, { key: name });
    expect([queue(), header?.revision]).toEqual([[], before + 2]);
  });

  test('keeps the key of a holder whose repeated call fails', () => {
    run(1n);
    duringOutage(() => start(1n));
    expect(queue()).toEqual(['lock/1']);
  });

  /** Cancels a call as soon as the leader has applied the next revision. */
  const cancelAtNextWrite = (call: TestCall<unknown>): void => {
    const { store } = survivor.running.machine;
    const commit = store.commit.bind(store);
    const { revision } = store;
    jest.spyOn(store, 'commit').mockImplementation(() => {
      const result = commit();
      if (store.revision === revision + 1 && call.ended === null) call.cancel();
      return result;
    });
  };

  test('keeps the key of a holder whose repetition on another server ends after its write', () => {
    run(1n, cluster.clientPort(cluster.followers[0] as MiniMember));
    const repeated = start(1n);
    cancelAtNextWrite(repeated);
    expect([queue(), queue(), repeated.responses]).toEqual([['lock/1'], ['lock/1'], []]);
  });

  test('does not report a lock whose key a canceled repetition removes', () => {
    run(1n);
    const first = run(2n);
    const follower = cluster.followers[0] as MiniMember;
    const second = run(2n, cluster.clientPort(follower));
    cluster.isolate(follower);
    unlock();
    links.advance(3_000);
    expect(first.ended?.code).toBe(Status.OK);
    second.cancel();
    cluster.network.cut.clear();
    links.advance(OUTAGE_MS);
    expect(queue()).toEqual(['lock/2']);
  });

  test.each([0, 20, 40, 60, 200])('removes the key if a repetition ends after %d ms', (ms) => {
    run(1n);
    const [first, second] = [run(2n), start(2n)];
    links.advance(ms);
    first.cancel();
    second.cancel();
    expect(queue()).toEqual(['lock/1']);
  });

  test('keeps the key of a repetition on another member, which then acquires the lock', () => {
    run(1n);
    const first = run(2n);
    const second = run(2n, cluster.clientPort(cluster.followers[0] as MiniMember));
    first.cancel();
    unlock();
    expect([queue(), second.ended?.code]).toEqual([['lock/2'], Status.OK]);
  });

  test('grants the lock to a waiter whose token has become invalid', () => {
    run(1n);
    const waiter = run(2n);
    for (const { replica } of cluster.members) replica?.machine.tokens.revokeUser('ann');
    unlock();
    expect([queue(), waiter.ended?.code]).toEqual([['lock/2'], Status.OK]);
  });

  test('fails a waiter whose password has changed, and removes its key', () => {
    run(1n);
    const waiter = run(2n);
    cluster.ok(AuthService.userChangePassword, { name: 'ann', password: 'new' });
    unlock();
    expect(queue()).toEqual([]);
    expect([Status.UNKNOWN, Status.UNAVAILABLE]).toContain(waiter.ended?.code);
  });

  test('fails a waiter that has lost its permission, and removes its key', () => {
    run(1n);
    const waiter = run(2n);
    cluster.ok(AuthService.userRevokeRole, { name: 'ann', role: 'locks' });
    unlock();
    expect([queue(), waiter.ended?.message]).toEqual([[], 'etcdserver: permission denied']);
  });

  test('fails a waiter whose key was deleted', () => {
    run(1n);
    const waiter = run(2n);
    cluster.ok(LeaseService.leaseRevoke, { ID: 2n });
    unlock();
    expect(waiter.ended?.code).toBe(Status.UNKNOWN);
  });
});
