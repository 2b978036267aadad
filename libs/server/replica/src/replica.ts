import { assert } from '@conclave/base';
import type { Channel, Clock, Engine, Index, Term, TraceSpan } from '@conclave/base';
import type { RawNode, SoftState } from '@conclave/raft';
import type { Applied, StateMachine } from '@conclave/statemachine';
import { type WatchHub, publishEntry } from '@conclave/watch';
import { type ConfChange, type Entry, EntryType, type RaftMessage } from '@conclave/wire';
import { AppliedWaiters } from './applied-waiters.js';
import { ApplyLoop } from './apply-loop.js';
import { Configuration } from './configuration.js';
import { EntryTraces } from './entry-traces.js';
import { LeaderDuties } from './leader-duties.js';
import { Leadership } from './leadership.js';
import { LeaseGrace } from './lease-grace.js';
import { LeasePrimacy } from './lease-primacy.js';
import { logHold } from './log-hold.js';
import type { ReplicaOptions, ReplicaPorts } from './options.js';
import { removal } from './outbox.js';
import { keepHeld } from './peers-held.js';
import { Proposer } from './proposer.js';
import { PhysicalCompaction } from './physical-compaction.js';
import { Publisher } from './publisher.js';
import { RaftDrive } from './raft-drive.js';
import { ReadQueue } from './read-queue.js';
import { reportGauges, reportLateHeartbeat } from './reports.js';
import { campaignIfAlone, newRaft } from './recovery.js';
import { SlotTable } from './slot-table.js';
import { SlowDisk } from './slow-disk.js';
import { StateWriter } from './state-writer.js';
import { timeoutReason } from './timeout-reason.js';
import { Tempo } from './tempo.js';
import { Timeline } from './timeline.js';
import { Timers } from './timers.js';
import { type TransferPorts, bestTransferee, leaveSlowDisk, transferLeader } from './transfer.js';
import type { Cancel, Proposal, ProposalResult, ReplicaDone } from './types.js';
import type { GroupCancel, GroupDone, ReplicaView } from './types.js';

