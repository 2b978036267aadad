/**
 * A simulated cluster with its gateways and clients. It is built from a scenario, advances virtual
 * time, and records the first failure.
 */
import { CallerMetadata, Random } from '@conclave/base';
import type { KnownPeer } from '@conclave/recovery';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import { PutRequest } from '@conclave/wire';
import { ExitCode, Violation } from '../failure.js';
import { SimArchive } from './archive/archive.js';
import { JoinSupervisor } from './auto-join/join-supervisor.js';
import { type LinkContext, linkOptions } from './network/call-link.js';
import { type ClientContext, SimClient } from './workload/client.js';
import type { Connection, ConnectionPorts } from './network/connection.js';
import { hasQuorum, memberIds } from './conf-history.js';
import { Coverage } from '../coverage.js';
import { type Endpoint, SimGateway } from './processes/gateway.js';
import { Host, type HostPorts } from './processes/host.js';
import { AcknowledgedLogChecker } from './checkers/acknowledged.js';
import { checkBounds } from './checkers/bounds.js';
import type { Operation, WatchRecord } from './checkers/history.js';
import type { LeaseRecord } from './checkers/lease.js';
import type { QueueObservation } from './checkers/queue.js';
import type { GuestWatchEvent } from './checkers/permissions.js';
import type { LockRecord } from './workload/lock-client.js';
import { BULK_ROW_BYTES, SimMember } from './processes/member.js';
import { peerURL } from './processes/member-settings.js';
import { Network } from './network/network.js';
import type { Operator } from './workload/operator.js';
import { Oracle } from './oracle.js';
import { Method, putRequest } from './workload/requests.js';
import type { Scenario } from './scenario.js';
import { VirtualTime } from './virtual-time.js';
import { Trace } from './trace.js';
import { SimUpgrade } from './upgrade.js';
import type { WatchClient } from './workload/watch-client.js';
import type { PeerMember } from './network/peer-network.js';
import { startClients } from './start-clients.js';

export interface Failure {
  readonly exitCode: ExitCode;
  readonly rule: string;
  readonly text: string;
}

/** Crashes a member shortly after it logs `message`. */
export interface CrashTrigger {
  /** The member to crash, or null for the first one that logs the message. */
  readonly member: SimMember | null;
  readonly message: string;
  readonly delayMs: number;
  readonly downMs: number;
  readonly power: boolean;
}

const SWEEP_MS = 200;
const CLUSTER_ID = 77n;

export class Cluster {
  readonly scenario: Scenario;
  readonly time = new VirtualTime();
  readonly trace: Trace;
  readonly network: Network;
  readonly connections = new Set<Connection>();
  readonly coverage = new Coverage();
  readonly oracle: Oracle;
  /** Null unless the scenario has a continuous backup. */
  readonly archive: SimArchive | null;
  /** Null unless members have `--auto-join`. */
  readonly joins: JoinSupervisor | null;
  /** Null unless the cluster starts with the previous release. */
  readonly upgrade: SimUpgrade | null;
  readonly members: SimMember[] = [];
  readonly gateways: SimGateway[] = [];
  readonly clients: SimClient[] = [];
  readonly watchClients: WatchClient[] = [];
  readonly operations: Operation[] = [];
  readonly watchRecords: WatchRecord[] = [];
  readonly leaseRecords: LeaseRecord[] = [];
  readonly lockRecords: LockRecord[] = [];
  readonly queueObservations: QueueObservation[] = [];
  readonly guestEvents: GuestWatchEvent[] = [];
  operator: Operator | null = null;
  /** Called for each member that is added at run time, before its process starts. */
  onLaunch: (() => void) | null = null;
  readonly random: Random;
  failure: Failure | null = null;
  isEnding = false;
  /** Set while a fault must be the only one. Other faults and crash triggers are suppressed. */
  isFaultExclusive = false;
  /** The number of terms that had a leader. */
  elections = 0;
  readonly #ledTerms = new Map<number, bigint>();
  readonly #crashTriggers: CrashTrigger[] = [];
  readonly #acknowledged = new AcknowledgedLogChecker();
  /** The last known member list, used to configure gateways when no member is available. */
  #lastKnown: readonly KnownPeer[] = [];
  /** Stops the run before this event. Used for replays. */
  untilEvent = Number.POSITIVE_INFINITY;
  #stamp = 0;
  readonly #links: ConnectionPorts;
  readonly #linkContext: LinkContext;
  readonly #hostPorts: HostPorts;
  readonly #clientContext: ClientContext;

