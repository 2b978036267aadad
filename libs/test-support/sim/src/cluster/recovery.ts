/**
 * The liveness phase (C5). All faults end, except for permanent losses. The cluster must then elect
 * one leader, serve from every member, replace lost members, stop removed ones, accept a write at
 * every endpoint, converge and stay stable.
 */
import { Feature } from '@conclave/statemachine';
import {
  MemberAddRequest,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberRemoveRequest,
  PutRequest,
} from '@conclave/wire';
import { ExitCode } from '../failure.js';
import type { SimClient } from './workload/client.js';
import type { Cluster } from './cluster.js';
import { memberIds } from './conf-history.js';
import { freeSpace } from './workload/quota-client.js';
import { checkBounds } from './checkers/bounds.js';
import { leadershipSettles } from './placement.js';
import { SimMember } from './processes/member.js';
import { clientURLs, peerURL } from './processes/member-settings.js';
import { Method, putRequest } from './workload/requests.js';
import { HEALTHY_NETWORK } from './scenario.js';

/** The time limit for each step, in true time. */
const SETTLE_MS = 60_000;
/** The time limit for several members to rejoin, one after another. */
const REPAIR_MS = 120_000;
/** How long a cluster without a quorum of disks is observed for safety violations. */
const STUCK_MS = 30_000;
/** A round trip that a fault has delayed can end after the fault, and cause a leadership transfer. */
const LAST_ROUND_TRIP_MS = 1_000;
const POLL_MS = 100;