/** The interval between checks of proposal and read deadlines. */
const EXPIRE_MS = 100;
/** A leader transfers leadership if its disk is slow for this many consecutive seconds. */
const SLOW_DISK_SECONDS = 10;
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
  readonly timeline = new Timeline();
  readonly #tempo: Tempo;
  readonly clock: Clock;
  readonly #options: ReplicaOptions;
  readonly #ports: ReplicaPorts;
  readonly #raft: RawNode;
  readonly #proposer: Proposer;
  readonly #reads: ReadQueue;
  readonly #apply: ApplyLoop;
  readonly #writer: StateWriter;
  readonly #duties: LeaderDuties;
  readonly #primacy: LeasePrimacy;
  readonly #grace: LeaseGrace;
  readonly #timers = new Timers();
  readonly #drive: RaftDrive;
  readonly #leadership: Leadership;
  readonly #publisher: Publisher;
  readonly #waiters = new AppliedWaiters(this.#timers);
  readonly #slowDisk: SlowDisk;
  readonly #compaction: PhysicalCompaction;
  readonly #configuration: Configuration;
  #stopped = false;
  #failed = false;
  #expireMs = 0;

  constructor(options: ReplicaOptions, ports: ReplicaPorts) {
    this.#options = options;
    this.#ports = ports;
    this.clusterId = options.clusterId;
    this.memberId = options.memberId;
    this.machine = ports.machine;
    this.watches = ports.watches;
    this.electionMs = options.electionTicks * options.tickMs;
    this.clock = ports.clock;
    this.#leadership = new Leadership(options.memberId, ports.probe);
    this.#raft = newRaft(options, ports, this.slots, (message) => this.#fatal(message));
    this.#tempo = new Tempo(options.tickMs, this.#raft, this.timeline, this.nowMs);
    const shared = { raft: this.#raft, slots: this.slots, timeline: this.timeline };
    this.#configuration = new Configuration({
      ...ports,
      ...shared,
      memberId: options.memberId,
      stopped: () => this.#stopped,
    });
    this.#slowDisk = new SlowDisk({ limitMs: options.tickMs, windows: SLOW_DISK_SECONDS });
    this.#proposer = new Proposer(
      {
        ...shared,
        probe: ports.probe,
        nowMs: () => this.nowMs,
        appliedIndex: () => this.machine.appliedIndex,
        leaderKnown: () => this.leaderId !== 0n,
        stopped: () => this.#stopped,
        wake: () => this.#drive.wake(),
        timeoutCode: ({ startMs }) => timeoutReason(this, this.#leadership, startMs),
      },
      { ...options, wallMs: ports.clock.wallMs() },
      options.requestBytesMax,
    );
    this.#reads = new ReadQueue({
      ...shared,
      ask: (context) => this.#raft.readIndex(context),
      applied: () => this.machine.appliedIndex,
      nowMs: () => this.nowMs,
      probe: ports.probe,
    });
    const traces = ports.tracer ? new EntryTraces(ports.tracer) : null;
    this.#apply = new ApplyLoop(
      options,
      { ...ports, traces },
      {
        applied: (entry, applied) => this.#entryApplied(entry, applied),
        sliceDone: (index) => this.#sliceApplied(index),
      },
    );
    const hold = logHold(options, ports, this.#raft, this.slots);
    const fatal = (message: string): void => this.#fatal(message);
    this.#writer = new StateWriter(options, { ...ports, fatal }, this.machine.appliedIndex, {
      cutLimit: (wanted) => hold.limit(wanted),
      cut: () => this.#raft.logCut(this.#ports.log.cut.index, this.#ports.log.cut.term),
      // Applying may have paused because the engine was too far behind.
      batchDone: () => this.#apply.run(),
    });
    this.#drive = new RaftDrive(
      ports,
      {
        ...shared,
        reads: this.#reads,
        apply: this.#apply,
        writer: this.#writer,
        hold,
        traces,
        tempo: this.#tempo,
      },
      {
        softState: (state) => this.#softState(state),
        written: (ms) => this.#slowDisk.wrote(ms),
        installed: () => this.#installed(),
        fatal,
      },
    );
    this.#compaction = new PhysicalCompaction({
      ...ports,
      isOver: () => this.#stopped || this.#drive.installing,
      writer: this.#writer,
    });
    const { leaseCheckpointMs } = options;
    this.#primacy = new LeasePrimacy(this.machine.leases, this.electionMs, leaseCheckpointMs);
    this.#grace = new LeaseGrace(this.electionMs, 2 * options.tickMs, this.nowMs);
    this.#duties = new LeaderDuties(
      {
        replica: this,
        propose: (p, done) => this.#own(p, done),
        removeLeaving: (id, done) => this.#removeLeaving(id, done),
      },
      { clusterVersion: options.clusterVersion, leaseRetryMs: 5_000 + 2 * this.electionMs },
    );
    this.#publisher = new Publisher(options, {
      probe: ports.probe,
      feature: this.machine.featureSupported,
      propose: (p, done) => this.#own(p, done),
      published: () => this.#leadership.announce(),
      refused: fatal,
    });
    this.#configuration.loaded();
    campaignIfAlone(this.#raft, this.machine.confState, this.memberId);
    this.#compaction.resume();
    this.#drive.wake();
  }

  get term(): Term {
    return this.#raft.term;
  }

  get leaderId(): bigint {
    return this.#leadership.leaderId;
  }

  get hasUsableLeader(): boolean {
    return this.#leadership.hasUsableLeader;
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

  /** Handles messages from a peer that has passed the handshake. `from` is its member ID. */
  receive(from: bigint, messages: readonly RaftMessage[]): void {
    if (this.#stopped || this.machine.isRemoved(from)) return;
    this.#tempo.heard(messages, this.nowMs);
    for (const message of messages) {
      this.#raft.step(message, this.slots.snapshotOf(message));
    }
    this.#drive.wake();
  }

  /** Reports that a peer became unreachable or reachable. */
  peerState(id: bigint, isReachable: boolean): void {
    if (this.#stopped) return;
    const slot = this.slots.slotOf(id);
    if (isReachable) this.#raft.reportReachable(slot);
    else this.#raft.reportUnreachable(slot);
    this.#tempo.stir(this.nowMs);
    if (!isReachable) keepHeld(this.#ports.held, this.#raft, this.slots, [id]);
    this.#drive.wake();
  }

  /** Returns when `poll` is next due. `wake` is called if it becomes due earlier. */
  nextPollMs(stirred: () => void): number {
    const waiting = this.#proposer.size + this.#reads.size + this.#timers.length;
    return this.#tempo.nextMs(this.nowMs, waiting > 0, stirred);
  }

  /**
   * Runs the timers. Call this at the time that `nextPollMs` returned, after reading the sockets.
   */
  poll(): void {
    if (this.#stopped) return;
    const nowMs = this.nowMs;
    this.timeline.turn(nowMs);
    this.#ports.log.tick(nowMs);
    const lateMs = this.#tempo.pass(nowMs);
    if (this.isLeader) reportLateHeartbeat(this.#ports.probe, this, this.#options.tickMs, lateMs);
    this.#leadership.setDiskStalled(this.isDiskStalled);
    const untilMs = this.#grace.poll(nowMs, lateMs > 0, this.appliedIndex, this.lastIndex);
    this.machine.leases.enforceDeadlines(untilMs);
    this.#timers.poll(nowMs);
    this.watches.tick(nowMs);
    this.#writer.poll(nowMs);
    // Checked on every poll, because the member serves no clients until it is published.
    const isDue = !this.published && this.leaderId !== 0n;
    if (isDue && this.#configuration.self) this.#publisher.poll(nowMs);
    if (nowMs >= this.#expireMs) {
      this.#expireMs = nowMs + EXPIRE_MS;
      this.#proposer.expire(nowMs);
      this.#reads.poll(nowMs);
      this.#reads.pollConfirmed(nowMs);
      this.#proposer.proposeWaiting();
      reportGauges(this.#ports.probe, this, this.#proposer.size);
    }
    // Raft may have stepped down since the last drain. An expiry must never carry the next leader's
    // term.
    if (this.isLeader && this.#raft.isLeader) {
      if (this.machine.appliedTerm === this.term) this.#duties.poll(nowMs, this.term);
      if (this.#slowDisk.poll(nowMs)) {
        leaveSlowDisk(this.#transferPorts(), this.#ports.probe, this.#options);
      }
    }
    this.#drive.drain();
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
    this.#tempo.stir(this.nowMs);
    const cancel = this.#reads.add(this.nowMs + timeoutMs, done, trace ?? null);
    this.#drive.wake();
    return cancel;
  }

  transferLeader(to: bigint, timeoutMs: number, done: ReplicaDone): void {
    transferLeader(this.#transferPorts(), to, timeoutMs, done);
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
    const since = this.#ports.transport.connectedSinceMs(id);
    return since === null ? 0 : Math.max(1, this.nowMs - since);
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
    this.#tempo.stir(this.nowMs);
    return this.#timers.at(this.nowMs + delayMs, task);
  }

  freeSpace(done: () => void): void {
    this.#writer.space.free(done);
  }

  /**
   * Transfers leadership, if this member has it, to the most up-to-date voter before a shutdown.
   */
  handOver(timeoutMs: number, done: () => void): void {
    const ports = this.#transferPorts();
    const to = bestTransferee(ports);
    if (to === 0n) return done();
    transferLeader(ports, to, timeoutMs, () => done());
    this.#drive.drain();
  }

  /** Fails pending requests, flushes the state and closes the log. */
  stop(done: () => void): void {
    if (this.#failed) return done();
    assert(!this.#stopped, 'stop: once');
    this.#stopped = true;
    this.#drive.stop();
    this.#proposer.failAll('stopped');
    this.#reads.failAll('stopped');
    this.#apply.pause();
    this.#writer.drain(() => this.#ports.log.close(() => done()));
  }

  #own(p: Proposal, done: (result: ProposalResult) => void): void {
    this.#proposer.proposeOwn(p, 5_000 + 2 * this.electionMs, done);
  }

  #removeLeaving(id: bigint, done: () => void): void {
    const requestID = this.nextRequestId();
    const change = removal(id, requestID);
    this.proposeConfChange(change, requestID, 5_000 + 2 * this.electionMs, done);
  }

  #transferPorts(): TransferPorts {
    return {
      raft: this.#raft,
      slots: this.slots,
      leadership: this.#leadership,
      memberId: this.memberId,
      after: (delayMs, task) => this.after(delayMs, task),
      wake: () => this.#drive.wake(),
    };
  }

  #softState(state: SoftState): void {
    const nowMs = this.nowMs;
    const wasLeader = this.isLeader;
    const isLeader = state.role === 'leader';
    const leaderId = this.slots.idOf(state.leader);
    const changed = this.#leadership.update(leaderId, isLeader, this.term, nowMs);
    if (isLeader && !wasLeader) this.#primacy.lead(nowMs);
    if (!isLeader && wasLeader) {
      this.#primacy.follow();
      this.#duties.stop();
      this.#slowDisk.reset();
      // These reads wait for entries that this member cannot apply.
      if (this.isDiskStalled) this.#reads.failAll('leader-changed');
    }
    if (changed && !isLeader) {
      const ids = this.machine.members.map((member) => member.id);
      keepHeld(this.#ports.held, this.#raft, this.slots, ids);
    }
    if (!changed) return;
    this.#leadership.announce();
    if (leaderId !== 0n) {
      this.#proposer.proposeWaiting();
      this.#reads.leaderKnown(nowMs);
    }
  }

  #entryApplied(entry: Entry, applied: Applied): void {
    if (this.#primacy.awaits(entry.term) && this.isLeader && entry.term === this.term) {
      this.#primacy.appliedOwn(entry.term, this.nowMs);
    }
    if (entry.type === EntryType.CONF_CHANGE) this.#configuration.applied(applied);
    if (applied.restored) this.watches.restored();
    publishEntry(this.watches, applied.events);
    if (applied.compacted !== null) {
      this.watches.compacted(applied.compacted);
      this.#compaction.start();
    }
    const origin = this.#proposer.applied(entry, applied, this.term);
    this.#ports.trail?.applied(applied, origin);
  }

  #sliceApplied(index: Index): void {
    this.#raft.appliedTo(index);
    this.#configuration.follow();
    this.#reads.applied(index);
    this.#waiters.applied(index);
    if (this.leaderId === 0n) campaignIfAlone(this.#raft, this.machine.confState, this.memberId);
    this.#drive.wake();
  }

  #installed(): void {
    this.watches.restored();
    this.#compaction.resume();
    this.#configuration.loaded();
    this.#reads.applied(this.machine.appliedIndex);
    this.#waiters.applied(this.machine.appliedIndex);
  }

  /** Whether this member's name and client URLs are published, after which it may serve clients. */
  get published(): boolean {
    return this.#publisher.done;
  }

  #fatal(message: string): void {
    if (this.#failed) return;
    this.#failed = true;
    this.#stopped = true;
    this.#drive.stop();
    this.#ports.fatal(message);
  }
}
