// Tests peer admission and the lookup of unknown members.
import { NO_PROBE } from '@conclave/base';
import type { KnownPeer, RemoteCluster } from '@conclave/recovery';
import type { Replica } from '@conclave/replica';
import { MemoryBlobStore, TaskQueue } from '@conclave/testkit';
import type { Hello } from '@conclave/wire';
import { Incarnations } from './peer-table.js';
import { Peers } from './peers.js';

const CLUSTER = 7n;
const fail = (text: string): never => {
  throw new Error(text);
};

const peer = (id: bigint): KnownPeer => ({
  id,
  name: `m${id}`,
  peerURLs: [`http://127.0.0.1:${id}`],
});

/** The replica state that `Peers` reads. */
interface FakeReplicaState {
  readonly members?: readonly { readonly id: bigint; readonly incarnation: bigint }[];
  readonly leaving?: readonly { readonly id: bigint; readonly incarnation: bigint }[];
  readonly removed?: readonly bigint[];
  readonly feature?: number;
  readonly leaderId?: bigint;
  readonly committedTerm?: number;
  readonly linearizableRead?: () => void;
}

/** Member 1 of cluster 7, to which members 2 and 3 were reported. */
class Fixture {
  readonly fetches: (readonly string[])[] = [];
  readonly peers: Peers;
  /** The member list that peers return, or null if none responds. */
  remote: RemoteCluster | null = null;
  /** The calls to `removed` and `fatal`. */
  readonly ends: string[] = [];
  readonly logs: string[] = [];
  nowMs = 0;
  readonly #tasks = new TaskQueue();