export class Recovery {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  run(): boolean {
    const cluster = this.#cluster;
    cluster.isEnding = true;
    this.#heal();
    const healedMs = cluster.time.nowMs;
    const { electionMs } = cluster;
    // C5 allows 10 election timeouts. The extra time is for log replay.
    const leaderMs = 10 * electionMs + 10_000;
    return (
      this.#repairsItself() &&
      this.#until('all members follow one leader', leaderMs, () => {
        this.#finishBlockingMoves();
        return this.#hasLeader();
      }) &&
      this.#until('every member of the configuration serves', SETTLE_MS, () => this.#allServe()) &&
      this.#replaceLost() &&
      this.#takesWritesAgain() &&
      this.#until('all members have published their URLs', SETTLE_MS, () =>
        this.#allUrlsPublished(),
      ) &&
      this.#until('removed members have stopped', SETTLE_MS, () => this.#removedMembersStopped()) &&
      this.#probes() &&
      leadershipSettles(cluster, (what, ms, check) => this.#until(what, ms, check)) &&
      this.#until('all client calls have finished', SETTLE_MS, () =>
        cluster.clients.every((client) => client.pending === 0),
      ) &&
      this.#until('abandoned leases have expired', SETTLE_MS, () => {
        return cluster.oracle.leaseCount === 0;
      }) &&
      this.#until('all members have the same applied index', SETTLE_MS, () => this.#allEqual()) &&
      cluster.runUntil(Math.max(cluster.time.nowMs, healedMs + LAST_ROUND_TRIP_MS)) &&
      this.#staysStable() &&
      this.#until('the archive has every revision', 2 * SETTLE_MS, () => this.#isArchived())
    );
  }

  /**
   * With `--auto-join`, every machine must become a voter again (C10). If a quorum of disks was
   * lost, this returns false without a failure.
   */
  #repairsItself(): boolean {
    const { joins, time, coverage } = this.#cluster;
    if (joins === null) return true;
    const stuckMs = time.nowMs + STUCK_MS;
    const isOver = (): boolean =>
      joins.isWhole() || (time.nowMs >= stuckMs && !joins.hasQuorumWithout([]));
    if (!this.#until('every machine is a voter', REPAIR_MS, isOver, 'C10')) return false;
    joins.isRepaired = joins.isWhole();
    coverage.count(joins.isRepaired ? 'cluster repaired' : 'quorum of disks lost');
    return joins.isRepaired;
  }

  #heal(): void {
    const { network, members, gateways, trace, watchClients } = this.#cluster;
    trace.note('sim', 'heals');
    network.shape = HEALTHY_NETWORK;
    network.heal();
    this.#cluster.archive?.store.heal();
    const keptDown = this.#undetectableWipes();
    for (const member of members) {
      member.disk.heal();
      member.host.clock.thaw();
      member.host.resume();
      if (!keptDown.includes(member)) member.start();
    }
    for (const gateway of gateways) {
      gateway.host.clock.thaw();
      gateway.host.resume();
      // An operator reconfigures a gateway whose known members have all been removed.
      if (!gateway.knowsOneOf(this.#configuredIds())) gateway.crash();
      gateway.start();
    }
    for (const watcher of watchClients) watcher.settle();
  }

  /**
   * Returns the wiped initial members if they are a majority, and no other initial member remains at
   * its initial URL to reject them. Starting them would be identical to the first bootstrap.
   */
  #undetectableWipes(): SimMember[] {
    const cluster = this.#cluster;
    const initial = cluster.members.slice(0, cluster.scenario.members);
    const wiped = initial.filter((m) => m.isWiped);
    const configured = this.#configuredIds();
    const canReject = ({ id, flags }: SimMember): boolean =>
      configured.includes(id) &&
      !cluster.isPermanentlyLost(id) &&
      flags.advertisePeerURLs.includes(peerURL(id));
    return 2 * wiped.length > initial.length && !initial.some(canReject) ? wiped : [];
  }

  #until(what: string, ms: number, check: () => boolean, rule = 'C5'): boolean {
    const cluster = this.#cluster;
    const endMs = cluster.time.nowMs + ms;
    while (!check()) {
      if (cluster.time.nowMs >= endMs) {
        const text = `timed out after ${ms} ms waiting until ${what}; ${this.#state()}`;
        cluster.fail(ExitCode.LIVENESS, rule, text);
        return false;
      }
      const nextMs = cluster.time.nowMs + POLL_MS;
      let isWaiting = true;
      cluster.time.after(POLL_MS, () => void (isWaiting = false));
      while (isWaiting) if (!cluster.runUntil(nextMs + 1)) return false;
    }
    return true;
  }

  #state(): string {
    const parts = this.#cluster.members.map(({ host, replica, isRemoved }) => {
      if (isRemoved) return `${host.name} removed`;
      if (replica === null) return `${host.name} ${host.isUp ? 'starting' : 'down'}`;
      const { term, leaderId, commitIndex, lastIndex, appliedIndex, published } = replica;
      return `${host.name} term ${term} leader ${leaderId} applied ${appliedIndex} commit ${commitIndex} last ${lastIndex} ${published ? 'serves' : ''}`;
    });
    const pending = this.#cluster.clients.filter((c) => c.pending > 0).map((c) => c.host.name);
    return `${parts.join(', ')}; waiting ${pending.join(' ')}; leases ${this.#cluster.oracle.leaseCount}`;
  }

  /** Returns the IDs in the newest applied configuration. */
  #configuredIds(): readonly bigint[] {
    const { newest } = this.#cluster.oracle.configurations;
    return newest === null ? [] : memberIds(newest);
  }

  /** Returns the members of that configuration, except those that are permanently lost. */
  #configured(): SimMember[] {
    const cluster = this.#cluster;
    const ids = this.#configuredIds();
    for (const id of ids) if (cluster.member(id) === undefined) cluster.launch(id);
    return cluster.members.filter((m) => ids.includes(m.id) && !cluster.isPermanentlyLost(m.id));
  }

  /**
   * Restarts a member at its registered URL if it has an outdated URL for a peer. If that peer dials
   * the registered URL, neither can connect until the operator finishes the move. Other unfinished
   * moves remain, because a connection in one direction must be enough.
   */
  #finishBlockingMoves(): void {
    const running = this.#configured().filter((m) => m.replica !== null);
    for (const { id, peerURLs } of this.#cluster.knownMembers() ?? []) {
      const member = running.find((m) => m.id === id);
      if (member === undefined) continue;
      const dialsAll = running.every((peer) => peer === member || member.knowsOneOf([peer.id]));
      if (!dialsAll) this.#cluster.relocate(id, peerURLs);
    }
  }

  #hasLeader(): boolean {
    const configured = this.#configured();
    const leaders = configured.filter((m) => m.replica?.isLeader === true);
    if (leaders.length !== 1) return false;
    const leader = leaders[0] as SimMember;
    return configured.every((m) => {
      return m.replica?.leaderId === leader.id && m.replica.term === leader.replica?.term;
    });
  }

  #allServe(): boolean {
    return this.#configured().every((m) => m.isServing);
  }

  /** Frees space and disarms the quota alarm, so that writes are accepted again. */
  #takesWritesAgain(): boolean {
    const cluster = this.#cluster;
    if ((cluster.scenario.member.quotaBytes ?? 0) === 0) return true;
    let isFree = false;
    freeSpace(
      cluster.newClient('janitor', () => true),
      () => void (isFree = true),
    );
    return this.#until('the store has space again', SETTLE_MS, () => isFree);
  }

  #allUrlsPublished(): boolean {
    const all = this.#configured();
    const listed = this.#cluster.knownMembers() ?? [];
    for (const { id, peerURLs } of listed) this.#cluster.relocate(id, peerURLs);
    return all.every(({ machine }) => {
      return all.every(({ id, flags }) => {
        const published = machine?.members.find((one) => one.id === id);
        const isThere = published?.peerURLs.join() === flags.advertisePeerURLs.join();
        return isThere && published.clientURLs.join() === clientURLs(published.peerURLs).join();
      });
    });
  }

  /** Removes permanently lost members and adds one with a new ID. */
  #replaceLost(): boolean {
    const cluster = this.#cluster;
    if (!cluster.scenario.changesMembers) return true;
    const lost = this.#configuredIds().filter((id) => cluster.isPermanentlyLost(id));
    if (lost.length === 0) return true;
    cluster.coverage.count('replaced at the end');
    const client = cluster.newClient('replacer', (endpoint) => {
      return endpoint instanceof SimMember && endpoint.replica?.isLearner === false;
    });
    const id = cluster.members.reduce((max, m) => (m.id > max ? m.id : max), 0n) + 100n;
    this.#advanceReplacement(client, lost, id);
    return this.#until('the lost member is replaced', SETTLE_MS, () => {
      const { newest } = cluster.oracle.configurations;
      if (
        newest?.voters.includes(id) !== true ||
        lost.some((one) => memberIds(newest).includes(one))
      ) {
        return false;
      }
      return this.#hasLeader() && this.#allServe();
    });
  }

  /** Performs the next step of the replacement, and repeats until it is complete. */
  #advanceReplacement(client: SimClient, lost: readonly bigint[], id: bigint): void {
    const again = (): void =>
      client.host.after(300, () => this.#advanceReplacement(client, lost, id));
    const send = (label: string, method: string, body: Uint8Array): void =>
      client.unary(label, method, body, 8_000, again);
    client.connect(() => {
      const list = MemberListRequest.encode({ linearizable: true });
      client.unary('member list', Method.MEMBER_LIST, list, 5_000, (outcome) => {
        if (outcome.type !== 'ok') return again();
        const { members } = MemberListResponse.decode(outcome.response);
        const gone = members.find((m) => lost.includes(m.ID));
        const learner = members.find((m) => m.isLearner && !this.#cluster.isPermanentlyLost(m.ID));
        if (gone !== undefined) {
          return send('replace', Method.MEMBER_REMOVE, MemberRemoveRequest.encode({ ID: gone.ID }));
        }
        // An earlier learner may count against the learner limit, so promote it first.
        if (learner !== undefined) {
          this.#cluster.launch(learner.ID);
          const body = MemberPromoteRequest.encode({ ID: learner.ID });
          return send('promote', Method.MEMBER_PROMOTE, body);
        }
        if (members.some((m) => m.ID === id)) return;
        const body = MemberAddRequest.encode({ peerURLs: [peerURL(id)], isLearner: true });
        send('add learner', Method.MEMBER_ADD, body);
      });
    });
  }

  /**
   * Whether every removed member has stopped (I26). A member whose known peers have all left or
   * moved cannot learn of its removal. It may keep running, because it has no leader and accepts no
   * writes.
   */
  #removedMembersStopped(): boolean {
    const { removed } = this.#cluster.oracle.configurations;
    const present = this.#configuredIds();
    return this.#cluster.members.every((m) => {
      const isAlone = (m.replica?.leaderId ?? 0n) === 0n && !m.knowsOneOf(present);
      return !removed.has(m.id) || !m.host.isUp || isAlone;
    });
  }

  /** Writes through every gateway and every voter. */
  #probes(): boolean {
    const cluster = this.#cluster;
    const endpoints = [...cluster.gateways, ...this.#configured().filter((m) => this.#isVoter(m))];
    const written = new Set<string>();
    endpoints.forEach((endpoint, i) => {
      const client = cluster.newClient(`p${i}`, (one) => one === endpoint);
      this.#write(client, endpoint.host.name, 1, written);
    });
    // An earlier removal request may take effect only now.
    const isDone = (endpoint: (typeof endpoints)[number]): boolean =>
      written.has(endpoint.host.name) || (endpoint instanceof SimMember && endpoint.isRemoved);
    return this.#until('every endpoint accepts a write', SETTLE_MS, () => endpoints.every(isDone));
  }

  #write(client: SimClient, endpoint: string, round: number, written: Set<string>): void {
    client.connect(() => {
      const request = putRequest(`u/probe/${endpoint}/${round}`, `probe-${endpoint}-${round}`);
      client.unary('probe', Method.PUT, PutRequest.encode(request), null, (outcome) => {
        if (outcome.type === 'ok') written.add(endpoint);
        else client.host.after(100, () => this.#write(client, endpoint, round + 1, written));
      });
    });
  }

  #isVoter({ id }: SimMember): boolean {
    return this.#cluster.oracle.configurations.newest?.voters.includes(id) === true;
  }

  #allEqual(): boolean {
    const configured = this.#configured();
    const { appliedIndex } = this.#cluster.oracle;
    return configured.every((m) => m.replica?.appliedIndex === appliedIndex);
  }

  /** A cluster that lost a member before it raised its feature number cannot start a backup. */
  #isArchived(): boolean {
    const { archive } = this.#cluster;
    const isSupported = this.#configured().some(
      (m) => (m.machine?.feature ?? 0) >= Feature.ARCHIVE,
    );
    return archive === null || !isSupported || archive.isCurrent;
  }

  #term(): number {
    return Math.max(...this.#configured().map((m) => m.replica?.term ?? 0));
  }

  /**
   * Checks that the term is stable and all states are equal, and gives watchers time to catch up.
   */
  #staysStable(): boolean {
    const cluster = this.#cluster;
    // The operator stops a member that cannot learn of its removal. As in etcd, its watchers wait until then.
    for (const member of cluster.members) {
      const isOrphan = member.host.isUp && !member.knowsOneOf(this.#configuredIds());
      if (isOrphan && cluster.oracle.configurations.removed.has(member.id)) member.crash(false);
    }
    const term = this.#term();
    if (!cluster.runUntil(cluster.time.nowMs + 3 * cluster.electionMs + 8_000)) return false;
    if (this.#term() !== term) {
      cluster.fail(
        ExitCode.LIVENESS,
        'C5',
        `the term increased without faults: ${term}, then ${this.#term()}`,
      );
      return false;
    }
    for (const member of this.#configured()) {
      const { machine } = member;
      if (machine === null) continue;
      cluster.oracle.hash(member, machine, machine.appliedIndex);
      const held = member.replica?.pendingProposals ?? 0;
      const owner = member.host.name;
      const [finding] = checkBounds([
        { owner, resource: 'orphaned proposals', amount: held, max: 0 },
      ]);
      if (finding !== undefined) cluster.fail(ExitCode.SAFETY, finding.rule, finding.text);
    }
    return cluster.runUntil(cluster.time.nowMs + 1_000);
  }
}
