/**
 * Checks from outside the protocol that a cluster either continues with every acknowledged write, or
 * reports what it found (I51 to I57; `TimelineTree` checks I50).
 *
 * A member cannot know about a write of which it can reach no committed copy. Such a loss is only
 * counted. A member reaches the peers that it lists or that list it, if they have its cluster ID,
 * but only one process per member ID. A leader reaches the objects that the archive held when it was elected.
 */
import { LossMessage, parseSegment, timelinePrefix } from '@conclave/archive';
import type { Member } from '@conclave/member';
import type { Replica } from '@conclave/replica';
import type { Coverage } from '../../coverage.js';
import { failSafety } from '../../failure.js';
import type { VirtualTime } from '../virtual-time.js';
import type { Deployment } from './deployment.js';
import type { TimelineNode, TimelineTree } from './timeline-tree.js';
import { type NewData, timelinesOf } from './restore.js';
import type { Server, ServerEvents } from './server.js';

/** How long evidence may be available, without any fault, before it must have been reported. */
const REPORT_MS = 5_000;
/** A member that has served a linearizable read this recently is part of a working quorum. */
const SERVING_MS = 700;
/** A cluster that has served for this long has published to its discovery token. */
const PUBLISH_MS = 2_000;
/** Longer than a query of a peer takes. */
const QUERY_MS = 2;

/** The log lines that report a loss, apart from forks between peers. */
const REPORTS: readonly string[] = Object.values(LossMessage);

/** The operator has learned that `node` and its descendants lack the writes of other timelines. */
interface Report {
  readonly node: TimelineNode;
  readonly atMs: number;
  readonly kind: 'reported' | 'forced' | 'restored';
}

/** A peer or an object of the archive. */
interface Copy {
  readonly name: string;
  readonly node: TimelineNode;
}

export interface CheckedWorld {
  readonly time: VirtualTime;
  readonly coverage: Coverage;
  readonly tree: TimelineTree;
  readonly servers: readonly Server[];
  /** The machines of the cluster to which the accidents happen. */
  readonly members: readonly Server[];
}

export class AccidentChecker implements ServerEvents {
  hasReportedFork = false;
  elections = 0;
  readonly #world: CheckedWorld;
  readonly #reports: Report[] = [];
  readonly #clusters = new Map<bigint, Deployment>();
  /** The member IDs that have had a data directory. */
  readonly #created = new Set<bigint>();
  /** The IDs that have had several directories, or several processes at once. */
  readonly #ambiguous = new Set<bigint>();
  readonly #acknowledged = new Map<TimelineNode, Deployment>();
  readonly #uploaded: Copy[] = [];
  /** By leader or by restore point: what the archive held when it was chosen. */
  readonly #archivedAt = new Map<Member | string, readonly Copy[]>();
  /** When each member first and last served a linearizable read. */
  readonly #served = new Map<Member, { readonly firstMs: number; readonly lastMs: number }>();
  /** By process and copy: since when the copy has been evidence that is not reported. */
  readonly #unreportedMs = new Map<string, number>();
  /** The servers on which `--force-new-cluster` may act. */
  readonly #forcing = new Set<Server>();
  #disturbedMs = 0;
  #hasSharedTimeline = false;

  constructor(world: CheckedWorld) {
    this.#world = world;
  }

  /** Whether the cluster has applied entries of more than one timeline. */
  get hasForked(): boolean {
    const { tree, members } = this.#world;
    const isOwn = (node: TimelineNode): boolean => members.some((one) => one.node.includes(node));
    return tree.nodes.some((node) => node !== tree.root && node.children.size > 1 && isOwn(node));
  }

  /** Call this whenever a fault begins or ends. */
  disturbed(): void {
    this.#unreportedMs.clear();
    this.#disturbedMs = this.#nowMs;
  }

  /** The flag is new to the server's data directory, which is what records that it has acted. */
  forcing(server: Server): void {
    this.#forcing.add(server);
  }

  /** With `forMs`, the member must also have begun to serve that long ago. */
  isServing({ member }: Server, forMs = 0): boolean {
    const served = member === null ? undefined : this.#served.get(member);
    if (served === undefined) return false;
    return this.#nowMs - served.lastMs <= SERVING_MS && this.#nowMs - served.firstMs >= forMs;
  }