  constructor(state: FakeReplicaState | null = null) {
    const replica = state === null ? null : replicaOf(state);
    this.peers = new Peers(
      {
        clock: { monotonicMs: () => this.nowMs, wallMs: () => 0 },
        probe: { ...NO_PROBE, log: (_level, message) => void this.logs.push(message) },
        incarnations: new Incarnations(new MemoryBlobStore(this.#tasks), fail),
        configuredMembers: [],
        seeds: ['http://seed:1'],
        identity: { clusterId: CLUSTER, memberId: 1n, incarnation: 11n, feature: 2, name: 'm1' },
        replica: () => replica,
        isReady: () => true,
        urlsToDial: (registered) => registered,
        handler: { open: () => fail('unexpected call') },
        acceptSnapshot: () => fail('unexpected incoming snapshot'),
        network: () => ({
          setPeer() {},
          removePeer() {},
          send() {},
          roundTripMs: () => 0,
          channel: () => null,
          openSnapshot: () => fail('unexpected outgoing snapshot'),
          changed() {},
        }),
        fetchMembers: (urls, done) => {
          this.fetches.push(urls);
          this.#tasks.yieldTo(() =>
            done(this.remote === null ? 'no peer responded' : null, this.remote),
          );
        },
        removed: (lastWordsMs) => this.ends.push(`removed, ${lastWordsMs}`),
        fatal: (message) => this.ends.push(message),
      },
      [peer(2n), peer(3n)],
    );
  }

  /** Performs a handshake, by default as member 4. Returns 'welcome' or the rejection code. */
  handshake(hello: Partial<Hello> = {}, path = '/raft'): string {
    let result = 'nothing';
    this.peers.admit({ ...UNKNOWN_MEMBER, ...hello }, path, (reason) => {
      result = reason?.code ?? 'welcome';
    });
    this.#tasks.run();
    return result;
  }
}

const UNKNOWN_MEMBER: Hello = {
  type: 'hello',
  role: 'member',
  clusterId: CLUSTER,
  from: 4n,
  to: 1n,
  incarnation: 44n,
  session: 0n,
  feature: 2,
  name: 'm4',
  peerURLs: ['http://stranger:4'],
};

function replicaOf({
  members = [],
  leaving = [],
  removed = [],
  feature = 0,
  leaderId = 0n,
  committedTerm = 1,
  linearizableRead,
}: FakeReplicaState): Replica {
  const isRemoved = (id: bigint): boolean => removed.includes(id);
  const state = {
    memberId: 1n,
    leaderId,
    linearizableRead,
    machine: { members, leaving, feature, isRemoved },
    timeline: {
      committed: { term: committedTerm },
      explainsRejection: () => false,
      isForked: () => false,
      stampFor: () => undefined,
    },
    slots: { slotOf: (id: bigint) => Number(id) },
  };
  return state as unknown as Replica;
}

test('admits an unknown member once peers report it', () => {
  const fixture = new Fixture();
  fixture.remote = { clusterId: CLUSTER, members: [peer(1n), peer(2n), peer(4n)] };
  expect(fixture.handshake()).toBe('unknown-member');
  expect(fixture.fetches).toEqual([
    ['http://127.0.0.1:2', 'http://127.0.0.1:3', 'http://seed:1', 'http://stranger:4'],
  ]);
  expect(fixture.handshake()).toBe('welcome');
});

test('an unknown member that lacks the proof of a server cannot report itself', () => {
  const fixture = new Fixture();
  fixture.peers.admit(UNKNOWN_MEMBER, '/raft', () => {}, true);
  expect(fixture.fetches).toEqual([['http://127.0.0.1:2', 'http://127.0.0.1:3', 'http://seed:1']]);
});

test('rejects a member that is unreported, or is reported only by another cluster', () => {
  const fixture = new Fixture();
  fixture.remote = { clusterId: CLUSTER, members: [peer(2n), peer(3n)] };
  expect([fixture.handshake(), fixture.handshake()]).toEqual(['unknown-member', 'unknown-member']);
  const other = new Fixture();
  other.remote = { clusterId: 8n, members: [peer(4n)] };
  expect([other.handshake(), other.handshake(), other.fetches.length]).toEqual([
    'unknown-member',
    'unknown-member',
    1,
  ]);
});

test('does not fetch the member list for a handshake with the wrong cluster, member or role', () => {
  const fixture = new Fixture();
  expect(fixture.handshake({ clusterId: 8n })).toBe('other-cluster');
  expect(fixture.handshake({ to: 5n })).toBe('other-member');
  expect(fixture.handshake({ role: 'gateway' })).toBe('bad-hello');
  expect(fixture.fetches).toEqual([]);
});

test('rejects a removed member even if peers report it', () => {
  const fixture = new Fixture({ removed: [4n] });
  fixture.remote = { clusterId: CLUSTER, members: [peer(4n)] };
  expect(fixture.handshake()).toBe('removed');
  fixture.peers.membersChanged([]);
  expect([fixture.handshake(), fixture.fetches.length]).toEqual(['removed', 0]);
});

test('notifies a removed member that dials the member which this one has replaced', () => {
  const fixture = new Fixture({ removed: [4n, 5n] });
  expect(fixture.handshake({ from: 4n, to: 5n })).toBe('removed');
  expect(fixture.handshake({ from: 4n, to: 2n })).toBe('other-member');
  expect(fixture.handshake({ from: 2n, to: 5n })).toBe('other-member');
});

test('admits a leaving member with the incarnation in the log', () => {
  const fixture = new Fixture({ leaving: [{ id: 3n, incarnation: 33n }] });
  expect(fixture.handshake({ from: 3n, incarnation: 33n })).toBe('welcome');
  expect(fixture.handshake({ from: 3n, incarnation: 34n })).toBe('other-incarnation');
});

test('requires the first incarnation that it saw if the log has none', () => {
  const fixture = new Fixture();
  expect(fixture.handshake({ from: 2n, incarnation: 22n })).toBe('welcome');
  expect(fixture.handshake({ from: 2n, incarnation: 23n })).toBe('other-incarnation');
  expect(fixture.handshake({ from: 2n, incarnation: 22n }, '/raft/snapshot')).toBe('welcome');
});

test("rejects a build that does not support the cluster's feature number", () => {
  const fixture = new Fixture({ feature: 2 });
  expect(fixture.handshake({ from: 2n, incarnation: 22n, feature: 1 })).toBe('feature-too-low');
  expect(fixture.handshake({ from: 2n, incarnation: 22n, feature: 2 })).toBe('welcome');
});

test('fetches the member list once for many unknown members', () => {
  const fixture = new Fixture();
  const many = Array.from({ length: 20 }, (_, i) =>
    fixture.handshake({ from: BigInt(100 + i), peerURLs: ['', 'unix://x', `http://s:${i}`] }),
  );
  expect([new Set(many), fixture.fetches.length]).toEqual([new Set(['unknown-member']), 1]);
});

test('exits immediately when a peer reports that this member was removed', () => {
  const { peers, ends } = new Fixture();
  peers.refused(2n, 'removed', 'member 1 was removed from the cluster');
  peers.refused(3n, 'removed', 'member 1 was removed from the cluster');
  expect(ends).toEqual(['removed, 0']);
});

test('a second process at other URLs is rejected while the first one sends messages', () => {
  const fixture = new Fixture();
  const original = { from: 2n, peerURLs: peer(2n).peerURLs };
  expect(fixture.handshake(original)).toBe('welcome');
  fixture.peers.messages(2n, []);
  expect([fixture.handshake({ from: 2n }), fixture.handshake(original)]).toEqual([
    'bad-hello',
    'welcome',
  ]);
  fixture.nowMs += 1_000;
  expect(fixture.handshake({ from: 2n })).toBe('welcome');
});

test('a member that moves within a second is rejected without being declared a copy', () => {
  const fixture = new Fixture();
  fixture.handshake({ from: 2n, peerURLs: peer(2n).peerURLs });
  fixture.peers.messages(2n, []);
  fixture.peers.closed(2n);
  const done = jest.fn();
  fixture.peers.admit({ ...UNKNOWN_MEMBER, from: 2n }, '/raft', done);
  expect(done).toHaveBeenCalledWith({
    code: 'bad-hello',
    text: expect.stringMatching(
      /was active at http:\S+:2 .* if it has just moved.* if it is still/,
    ),
  });
});

test.each([
  ['a follower', 3n, { ends: [], reads: 1 }],
  ['the leader', 2n, { ends: ['removed, 0'], reads: 0 }],
  ['any peer, without a leader', 0n, { ends: ['removed, 0'], reads: 0 }],
])('a rejection as removed by %s ends the member or is verified', (_peer, leaderId, expected) => {
  const linearizableRead = jest.fn();
  const { peers, ends } = new Fixture({ leaderId, linearizableRead });
  peers.refused(2n, 'removed', 'the member was removed');
  expect({ ends, reads: linearizableRead.mock.calls.length }).toEqual(expected);
});

test.each([
  [1, ['this member was bootstrapped into a different cluster than its peers']],
  [2, []],
])(
  'only a member that has never had a leader is advised to join the cluster of a peer (term %i)',
  (committedTerm, logs) => {
    const fixture = new Fixture({ committedTerm });
    fixture.peers.refused(2n, 'other-cluster', 'cluster ID mismatch');
    expect(fixture.logs).toEqual(logs);
  },
);
