import {
  assert,
  type Channel,
  type Clock,
  type Engine,
  type Index,
  type Term,
  type TraceSpan,
} from '@conclave/base';
import type { RawNode } from '@conclave/raft';
import { Feature, type StateMachine } from '@conclave/statemachine';
import type { WatchHub } from '@conclave/watch';
import type { ConfChange } from '@conclave/wire';
import { AppliedWaiters, Timers } from './time/timers.js';
import { ApplyEffects } from './apply/apply-effects.js';
import { ApplyLoop } from './apply/apply-loop.js';
import { MemberPublisher, MembershipSync } from './membership/configuration.js';
import { UpgradeReporter } from './membership/upgrade-reporter.js';
import { EntryTraces } from './telemetry/entry-traces.js';
import { ForkGuard } from './lineage/fork-guard.js';
import { LogEpochs } from './lineage/log-epochs.js';
import { DiskMeter } from './leadership/disk-meter.js';
import { LeaderRole } from './leadership/leader-role.js';
import { Leadership, electionLeftMs, timeoutReason } from './leadership/leadership.js';
import { LogRetention } from './snapshots/log-retention.js';
import { requestTimeoutMs } from './proposals/member-proposal.js';
import type { ReplicaOptions, ReplicaPorts } from './options.js';
import { rollbackMessage } from './raft/watermarks.js';
import { PhysicalCompaction } from './maintenance/physical-compaction.js';
import { Proposer } from './proposals/proposer.js';
import { RaftDriver } from './raft/raft-driver.js';
import { ReadQueue } from './reads/read-queue.js';
import { campaignIfAlone, newRaft } from './raft/recovery.js';
import { SlotTable } from './raft/slot-table.js';
import { StateWriter } from './apply/state-writer.js';
import { POLL_MS, PollScheduler } from './time/poll-scheduler.js';
import { LatencyTimeline } from './telemetry/timeline.js';
import type {
  Cancel,
  GroupCancel,
  GroupDone,
  Proposal,
  ProposalResult,
  ReplicaDone,
  ReplicaView,
} from './types.js';
import { PeerSignals } from './raft/peer-signals.js';
import { ReplicaPoller } from './time/replica-poller.js';

const NOTHING = (): void => undefined;

/**
 * The main loop of a member, which drives Raft, the log, the state machine, watches and leases.
 *
 * Every input (a message, a proposal, a completed write or a tick) updates Raft and schedules one
 * drain. The drain processes all of Raft's output at once, with one log write and one frame per
 * peer.
 *
 * Invariant: votes and acknowledgements are sent only after the state they depend on is durable.
 */
export class Replica implements ReplicaView {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly machine: StateMachine;
  readonly watches: WatchHub;
  readonly electionMs: number;
  readonly slots = new SlotTable();
  readonly timeline = new LatencyTimeline();
  readonly signals: PeerSignals;
  readonly #pollScheduler: PollScheduler;
  readonly clock: Clock;
  readonly #ports: ReplicaPorts;
  readonly #raft: RawNode;
  readonly #proposer: Proposer;
  readonly #reads: ReadQueue;
  readonly #apply: ApplyLoop;
  readonly #writer: StateWriter;
  readonly #timers = new Timers();
  readonly #driver: RaftDriver;
  readonly #leadership: Leadership;
  readonly #publisher: MemberPublisher;
  readonly #poller: ReplicaPoller;
  readonly #waiters = new AppliedWaiters(this.#timers);
  readonly #role: LeaderRole;
  readonly disk: DiskMeter;
  readonly #epochs: LogEpochs;
  readonly lineage: ForkGuard;
  readonly #configuration: MembershipSync;
  #stopped = false;
  #failed = false;

