/** The states in which a member receives the calls of `access-matrix.slow.spec.ts`. */
import { EMPTY_METADATA, type Metadata } from '@conclave/base';
import { AuthService, ClusterService, KvService, MessageType } from '@conclave/wire';
import type { ApiCluster } from '../../../../libs/core/server/api/src/testing/api-cluster.js';
import { KEY } from '../../../../libs/core/server/api/src/testing/sample-requests.js';
import type { MiniMember } from '../../../../libs/core/server/replica/src/testing/mini-cluster.js';
import type { MemoryLinks } from './memory-links.js';

export type Callers = Readonly<Record<'anonymous' | 'unauthorized' | 'revoked', Metadata>>;

/** A cluster with a secret, before authentication is enabled. */
export interface Stage {
  readonly cluster: ApiCluster;
  readonly links: MemoryLinks;
  /** A follower. */
  readonly member: MiniMember;
  /** Lets the cache of the gateway, which is linked to `member`, store the secret. */
  warmCache(credentials: Metadata): void;
}

export interface Situation {
  /** The only member that the gateway reaches. */
  readonly member: MiniMember;
  readonly callers: Callers;
  /** For how long the state lasts after the calls have arrived. */
  readonly lastsMs: number;
  /** Ends the state. The network is repaired in any case. */
  end?(): void;
}

/** Enables authentication. `revoked` has the root role until `revoke`. */
function secure(cluster: ApiCluster): Callers {
  cluster.enableAuthentication();
  cluster.addUser('eve');
  cluster.addUser('bob', 'root');
  const callers = { unauthorized: cluster.login('eve'), revoked: cluster.login('bob') };
  cluster.advance(200);
  return { anonymous: EMPTY_METADATA, ...callers };
}

function revoke(cluster: ApiCluster): void {
  cluster.ok(AuthService.userRevokeRole, { name: 'bob', role: 'root' });
  cluster.advance(200);
}

function secureAndRevoke({ cluster, links, member, warmCache }: Stage): Callers {
  const callers = secure(cluster);
  links.link(member);
  warmCache(callers.revoked);
  revoke(cluster);
  return callers;
}

/** The member has a leader, but receives no further entries. */
function withholdEntries({ network }: ApiCluster, { id }: MiniMember): void {
  network.drops = (_from, to, { type }) =>
    to === id && (type === MessageType.APPEND || type === MessageType.SNAPSHOT);
}

/** Restarts a member that has been down while authentication was enabled. */
function missAuthentication({ cluster, member }: Stage, whileDown: () => void): Callers {
  cluster.crash(member);
  const callers = secure(cluster);
  revoke(cluster);
  whileDown();
  cluster.start(member);
  return callers;
}

export const MEMBER_STATES: Readonly<Record<string, (stage: Stage) => Situation>> = {
  serving: (stage) => ({ member: stage.member, callers: secureAndRevoke(stage), lastsMs: 0 }),

  'serving as the leader, with the secret in the cache'(stage) {
    const member = stage.cluster.currentLeader;
    const callers = secureAndRevoke({ ...stage, member });
    // A gateway uses its cache only while it is linked to the leader.
    expect(stage.links.cacheHits).toBeGreaterThan(0);
    return { member, callers, lastsMs: 0 };
  },

  joining({ cluster, links }) {
    const member = cluster.newMember();
    cluster.ok(ClusterService.memberAdd, { peerURLs: [member.peerUrl] });
    cluster.network.drops = (from, _to, { type }) =>
      from === member.id && type === MessageType.PROPOSE;
    cluster.start(member);
    cluster.until('it has the secret', () => member.running.machine.store.revision > 1);
    withholdEntries(cluster, member);
    const callers = secure(cluster);
    revoke(cluster);
    links.hidesAuthState = true;
    links.link(member);
    expect([member.running.leaderId > 0n, member.running.machine.auth.enabled]).toEqual([
      true,
      false,
    ]);
    return { member, callers, lastsMs: 4_000 };
  },

  'catching up after it missed the enabling of authentication'(stage) {
    const { cluster, links, member } = stage;
    const callers = missAuthentication(stage, () => withholdEntries(cluster, member));
    links.hidesAuthState = true;
    links.link(member);
    return { member, callers, lastsMs: 4_000 };
  },

  'without a quorum after it missed the enabling of authentication'(stage) {
    const { cluster, links, member } = stage;
    const callers = missAuthentication(stage, () => {
      const leader = cluster.currentLeader;
      links.link(leader);
      links.advance(100);
      links.unlink(leader);
      cluster.isolate(member);
    });
    links.link(member);
    return { member, callers, lastsMs: 10_000 };
  },

  'installing a snapshot that revokes a role'({ cluster, links, member, warmCache }) {
    const callers = secure(cluster);
    links.link(member);
    warmCache(callers.revoked);
    cluster.isolate(member);
    revoke(cluster);
    const { machine, lastIndex } = member.running;
    while (cluster.currentLeader.log.cut.index <= lastIndex)
      cluster.ok(KvService.put, { key: KEY, ignoreValue: true, ignoreLease: true });
    const load = machine.load.bind(machine);
    let end = (): void => undefined;
    jest.spyOn(machine, 'load').mockImplementationOnce((done) => void (end = () => load(done)));
    cluster.network.cut.clear();
    cluster.until('the snapshot is loading', () => machine.auth.isLoading);
    return { member, callers, lastsMs: 200, end };
  },

  'waiting for an election'(stage) {
    const { cluster, member } = stage;
    const callers = secureAndRevoke(stage);
    cluster.network.drops = (_from, _to, { type }) => type === MessageType.PRE_VOTE;
    cluster.isolate(cluster.currentLeader);
    cluster.until('the leader is lost', () => member.running.electionLeftMs > 0);
    return { member, callers, lastsMs: 100 };
  },

  leaderless(stage) {
    const callers = secureAndRevoke(stage);
    stage.cluster.isolate(stage.member);
    stage.links.advance(5_000);
    return { member: stage.member, callers, lastsMs: 10_000 };
  },

  'leaderless since a restart'(stage) {
    const { cluster, links, member } = stage;
    const callers = secureAndRevoke(stage);
    cluster.advance(11_000);
    links.unlink(member);
    cluster.crash(member);
    cluster.isolate(member);
    cluster.start(member);
    cluster.until('it serves gateways', () => member.process?.readiness.isOpen === true);
    links.link(member);
    return { member, callers, lastsMs: 10_000 };
  },
};