  acknowledged({ deployment }: Server, key: string): void {
    const node = this.#world.tree.writes.get(key);
    if (node === undefined) failSafety('I12', `${key} was acknowledged, but never applied`);
    node.acknowledgedMs = this.#nowMs;
    this.#acknowledged.set(node, deployment);
  }

  uploaded(server: Server, name: string): void {
    const index = parseSegment(name)?.index ?? Number(/\/full\/(\d+)/.exec(name)?.[1]);
    if (!Number.isNaN(index)) this.#uploaded.push({ name, node: server.node.at(index) });
  }

  choosing({ deployment }: Server): (point: string | null) => void {
    const archived = this.#archived(deployment);
    return (point) => this.#archivedAt.set(`${deployment.number} ${point}`, archived);
  }

  creating({ host, deployment }: Server, plan: NewData, restored: TimelineNode | null): void {
    const { coverage, tree, members } = this.#world;
    const { clusterId, memberId } = plan.identity;
    if ((this.#clusters.get(clusterId) ?? deployment) !== deployment) {
      failSafety('I55', `${host.name} joins another cluster`);
    }
    const isUsed = (one: Server): boolean =>
      one.deployment === deployment && this.isServing(one, PUBLISH_MS);
    if (
      deployment.bootstrap === 'discovery' &&
      !this.#clusters.has(clusterId) &&
      members.some(isUsed)
    ) {
      failSafety(
        'I55',
        `${host.name} bootstraps a second cluster under the token of a running one`,
      );
    }
    this.#clusters.set(clusterId, deployment);
    (this.#created.has(memberId) ? this.#ambiguous : this.#created).add(memberId);
    if (!plan.isInitial) return coverage.count('member joined');
    coverage.count(restored === null ? 'member bootstrapped' : 'member restored');
    const state = restored ?? tree.root;
    const archived = this.#archivedAt.get(`${deployment.number} ${plan.restorePoint}`);
    for (const { name, node } of archived ?? this.#archived(deployment)) {
      const write = node.lastAcknowledged();
      if (write === null || state.includes(write)) continue;
      const isGivenUp = ({ kind, atMs }: Report): boolean =>
        kind === 'forced' && atMs > write.acknowledgedMs - REPORT_MS;
      if (this.#reportsOf(state, write).some(isGivenUp)) continue;
      failSafety('I52', `${host.name} starts without ${write.write}, which ${name} holds`);
    }
    if (restored !== null) this.#reports.push({ node: state, atMs: this.#nowMs, kind: 'restored' });
  }

  replaced(server: Server, node: TimelineNode): void {
    const write = node.lastAcknowledged();
    const { servers, coverage } = this.#world;
    coverage.count('state replaced');
    if (write === null || servers.some((one) => one.node.includes(write))) return;
    failSafety('I53', `${server.host.name} replaces the last copy of ${write.write}`);
  }

  exiting(server: Server, reason: string): void {
    this.#world.coverage.count(`exit: ${reason.replace(/[:;,(].*| \w*\d\w*/g, '')}`);
    const voters = server.machine?.confState.voters ?? [];
    const term = server.member?.replica.term;
    const working = [server, ...this.#peersOf(server)].filter(
      (one) =>
        this.isServing(one) && one.member?.replica.term === term && !one.node.isForkOf(server.node),
    );
    const votes = voters.filter((id) => working.some((one) => one.id === id)).length;
    if (working[0] !== server || 2 * votes <= voters.length) return;
    // The followers of a leader that has just been forced into a new cluster no longer serve.
    if (!working.some((one) => one.id === server.member?.replica.leaderId)) return;
    // An old disk has lost votes, and a peer's report of that can arrive after it has caught up.
    const isDispensable = 2 * (votes - 1) > voters.length || !this.isServing(server, SERVING_MS);
    if (isDispensable && reason.includes('was reverted')) return;
    failSafety('I54', `${server.host.name} is part of a working quorum, and exits: ${reason}`);
  }

  logged(server: Server, message: string): void {
    if (REPORTS.includes(message)) this.#report(server, 'reported');
    else if (message === 'forcing restart member') this.#forced(server);
    else if (server.member !== null && message.includes(' became leader ')) {
      this.elections++;
      this.#archivedAt.set(server.member, this.#archived(server.deployment));
    }
  }

  /** The member has completed a linearizable read that began at `startMs`. */
  served(server: Server, member: Member, startMs: number): void {
    const { host, node, context, deployment } = server;
    const { clusterId, leaderId, term, isLeader, timeline } = member.replica;
    const firstMs = this.#served.get(member)?.firstMs ?? this.#nowMs;
    this.#served.set(member, { firstMs, lastMs: this.#nowMs });
    this.#forcing.delete(server);
    if (timeline.forks.length > 0) this.#report(server, 'reported');
    const leaders = this.#world.servers.filter(
      (one) => one.context === context && one.id === leaderId && one.member?.replica.term === term,
    );
    if (leaders.length > 0 && leaders.every((leader) => leader.node.isForkOf(node))) {
      failSafety('I51', `${host.name} serves another timeline than its leader`);
    }
    const peers = this.#peersOf(server).filter(
      (one) =>
        one.member?.replica.clusterId === clusterId &&
        this.#isUnique(one) &&
        this.#isUnique(server),
    );
    for (const peer of peers) {
      this.#requireReport(server, { name: peer.host.name, node: peer.node }, startMs, true);
    }
    for (const copy of (isLeader && this.#archivedAt.get(member)) || []) {
      if (deployment.archive?.objects.has(copy.name))
        this.#requireReport(server, copy, startMs, false);
    }
  }

  /** Call this periodically. */
  poll(): void {
    for (const server of this.#world.servers) {
      this.hasReportedFork ||= forksOf(server).length > 0;
      if (server.member !== null && !this.#isUnique(server)) this.#ambiguous.add(server.id);
    }
  }

  /** Call this when there has been no fault for a while. */
  finish(): void {
    const { servers, members, coverage } = this.#world;
    for (const server of servers) {
      for (const { peerId: id, removal } of forksOf(server)) {
        // Two quorums are a fork even before their logs differ.
        if (removal !== 'none' && this.isServing(server)) continue;
        if (this.#ambiguous.has(id) || this.#ambiguous.has(server.id)) continue;
        const peers = servers.filter((one) => one.id === id);
        const isFork = (peer: Server): boolean =>
          peer.member === null ||
          peer.node.isForkOf(server.node) ||
          haveRivalLeaders(server, peer) ||
          wouldOverwrite(server, peer) ||
          wouldOverwrite(peer, server);
        if (peers.length === 0 || peers.some(isFork)) continue;
        failSafety('I57', `${server.host.name} reports a fork from member ${id}, but has none`);
      }
    }
    if (this.#hasSharedTimeline) coverage.count('timeline shared by clones');
    if (this.hasReportedFork) coverage.count('fork reported');
    const serving = members.filter((one) => this.isServing(one));
    const ends = new Set<string>(serving.length === 0 ? ['no member serves'] : []);
    for (const { node, deployment } of serving) {
      for (const [write, owner] of this.#acknowledged) {
        if (owner !== deployment || !write.isForkOf(node) || node.includes(write)) continue;
        ends.add(`lacks writes (${this.#reportsOf(node, write)[0]?.kind ?? 'cannot know'})`);
      }
    }
    for (const end of ends.size === 0 ? ['has every write'] : ends) coverage.count(`end: ${end}`);
  }

  get #nowMs(): number {
    return this.#world.time.nowMs;
  }

  /** A fork from a peer must be reported for as long as it lasts, but one in the archive only once. */
  #requireReport({ host, node }: Server, copy: Copy, startMs: number, isPeer: boolean): void {
    const write = copy.node.lastAcknowledged(startMs);
    const key = `${host.name} ${host.generation} ${copy.name}`;
    const counts = ({ kind, atMs }: Report): boolean =>
      !isPeer || (kind === 'reported' && atMs >= startMs - REPORT_MS);
    if (write === null || node.includes(write) || this.#reportsOf(node, write).some(counts)) {
      return void this.#unreportedMs.delete(key);
    }
    const sinceMs = this.#unreportedMs.get(key) ?? startMs;
    this.#unreportedMs.set(key, sinceMs);
    if (startMs - sinceMs <= REPORT_MS) return;
    const text = `${host.name} serves without ${write.write}, which ${copy.name} holds`;
    failSafety('I52', `${text}, and does not report it`);
  }

  #forced(server: Server): void {
    const { name } = server.host;
    if (!this.#forcing.has(server)) {
      failSafety('I56', `a leftover --force-new-cluster acts again on ${name}`);
    }
    const isWorking = (one: Server): boolean =>
      this.isServing(one) && one.member?.replica.leaderId !== 0n && !one.node.isForkOf(server.node);
    const urls = server.flags.initialCluster.flatMap(({ peerURLs }) => peerURLs);
    const queried = this.#peersOf(server).filter(({ url }) => urls.includes(url));
    if (this.#nowMs - this.#disturbedMs > QUERY_MS && queried.some(isWorking)) {
      failSafety('I56', `--force-new-cluster acts on ${name}, which can reach a quorum`);
    }
    this.#report(server, 'forced');
  }

  #report({ node }: Server, kind: Report['kind']): void {
    this.#reports.push({ node, atMs: this.#nowMs, kind });
  }

  #reportsOf(state: TimelineNode, write: TimelineNode): Report[] {
    return this.#reports.filter(({ node }) => state.includes(node) && !node.includes(write));
  }