  constructor(scenario: Scenario, print: ((line: string) => void) | null) {
    this.scenario = scenario;
    this.random = new Random(scenario.seed ^ 0x5eed_0002);
    const { time } = this;
    this.trace = new Trace(time, print);
    this.network = new Network(time, this.random.fork(), scenario.network);
    const { network, connections } = this;
    this.#links = { network, time, connections, stamp: () => this.stamp() };
    this.#linkContext = {
      links: this.#links,
      linkOptions: linkOptions(scenario.linkCreditBytes),
      coverage: this.coverage,
    };
    this.oracle = new Oracle(time, this.trace, () => this.stamp());
    const { archive, autoFinalizeMs } = scenario.member;
    this.upgrade = autoFinalizeMs ? new SimUpgrade(this, autoFinalizeMs, this.random.fork()) : null;
    this.oracle.onFirstApply = ({ feature, members }) => this.upgrade?.applied(feature, members);
    this.archive = archive ? new SimArchive(archive, this, this.random.fork()) : null;
    this.joins = scenario.autoJoin === undefined ? null : new JoinSupervisor(this, CLUSTER_ID);
    this.#hostPorts = {
      time,
      trace: this.trace,
      crashed: (host, error) => this.#crashed(host.name, error),
    };
    this.#clientContext = this.#newClientContext();
    this.#build();
    this.#sweep();
  }

  get electionMs(): number {
    const { tickMs, electionTicks } = this.scenario.member;
    return tickMs * electionTicks;
  }

  /** All hosts that a partition can separate: members, gateways and clients. */
  get machines(): readonly Host[] {
    return [
      ...this.members.map((m) => m.host),
      ...this.gateways.map((g) => g.host),
      ...this.clients.map((c) => c.host),
    ];
  }

  stamp(): number {
    return ++this.#stamp;
  }

  /** Advances time to `endMs`. Returns false if the run failed or reached `untilEvent`. */
  runUntil(endMs: number): boolean {
    while (this.failure === null && this.time.executed < this.untilEvent) {
      try {
        if (!this.time.step(endMs)) return true;
      } catch (error) {
        this.#crashed('sim', error);
      }
    }
    return false;
  }

  fail(exitCode: ExitCode, rule: string, text: string): void {
    if (this.failure !== null) return;
    this.failure = { exitCode, rule, text };
    this.trace.note('sim', `failure ${rule}: ${text}`);
  }

  member(id: bigint): SimMember | undefined {
    return this.members.find((m) => m.id === id);
  }

  /** Returns the member that advertises this peer URL. */
  at(url: string): SimMember | undefined {
    return this.members.find((m) => m.flags.advertisePeerURLs.includes(url));
  }

  /** Whether the member has permanently lost its machine or its data. */
  isPermanentlyLost(id: bigint): boolean {
    if (this.joins !== null) return this.joins.isLost(id);
    const member = this.member(id);
    return member !== undefined && (member.isLost || member.isWiped || member.isReverted);
  }

  /** Whether the cluster keeps a quorum without `id` until that member is replaced. */
  canSpare(id: bigint): boolean {
    const { newest } = this.oracle.configurations;
    if (newest === null || this.operator?.isSettled === false) return false;
    if (this.joins?.isRememberedWithout([this.member(id)]) === false) return false;
    // A cluster of two voters needs both.
    if (newest.voters.length === 1 && this.operator?.mayPromote(id) === true) return false;
    const ids = memberIds(newest);
    return (
      !ids.some((one) => this.isPermanentlyLost(one)) && hasQuorum(newest, (one) => one !== id)
    );
  }

  /** Restarts the member at the URLs in the member list, if it runs elsewhere. */
  relocate(id: bigint, peerURLs: readonly string[]): void {
    const member = this.member(id);
    if (member === undefined || member.isRemoved || this.isPermanentlyLost(id)) return;
    if (member.flags.advertisePeerURLs.join() !== peerURLs.join()) member.moveTo(peerURLs);
  }

  /** Starts a member that was added to the cluster, creating its host if necessary. */
  launch(id: bigint): void {
    let member = this.member(id);
    if (member === undefined) {
      if (this.oracle.configurations.removed.has(id)) return;
      member = this.#newMember(id, null);
      this.coverage.count('member launched');
      this.onLaunch?.();
    }
    member.start();
  }

  /** Starts a member with a new name and `--auto-join`, whose initial cluster lists all machines. */
  addMachine(): void {
    const count = this.members.length + 1;
    this.#newMember(BigInt(count), firstMembers(count)).start();
  }

  newHost(name: string): Host {
    return new Host(name, 0, this.#hostPorts);
  }

  /** Writes the scenario's bulk data, which gives a disconnected member a large backlog. */
  writeBulk(): void {
    const { bulkBytes = 0 } = this.scenario;
    const client = this.newClient(`b${this.clients.length}`, () => true);
    const write = (left: number): void => {
      if (left <= 0 || this.isEnding) return;
      const key = `b/${client.host.name}/${(left / BULK_ROW_BYTES) % 10}`;
      const value = `${client.host.name}-${left}`.padEnd(BULK_ROW_BYTES - 1_000, '.');
      const body = PutRequest.encode(putRequest(key, value));
      client.connect(() => {
        client.unary('bulk', Method.PUT, body, 5_000, () => write(left - BULK_ROW_BYTES));
      });
    };
    write(bulkBytes);
  }

  newClient(name: string, accepts: (endpoint: Endpoint) => boolean, user = 'root'): SimClient {
    const identity = new Map([[CallerMetadata.COMMON_NAME, user]]);
    const client = new SimClient(this.#clientContext, name, this.random.fork(), accepts, identity);
    this.clients.push(client);
    return client;
  }

  #build(): void {
    const { scenario } = this;
    const initialMembers = firstMembers(scenario.members);
    this.#lastKnown = initialMembers;
    for (const { id } of initialMembers) this.#newMember(id, initialMembers).start();
    for (let i = 1; i <= scenario.gateways; i++) {
      const gateway = new SimGateway(
        {
          hostPorts: this.#hostPorts,
          electionMs: this.electionMs,
          sharedBytesMax: scenario.crowdBytes ?? 0,
          readsAtLeader: scenario.readsAtLeader,
          fragmentBytesMax: scenario.member.fragmentBytesMax,
          ...this.#linkContext,
          isAuthEnabled: () => this.oracle.isAuthEnabled,
          at: (url) => this.at(url),
          endpoints: () => (this.knownMembers() ?? this.#lastKnown).flatMap((m) => m.peerURLs),
        },
        i,
        this.#drift(),
        this.random.fork(),
      );
      this.gateways.push(gateway);
      gateway.start();
    }
    startClients(this);
    this.upgrade?.start();
  }

  #newClientContext(): ClientContext {
    const isEnding = (): boolean => this.isEnding;
    const nowMs = (): number => this.time.nowMs;
    return {
      hints: { deleted: 0, compacted: 0 },
      hostPorts: this.#hostPorts,
      links: this.#links,
      trace: this.trace,
      coverage: this.coverage,
      operations: this.operations,
      clientCreditBytes: this.scenario.clientCreditBytes,
      stamp: () => this.stamp(),
      endpoints: () => [...this.members, ...this.gateways],
      get isEnding() {
        return isEnding();
      },
      get nowMs() {
        return nowMs();
      },
    };
  }

  #newMember(id: bigint, initialMembers: readonly KnownPeer[] | null): SimMember {
    const member = new SimMember(
      {
        ...this.#linkContext,
        clusterId: CLUSTER_ID,
        trace: this.trace,
        hostPorts: this.#hostPorts,
        shape: this.scenario.member,
        sendsRows: this.scenario.sendsRows === true,
        isBulky: (this.scenario.bulkBytes ?? 0) > 0,
        acknowledged: (one, index) => this.#recordAcknowledgement(one, index),
        observer: this.oracle,
        archive: this.archive,
        joins: this.joins,
        at: (url) => this.at(url),
        knownMembers: () => this.knownMembers(),
        wasRemoved: (one) => this.oracle.configurations.removed.has(one),
        featureSupported: (one) => this.upgrade?.featureSupported(one) ?? FEATURE_SUPPORTED,
        fatal: (one, message) => this.#fatal(one, message),
        startFailed: (one, message) => {
          if (/simulated I\/O error|feature number/.test(message)) return this.#fatal(one, message);
          this.fail(ExitCode.SAFETY, 'boot', `${one.host.name} cannot start: ${message}`);
        },
        logged: (one, message) => this.#logged(one, message),
        reported: (one) => this.#reported(one),
        serving: (one) => {
          this.trace.note(one.host.name, 'serves');
          this.upgrade?.serving(one);
        },
      },
      id,
      initialMembers,
      this.#drift(),
      this.random.fork(),
    );
    this.members.push(member);
    return member;
  }

  addCrashTrigger(trigger: CrashTrigger): void {
    this.#crashTriggers.push(trigger);
  }

  #logged(member: SimMember, message: string): void {
    const at = this.#crashTriggers.findIndex((one) => {
      // In Raft log lines, the text appears between member IDs.
      const matches = message === one.message || message.includes(` ${one.message} `);
      return matches && (one.member ?? member) === member;
    });
    if (at < 0 || this.isEnding || this.isFaultExclusive) return;
    const [trigger] = this.#crashTriggers.splice(at, 1) as [CrashTrigger];
    this.coverage.count(`ambush at "${message}"`);
    const { generation } = member.host;
    this.time.after(trigger.delayMs, () => {
      if (member.host.generation !== generation) return;
      member.crash(trigger.power);
      this.time.after(trigger.downMs, () => member.start());
    });
  }

  #reported(member: SimMember): void {
    for (const gateway of this.gateways) gateway.report(member);
    const { replica } = member;
    if (replica?.isLeader !== true) return;
    const other = this.#ledTerms.get(replica.term);
    if (other === member.id) return;
    if (other !== undefined) {
      const text = `m${other} and ${member.host.name} both lead term ${replica.term}`;
      return this.fail(ExitCode.SAFETY, 'I1', text);
    }
    this.#ledTerms.set(replica.term, member.id);
    this.elections++;
    this.joins?.elected(member, replica.term);
  }

  #recordAcknowledgement(member: PeerMember, index: number): void {
    const term = member.log?.term(index) ?? null;
    if (term !== null) this.#acknowledged.record(`m${member.id}`, index, term);
  }

  #drift(): number {
    const { driftPpm } = this.scenario;
    return driftPpm === 0 ? 0 : this.random.below(2 * driftPpm + 1) - driftPpm;
  }

  /** Returns the member list of the most up-to-date running member, or null if there is none. */
  knownMembers(): readonly KnownPeer[] | null {
    let newest: SimMember | null = null;
    for (const member of this.members) {
      const { host, replica } = member;
      if (!host.isUp || host.isPaused || replica === null || this.isPermanentlyLost(member.id))
        continue;
      if (replica.appliedIndex > (newest?.replica?.appliedIndex ?? 0)) newest = member;
    }
    const members = newest?.replica?.machine.members ?? [];
    return members.length === 0 ? null : members;
  }

  /** Handles a member's fatal exit, which is expected only after an injected disk fault. */
  #fatal(member: SimMember, message: string): void {
    if (this.upgrade?.refused(member, message) === true) return;
    if (member.isWiped && message.includes('wiped data directory')) {
      this.coverage.count('a wiped member found itself out');
      this.time.after(0, () => member.crash(false));
      return;
    }
    if (member.isReverted && message.includes('was reverted')) {
      this.coverage.count('reverted disk detected');
      this.time.after(0, () => member.lose());
      return;
    }
    if (!message.includes('simulated I/O error')) {
      this.fail(ExitCode.CRASH, 'fatal', `${member.host.name}: ${message}`);
      return;
    }
    this.coverage.count('member ended by its disk');
    const { generation } = member.host;
    // The member's code is still on the stack, so kill the process in a separate event.
    this.time.after(0, () => {
      if (member.host.generation === generation) member.crash(this.random.chance(0.5));
      this.time.after(100, () => member.start());
    });
  }

  #crashed(owner: string, error: unknown): void {
    if (error instanceof Violation) return this.fail(error.exitCode, error.rule, error.message);
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.fail(ExitCode.CRASH, 'crash', `${owner}: ${text}`);
  }

  /** Checks that the member still has every entry that it acknowledged. */
  #checkAcknowledged({ isServing, isWiped, log, id }: SimMember): void {
    if (!isServing || isWiped || log === null) return;
    const { lastIndex } = log;
    const finding = this.#acknowledged.check({ name: `m${id}`, lastIndex }, (index) =>
      this.oracle.termAt(index),
    );
    if (finding !== null) this.fail(ExitCode.SAFETY, finding.rule, finding.text);
  }

  #sweep(): void {
    this.#lastKnown = this.knownMembers() ?? this.#lastKnown;
    for (const connection of [...this.connections]) connection.sweep();
    for (const member of this.members) {
      const [finding] = checkBounds(member.resourceUsage(this.clients.length));
      if (finding !== undefined) this.fail(ExitCode.SAFETY, finding.rule, finding.text);
      this.#checkAcknowledged(member);
    }
    this.time.after(SWEEP_MS, () => this.#sweep());
  }
}

function firstMembers(count: number): KnownPeer[] {
  const ids = Array.from({ length: count }, (_, i) => BigInt(i + 1));
  return ids.map((id) => ({ id, name: `m${id}`, peerURLs: [peerURL(id)] }));
}