  constructor(options: ReplicaOptions, ports: ReplicaPorts) {
    this.#ports = ports;
    this.clusterId = options.clusterId;
    this.memberId = options.memberId;
    this.machine = ports.machine;
    this.watches = ports.watches;
    this.electionMs = options.electionTicks * options.tickMs;
    this.clock = ports.clock;
    this.disk = new DiskMeter(ports.log);
    this.#leadership = new Leadership(options.memberId, ports.probe);
    const rolledBack = (text: string): void => this.#fatal(text, 'rolled-back');
    this.#epochs = new LogEpochs(ports, options, () => this.#raft);
    this.#raft = newRaft(options, ports, this.slots, this.#epochs, rolledBack);
    this.#pollScheduler = new PollScheduler(options.tickMs, this.#raft, this.timeline, this.nowMs);
    const shared = {
      raft: this.#raft,
      slots: this.slots,
      timeline: this.timeline,
      probe: ports.probe,
      nowMs: () => this.nowMs,
      stopped: () => this.#stopped,
      wake: () => this.#driver.wake(),
      forcedIndex: () => this.#epochs.forcedIndex,
    };
    this.lineage = new ForkGuard(this.#epochs, {
      memberId: options.memberId,
      ...ports,
      ...shared,
      rolledBack: (from, index) => rolledBack(rollbackMessage(from, index, this.commitIndex)),
    });
    this.#configuration = new MembershipSync({ ...ports, ...shared, memberId: options.memberId });
    this.#proposer = new Proposer(
      {
        ...shared,
        appliedIndex: () => this.machine.appliedIndex,
        reachesLeader: () => this.#reachesLeader,
        bindsTerms: () => this.machine.feature >= Feature.FAILOVER,
        timeoutCode: ({ startMs }) => timeoutReason(this, this.#leadership, startMs),
      },
      { ...options, wallMs: ports.clock.wallMs() },
      options,
    );
    this.#reads = new ReadQueue({
      ...shared,
      requestIndex: (context) => this.#reachesLeader && this.#raft.readIndex(context),
      // Reads must not see the leases of a partly staged write, so they wait for its commit.
      applied: () => (this.machine.store.hasMovedLeaseKeys ? -1 : this.machine.appliedIndex),
    });
    const traces = ports.tracer ? new EntryTraces(ports.tracer) : null;
    const retention = new LogRetention({
      ...ports,
      archivers: ports.hooks.archivers,
      stateBytes: () => this.engine.sizeBytes().inUse,
      progress: () => this.#raft.status().progress,
      slot: this.slots.slotOf(options.memberId),
      isConnected: (slot) => ports.transport.connectedSinceMs(this.slots.idOf(slot)) !== null,
    });
    const fatal = (message: string): void => this.#fatal(message);
    this.#writer = new StateWriter(options, { ...ports, fatal }, this.machine.appliedIndex, {
      cutLimit: (wanted) => retention.limit(wanted),
      cut: () => this.#raft.logCut(this.#ports.log.cut.index, this.#ports.log.cut.term),
      // Applying may have paused because the engine was too far behind.
      batchDone: () => this.#apply.run(),
      whenAppliedIsDurable: (done) => this.#driver.whenAppliedIsDurable(done),
    });
    const compaction = new PhysicalCompaction({
      ...ports,
      isAborted: () => this.#stopped || this.#driver.installing,
      writer: this.#writer,
    });
    this.#role = new LeaderRole(options, ports, {
      ...shared,
      replica: this,
      leadership: this.#leadership,
      disk: this.disk,
      isPublished: () => this.published,
      proposer: this.#proposer,
      reads: this.#reads,
    });
    const effects = new ApplyEffects({
      ...shared,
      replica: this,
      configuration: this.#configuration,
      proposer: this.#proposer,
      reads: this.#reads,
      waiters: this.#waiters,
      compaction,
      role: this.#role,
      hooks: ports.hooks,
    });
    this.#apply = new ApplyLoop(options, { ...ports, traces }, effects);
    this.#driver = new RaftDriver(
      ports,
      {
        ...shared,
        reads: this.#reads,
        apply: this.#apply,
        writer: this.#writer,
        retention,
        traces,
        pollScheduler: this.#pollScheduler,
      },
      {
        softState: (state) => this.#role.update(state),
        written: () => this.disk.appended(),
        outgoing: (m) =>
          this.lineage.outgoing(this.slots.idOf(m.to), this.#role.placement.outgoing(m)),
        installed: () => {
          this.#epochs.reset();
          effects.snapshotInstalled();
        },
        fatal,
      },
    );
    this.#publisher = new MemberPublisher(options, {
      probe: ports.probe,
      feature: this.machine.featureSupported,
      wallMs: () => ports.clock.wallMs(),
      propose: (p, done) =>
        this.#proposer.proposeInternal(p, requestTimeoutMs(this.electionMs), done),
      published: () => this.#leadership.notifyListeners(),
      refused: fatal,
    });
    const upgrade = new UpgradeReporter(options, this.machine, (p) => {
      this.#proposer.proposeInternal(p, requestTimeoutMs(this.electionMs), () => undefined);
    });
    const parts = {
      ...shared,
      lineage: this.lineage,
      role: this.#role,
      pollScheduler: this.#pollScheduler,
    };
    this.signals = new PeerSignals(this, ports, parts);
    this.#poller = new ReplicaPoller(this, options, ports, {
      ...parts,
      disk: this.disk,
      driver: this.#driver,
      leadership: this.#leadership,
      timers: this.#timers,
      writer: this.#writer,
      configuration: this.#configuration,
      publisher: this.#publisher,
      proposer: this.#proposer,
      reads: this.#reads,
      epochs: this.#epochs,
      retention,
      upgrade,
    });
    this.#configuration.loaded();
    campaignIfAlone(this.#raft, this.machine.confState, this.memberId);
    compaction.resume();
    this.#driver.wake();
  }

  get term(): Term {
    return this.#raft.term;
  }

  get leaderId(): bigint {
    return this.#leadership.leaderId;
  }

  get hasUsableLeader(): boolean {
    return this.#leadership.hasUsableLeader && !this.lineage.isSuperseded;
  }

  get electionLeftMs(): number {
    return electionLeftMs(this, this.#leadership, this.nowMs);
  }

  get isDiskStalled(): boolean {
    return this.#raft.isDiskStalled;
  }

  get isLeader(): boolean {
    return this.#leadership.isLeader;
  }

  get isLearner(): boolean {
    return this.#configuration.isLearner;
  }

  get commitIndex(): Index {
    return this.#raft.commit;
  }

  get lastIndex(): Index {
    return this.#raft.lastIndex;
  }

  get appliedIndex(): Index {
    return this.machine.appliedIndex;
  }

  get nowMs(): number {
    return this.clock.monotonicMs();
  }

  /** Whether this member's name and client URLs have been applied in this run. */
  get published(): boolean {
    return this.#publisher.done;
  }

  get pendingProposals(): number {
    return this.#proposer.size;
  }

  /** The current engine. Installing a snapshot replaces it. */
  get engine(): Engine {
    return this.#writer.engine;
  }

  /** For status pages and tests. */
  get raft(): RawNode {
    return this.#raft;
  }

  /** Returns when `poll` is due, at the latest at one of `others`. `wake` reports an earlier time. */
  nextPollMs(wake: () => void, others: readonly number[] = []): number {
    // A stopped replica delivers no ticks, so its next one would be due forever.
    if (this.#stopped) return this.nowMs + POLL_MS;
    return this.#poller.nextMs(wake, others);
  }

  /** Runs the timers. Call this at the time that `nextPollMs` returned, after reading the sockets. */
  poll(): void {
    if (!this.#stopped) this.#poller.poll();
  }

  /** Updates the metrics that are otherwise reported periodically. Takes constant time. */
  reportMetrics(): void {
    this.#poller.reportGauges();
    this.machine.store.reportCounts();
  }

  propose(p: Proposal, timeoutMs: number, done: (result: ProposalResult) => void): Cancel {
    return this.#proposer.propose(p, timeoutMs, done);
  }

  proposeGroup(group: readonly Proposal[], timeoutMs: number, done: GroupDone): GroupCancel {
    return this.#proposer.proposeGroup(group, timeoutMs, done);
  }

  proposeConfChange(
    change: ConfChange,
    requestId: bigint,
    timeoutMs: number,
    done: (result: ProposalResult) => void,
  ): Cancel {
    return this.#proposer.proposeConfChange(change, requestId, timeoutMs, done);
  }

  nextRequestId(): bigint {
    return this.#proposer.nextRequestId();
  }

  linearizableRead(timeoutMs: number, done: ReplicaDone, trace?: TraceSpan | null): Cancel {
    if (this.#stopped) {
      done('stopped');
      return NOTHING;
    }
    this.#pollScheduler.markActive(this.nowMs);
    const cancel = this.#reads.add(this.nowMs + timeoutMs, done, trace ?? null);
    this.#driver.wake();
    return cancel;
  }

  transferLeader(to: bigint, timeoutMs: number, done: ReplicaDone): void {
    this.#role.placement.moveLeader(to, timeoutMs, done);
  }

  whenApplied(index: Index, timeoutMs: number, done: (ok: boolean) => void): Cancel {
    if (this.machine.appliedIndex >= index) {
      done(true);
      return NOTHING;
    }
    return this.#waiters.add(index, this.nowMs + timeoutMs, done);
  }

  memberChannel(id: bigint): Channel | null {
    return id === this.memberId ? null : this.#ports.transport.channel(id);
  }

  isConnected(id: bigint): boolean {
    return id === this.memberId || this.#ports.transport.connectedSinceMs(id) !== null;
  }

  connectedForMs(id: bigint): number {
    if (id === this.memberId) return Number.POSITIVE_INFINITY;
    const { transport } = this.#ports;
    const { nowMs, electionMs } = this;
    const since = transport.connectedSinceMs(id);
    if (since === null) return 0;
    const isSilent = this.#leadership.isSilent(id, transport.receivedMs(id), nowMs, electionMs);
    return isSilent ? 0 : Math.max(1, nowMs - since);
  }

  matchIndex(id: bigint): Index | null {
    if (!this.isLeader) return null;
    const slot = this.slots.slotOf(id);
    return this.#raft.status().progress.find((p) => p.slot === slot)?.match ?? null;
  }

  onLeaderChange(listener: () => void): Cancel {
    return this.#leadership.onChange(listener);
  }

  after(delayMs: number, task: () => void): Cancel {
    const cancel = this.#timers.at(this.nowMs + delayMs, task);
    this.#pollScheduler.pollBy(this.#timers.nextMs, this.nowMs);
    return cancel;
  }

  freeSpace(done: () => void): void {
    this.#writer.space.free(done);
  }

  /** Call this before a shutdown. Transfers leadership, if this member has it. */
  handOver(timeoutMs: number, done: () => void): void {
    this.#role.placement.handOver(timeoutMs, done);
    this.#driver.drain();
  }

  /** Fails pending requests, flushes the state and closes the log. */
  stop(done: () => void): void {
    if (this.#failed) return done();
    assert(!this.#stopped, 'stop: once');
    this.#halt();
    this.#writer.drain(() => this.#ports.log.close(() => done()));
  }

  /** Closes the log without flushing the state. Unlike `stop`, it also works after a rollback. */
  abandon(done: () => void): void {
    this.#failed = true;
    this.#halt();
    this.#writer.pause(() => this.#ports.log.close(() => done()));
  }

  /** A sole voter needs no messages to lead, so withholding them would not stop it. */
  get #reachesLeader(): boolean {
    return this.#role.reachesLeader && !this.lineage.isSuperseded;
  }

  #halt(): void {
    this.#stopped = true;
    this.#driver.stop();
    this.#proposer.failAll('stopped');
    this.#reads.failAll('stopped');
    this.#apply.pause();
  }

  #fatal(message: string, cause?: 'rolled-back'): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#stopped = true;
    this.#driver.stop();
    this.#ports.fatal(message, cause);
  }
}