  /** Returns the last object of each timeline, unless two clones have continued that timeline. */
  #archived({ archive }: Deployment): Copy[] {
    const tips = new Map<string, Copy | null>();
    for (const copy of this.#uploaded) {
      const timeline = copy.name.slice(0, copy.name.indexOf('/') + 1);
      const tip = tips.get(timeline);
      if (tip === null || !archive?.objects.has(copy.name) || tip?.node.includes(copy.node))
        continue;
      tips.set(timeline, tip?.node.isForkOf(copy.node) ? null : copy);
    }
    this.#hasSharedTimeline ||= [...tips.values()].includes(null);
    // After the archive was emptied, a leader uploads segments that no listed timeline leads to.
    const listed = timelinesOf(archive?.objects ?? new Map());
    return listed.flatMap((timeline) => tips.get(timelinePrefix(timeline)) ?? []);
  }

  #peersOf(server: Server): Server[] {
    const lists = (a: Server, b: Server): boolean =>
      a.machine?.members.some(({ id, peerURLs }) => id !== a.id && peerURLs.includes(b.url)) ===
      true;
    return this.#world.servers.filter(
      (one) =>
        one.deployment === server.deployment &&
        server.reaches(one) &&
        (lists(server, one) || lists(one, server)),
    );
  }

  #isUnique(server: Server): boolean {
    return !this.#world.servers.some((one) => one.id === server.id && server.reaches(one));
  }
}

