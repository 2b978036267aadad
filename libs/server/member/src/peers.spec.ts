// Who is let in by a member, and who is asked about a stranger.
import { NO_PROBE } from '@conclave/base';
import type { Replica } from '@conclave/replica';
import { MemoryBlobStore, TaskQueue } from '@conclave/testkit';
import type { Hello } from '@conclave/wire';
import { Incarnations } from './incarnations.js';
import type { KnownPeer } from './known-peers.js';
import { Peers, type RemoteCluster } from './peers.js';

const CLUSTER = 7n;
const fail = (text: string): never => {
  throw new Error(text);
};

const peer = (id: bigint): KnownPeer => ({
  id,
  name: `m${id}`,
  peerURLs: [`http://127.0.0.1:${id}`],
});

/** What this side of a replica shows to `Peers`. */
interface Shown {
  readonly members?: readonly { readonly id: bigint; readonly incarnation: bigint }[];
  readonly leaving?: readonly { readonly id: bigint; readonly incarnation: bigint }[];
  readonly removed?: readonly bigint[];
  readonly feature?: number;
}

/** Member 1 of cluster 7, which knows members 2 and 3 by what it was told. */
class Doorkeeper {
  readonly asked: (readonly string[])[] = [];
  readonly peers: Peers;
  /** What those asked tell; null: nobody answers. */
  told: RemoteCluster | null = null;
  /** How this member ended, and in how many ms. */
  readonly ends: string[] = [];
  readonly #tasks = new TaskQueue();

  constructor(shown: Shown | null = null) {
    const replica = shown === null ? null : replicaOf(shown);
    this.peers = new Peers(
      {
        clock: { monotonicMs: () => 0, wallMs: () => 0 },
        probe: NO_PROBE,
        incarnations: new Incarnations(new MemoryBlobStore(this.#tasks), fail),
        told: [],
        seeds: ['http://seed:1'],
        identity: { clusterId: CLUSTER, memberId: 1n, incarnation: 11n, feature: 2, name: 'm1' },
        replica: () => replica,
        handler: { open: () => fail('nobody calls') },
        acceptSnapshot: () => fail('nobody offers a snapshot'),
        network: () => ({
          setPeer() {},
          removePeer() {},
          send() {},
          channel: () => null,
          openSnapshot: () => fail('nobody is sent a snapshot'),
          changed() {},
        }),
        askMembers: (urls, done) => {
          this.asked.push(urls);
          this.#tasks.yieldTo(() => done(this.told === null ? 'nobody answers' : null, this.told));
        },
        removed: (lastWordsMs) => this.ends.push(`removed, ${lastWordsMs}`),
        fatal: (message) => this.ends.push(message),
      },
      [peer(2n), peer(3n)],
    );
  }

  /** What member 4 is answered, unless `hello` says another: 'welcome' or why not. */
  greet(hello: Partial<Hello> = {}, path = '/raft'): string {
    let answer = 'nothing';
    this.peers.admit({ ...STRANGER, ...hello }, path, (reason) => {
      answer = reason?.code ?? 'welcome';
    });
    this.#tasks.run();
    return answer;
  }
}

const STRANGER: Hello = {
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

function replicaOf({ members = [], leaving = [], removed = [], feature = 0 }: Shown): Replica {
  const isRemoved = (id: bigint): boolean => removed.includes(id);
  const shown = {
    memberId: 1n,
    machine: { members, leaving, feature, isRemoved },
    slots: { slotOf: (id: bigint) => Number(id) },
  };
  return shown as unknown as Replica;
}

test('a stranger is let in once those who are asked say that it is a member', () => {
  const door = new Doorkeeper();
  door.told = { clusterId: CLUSTER, members: [peer(1n), peer(2n), peer(4n)] };
  expect(door.greet()).toBe('unknown-member');
  expect(door.asked).toEqual([
    ['http://127.0.0.1:2', 'http://127.0.0.1:3', 'http://seed:1', 'http://stranger:4'],
  ]);
  expect(door.greet()).toBe('welcome');
});

test('one that nobody names stays out, and so does everybody by the word of another cluster', () => {
  const door = new Doorkeeper();
  door.told = { clusterId: CLUSTER, members: [peer(2n), peer(3n)] };
  expect([door.greet(), door.greet()]).toEqual(['unknown-member', 'unknown-member']);
  const other = new Doorkeeper();
  other.told = { clusterId: 8n, members: [peer(4n)] };
  expect([other.greet(), other.greet(), other.asked.length]).toEqual([
    'unknown-member',
    'unknown-member',
    1,
  ]);
});

test('a stranger of another cluster, or one that asks for another, makes us ask nobody', () => {
  const door = new Doorkeeper();
  expect(door.greet({ clusterId: 8n })).toBe('other-cluster');
  expect(door.greet({ to: 5n })).toBe('other-member');
  expect(door.greet({ role: 'gateway' })).toBe('bad-hello');
  expect(door.asked).toEqual([]);
});

test('one that the log removed is refused, whoever names it', () => {
  const door = new Doorkeeper({ removed: [4n] });
  door.told = { clusterId: CLUSTER, members: [peer(4n)] };
  expect(door.greet()).toBe('removed');
  door.peers.membersChanged([]);
  expect([door.greet(), door.asked.length]).toEqual(['removed', 0]);
});

test('one that is on its way out is a peer still, by the incarnation the log knows', () => {
  const door = new Doorkeeper({ leaving: [{ id: 3n, incarnation: 33n }] });
  expect(door.greet({ from: 3n, incarnation: 33n })).toBe('welcome');
  expect(door.greet({ from: 3n, incarnation: 34n })).toBe('other-incarnation');
});

test('the first incarnation met is the one until the log says another', () => {
  const door = new Doorkeeper();
  expect(door.greet({ from: 2n, incarnation: 22n })).toBe('welcome');
  expect(door.greet({ from: 2n, incarnation: 23n })).toBe('other-incarnation');
  expect(door.greet({ from: 2n, incarnation: 22n }, '/raft/snapshot')).toBe('welcome');
});

test('a build that does not support what the cluster uses is refused, a member or not', () => {
  const door = new Doorkeeper({ feature: 2 });
  expect(door.greet({ from: 2n, incarnation: 22n, feature: 1 })).toBe('feature-too-low');
  expect(door.greet({ from: 2n, incarnation: 22n, feature: 2 })).toBe('welcome');
});

test('many strangers at once make one question', () => {
  const door = new Doorkeeper();
  const many = Array.from({ length: 20 }, (_, i) =>
    door.greet({ from: BigInt(100 + i), peerURLs: ['', 'unix://x', `http://s:${i}`] }),
  );
  expect([new Set(many), door.asked.length]).toEqual([new Set(['unknown-member']), 1]);
});

test('one that a peer calls removed ends at once, or those removed could be a cluster together', () => {
  const { peers, ends } = new Doorkeeper();
  peers.refused(2n, 'removed', 'member 1 was removed from the cluster');
  peers.refused(3n, 'removed', 'member 1 was removed from the cluster');
  expect(ends).toEqual(['removed, 0']);
});