/**
 * Whether two leaders of one term have written to the same index. Raft cannot repair such a fork, even
 * if an entry is never applied.
 */
function haveRivalLeaders(...pair: [Server, Server]): boolean {
  const [ours = [], theirs = []] = pair.map(({ member }) =>
    member?.replica.timeline.epochs.map((epoch, i, all) => {
      return { ...epoch, end: all[i + 1]?.index ?? member.replica.lastIndex + 1 };
    }),
  );
  return ours.some((a) =>
    theirs.some((b) => a.term === b.term && a.id !== b.id && a.index < b.end && b.index < a.end),
  );
}

/**
 * Whether the log of `newer` has a later leader's entry where `older` has committed another one. Only
 * `newer` can win an election between them, so Raft cannot repair this fork either.
 */
function wouldOverwrite({ member: newer }: Server, { member: older }: Server): boolean {
  if (newer === null || older === null) return false;
  const { lastIndex, commitIndex } = older.replica;
  const lastTerm = older.opened.log.term(lastIndex) ?? Infinity;
  return newer.replica.timeline.epochs.some(
    ({ index, term }) => index <= commitIndex && term > lastTerm,
  );
}

function forksOf({ member }: Server): Replica['timeline']['forks'] {
  return member?.replica.timeline.forks ?? [];
}
