/**
 * The main loop of a member; `index.ts` explains its design. One turn has three steps, which this file
 * lists in order:
 *
 * 1. An input (a request, a peer's message or a poll) updates Raft, and schedules a drain.
 * 2. The drain passes Raft's output to the storage and to the peers.
 * 3. The storage reports what is durable and what is applied, which completes requests.
 */
import {
  type Channel,
  type Clock,
  type CommitDelay,
  type Engine,
  type Index,
  SLOW_MEMBER_MS,
  type Term,
  type TraceSpan,
  assert,
  requestTimeoutMs,
} from '@conclave/base';
import type { RaftAppend, RawNode, Ready, SoftState } from '@conclave/raft';
import type { Applied, StateMachine } from '@conclave/statemachine';
import { type WatchHub, publishEntry } from '@conclave/watch';
import {
  type ConfChange,
  type Entry,
  EntryType,
  MessageType,
  type RaftMessage,
} from '@conclave/wire';
import type { ReplicaContext } from './context.js';
import { Leadership } from './leadership/leadership.js';
import { ForkGuard } from './timeline/fork-guard.js';
import { LogEpochs } from './timeline/log-epochs.js';
import { GapCrossing } from './maintenance/gap-crossing.js';
import { Membership } from './membership/membership.js';
import type { ReplicaOptions, ReplicaPorts } from './options.js';
import { LeaderPlacement } from './placement/placement.js';
import { Proposer } from './proposals/proposer.js';
import { notice } from './raft/notice.js';
import { campaignIfAlone, newRaft } from './raft/recovery.js';
import { SlotTable } from './raft/slot-table.js';
import { saveWatermarks } from './raft/watermarks.js';
import { ReadQueue } from './reads/read-queue.js';
import { Storage } from './storage/storage.js';
import { reportGauges, reportLateHeartbeat } from './telemetry/reports.js';
import { LatencyRecorder } from './telemetry/latency-recorder.js';
import { POLL_MS, PollScheduler } from './time/poll-scheduler.js';
import { AppliedWaiters, Timers } from './time/timers.js';
import type {
  Cancel,
  GroupCancel,
  GroupDone,
  Proposal,
  ProposalResult,
  ReplicaDone,
  ReplicaView,
} from './types.js';

/** The interval between checks of proposal and read deadlines. No poll of an active member skips one. */
const EXPIRE_MS = 90;
const NOTICE_MS = 1_000;
/** Each notice wakes its receiver, and wake-ups are most of an idle member's CPU time. */
const IDLE_NOTICE_MS = 4_000;
const NOTHING = (): void => undefined;

export class Replica implements ReplicaView {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  readonly electionMs: number;
  readonly machine: StateMachine;
  readonly watches: WatchHub;
  readonly clock: Clock;
  readonly raft: RawNode;
  readonly slots = new SlotTable();
  readonly latencies = new LatencyRecorder();
  readonly #context: ReplicaContext;

  readonly #proposer: Proposer;
  readonly #reads: ReadQueue;
  readonly #storage: Storage;
  readonly #leadership: Leadership;
  readonly #placement: LeaderPlacement;
  readonly #membership: Membership;
  readonly timeline: ForkGuard;
  readonly #crossing = new GapCrossing(this);

  readonly #timers = new Timers();
  readonly #waiters = new AppliedWaiters(this.#timers);
  /** Outgoing messages by slot, so that each peer receives one frame per drain, in order. */
  readonly #outbox = new Map<number, RaftMessage[]>();
  #expireMs = 0;
  #drainScheduled = false;
  #draining = false;
  #stopped = false;
  #failed = false;

  constructor(options: ReplicaOptions, ports: ReplicaPorts) {
    this.clusterId = options.clusterId;
    this.memberId = options.memberId;
    this.electionMs = options.electionTicks * options.tickMs;
    this.machine = ports.machine;
    this.watches = ports.watches;
    this.clock = ports.clock;
    const fatal: ReplicaPorts['fatal'] = (message, cause) => {
      if (this.#failed) return;
      this.#failed = this.#stopped = true;
      ports.fatal(message, cause);
    };
    const epochs = new LogEpochs(ports, options, () => this.raft);
    this.raft = newRaft(options, { ...ports, fatal }, this.slots, epochs);
    const { raft, slots } = this;
    const pollScheduler = new PollScheduler(options.tickMs, raft, this.latencies, this.nowMs);
    const context = { ...ports, fatal, options, raft, slots, pollScheduler, replica: this };
    this.#context = context;

    this.#proposer = new Proposer(context);
    this.#reads = new ReadQueue(context);
    this.#storage = new Storage(context, {
      durable: (appends) => this.#durable(appends),
      applied: (entry, applied) => this.#applied(entry, applied),
      sliceDone: (index) => this.#appliedUpTo(index),
      installed: () => this.#snapshotInstalled(),
    });
    this.#leadership = new Leadership(context);
    this.#placement = new LeaderPlacement(context, this.#storage.disk);
    this.#membership = new Membership(context, epochs, () => this.#leadership.notifyListeners());
    this.timeline = new ForkGuard(context, epochs, ports.forks);

    this.#membership.loaded();
    campaignIfAlone(raft, this.machine.confState, this.memberId);
    this.#storage.compaction.resume();
    this.wake();
  }

  // Step 1: requests.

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

  proposeInternal(p: Proposal, done: (result: ProposalResult) => void = NOTHING): Cancel {
    return this.#proposer.proposeInternal(p, requestTimeoutMs(this.electionMs), done);
  }

  linearizableRead(timeoutMs: number, done: ReplicaDone, trace?: TraceSpan | null): Cancel {
    if (this.#stopped) {
      done('stopped');
      return NOTHING;
    }
    const cancel = this.#reads.add(this.nowMs + timeoutMs, done, trace ?? null);
    this.#context.pollScheduler.markRead(this.nowMs);
    this.wake();
    return cancel;
  }

  transferLeader(to: bigint, timeoutMs: number, done: ReplicaDone): void {
    this.#placement.moveLeader(to, timeoutMs, done);
  }

  // Step 1: peers.

  /** Handles messages from a peer that has passed the handshake. `from` is its member ID. */
  receive(from: bigint, messages: readonly RaftMessage[]): void {
    if (this.#stopped || this.machine.isRemoved(from)) return;
    const { nowMs } = this;
    this.#context.pollScheduler.beforeMessages(messages, nowMs);
    for (const message of messages) {
      // Raft takes entries with the same index and term for equal, which is false after a fork.
      if (!this.timeline.admits(from, message)) continue;
      this.#placement.incoming(from, message, nowMs);
      if (message.type === MessageType.NOTICE || this.#placement.relay.take(message)) continue;
      this.raft.step(message, this.slots.snapshotOf(message));
      if (message.type === MessageType.PRE_VOTE)
        this.#leadership.election.preVoteRequested(from, message);
    }
    this.wake();
  }

  /** Reports that a message from a peer is arriving slowly. */
  peerSending(id: bigint): void {
    if (this.#stopped || this.machine.isRemoved(id) || this.timeline.isForked(id)) return;
    this.#context.pollScheduler.beforeMessages([], this.nowMs);
    this.raft.reportSending(this.slots.slotOf(id));
    this.wake();
  }

  /** Reports that a peer became unreachable or reachable. */
  peerState(id: bigint, isReachable: boolean): void {
    if (this.#stopped) return;
    const { raft, slots, pollScheduler, watermarks } = this.#context;
    const slot = slots.slotOf(id);
    if (isReachable) {
      this.timeline.reconnected(id);
      this.#placement.meter.reconnected(id);
      raft.reportReachable(slot);
      pollScheduler.markAlert(this.nowMs);
      if (id === this.leaderId) this.#resumeRequests();
    } else {
      raft.reportUnreachable(slot);
      pollScheduler.markActive(this.nowMs);
      saveWatermarks(watermarks, raft, slots, [id]);
    }
    this.wake();
  }

  /** Reports that the connection on which a peer sends has closed, and that none replaces it. */
  peerClosed(id: bigint): void {
    if (this.#stopped || this.slots.idOf(this.raft.leader) !== id) return;
    this.#leadership.election.leaderDisconnected(id);
    this.wake();
  }

  // Step 1: time.

  /** Returns when `poll` is due, at the latest at one of `others`. `wake` reports an earlier time. */
  nextPollMs(wake: () => void, others: readonly number[] = []): number {
    const { nowMs } = this;
    // A stopped replica delivers no ticks, so its next one would be due forever.
    if (this.#stopped) return nowMs + POLL_MS;
    const waiting = this.#proposer.size + this.#reads.size + this.#timers.length;
    const periodic = [this.#leadership.dueMs, ...others].filter((ms) => ms > nowMs);
    const sampleMs = this.#storage.isWriting ? nowMs + POLL_MS : Infinity;
    const deadlineMs = Math.min(this.#timers.nextMs, sampleMs, ...periodic);
    return this.#context.pollScheduler.nextMs(nowMs, waiting > 0, wake, deadlineMs);
  }

  /** Runs all time-driven work. Call this at the time that `nextPollMs` returned, after reading the sockets. */
  poll(): void {
    if (this.#stopped) return;
    const { pollScheduler, log, probe, options } = this.#context;
    const { nowMs } = this;

    // These measure the time since the last poll, so they precede the work of this one.
    const lateMs = pollScheduler.polled(nowMs);
    this.#storage.disk.poll(nowMs, this.#storage.isWriting);
    log.tick(nowMs);

    // Raft's ticks. They may detect a stalled disk or end this member's leadership, and `stalledMs` shows
    // a pause of this process. Leases get their grace period for it before anything can expire them.
    const stalledMs = pollScheduler.advance(nowMs);
    if (this.isLeader) reportLateHeartbeat(probe, this, options.tickMs, stalledMs);
    this.#leadership.setDiskStalled(this.isDiskStalled);
    this.#leadership.enforceLeaseDeadlines(nowMs, stalledMs > 0);

    // The periodic work of the parts, which may propose or start a transfer. Any order among these calls
    // is safe. `isLeader` and `leaderId` change only in the drain, so a part that acts as the leader
    // checks `raft.isLeader`, which reflects the ticks above.
    this.#timers.poll(nowMs);
    this.watches.tick(nowMs);
    this.#storage.writer.poll(nowMs);
    this.#membership.publish(nowMs);
    if (nowMs >= this.#expireMs) this.#checkDeadlines(nowMs);
    this.timeline.poll(nowMs);
    this.#placement.poll(nowMs, lateMs);
    this.#leadership.poll(nowMs);

    // One drain handles the output of all the above. Notices come last, because a peer that the drain
    // has sent something to needs none.
    this.#drain();
    if (!this.#stopped) this.#sendNotices(nowMs);
  }

  /** See `notice.ts`. Two followers may follow different copies of one leader. */
  #sendNotices(nowMs: number): void {
    const intervalMs = this.isIdle() ? IDLE_NOTICE_MS : NOTICE_MS;
    for (const { id } of this.machine.members) {
      if (id === this.memberId || !this.#placement.meter.isQuiet(id, nowMs, intervalMs)) continue;
      // Members of a timeline in which this member was not added send it nothing but responses.
      const needsResponse = this.leaderId === 0n;
      if (!this.isConnected(id) && !(needsResponse && this.timeline.isForked(id))) continue;
      this.#send([notice(this.slots.slotOf(id), needsResponse)], nowMs);
    }
    this.#flushOutbox();
  }

  #checkDeadlines(nowMs: number): void {
    this.#expireMs = nowMs + EXPIRE_MS;
    this.#proposer.expire(nowMs, (startMs) => this.#leadership.timeoutReason(startMs));
    this.#reads.poll(nowMs);
    this.#reads.pollConfirmed(nowMs);
    this.#proposer.proposeWaiting();
    this.#storage.retention.poll(nowMs);
    this.#membership.upgrade.poll(nowMs);
    this.#crossing.poll();
    // Clients of a member with a slow disk then wait only for the quorum.
    this.raft.applyAhead(this.#storage.disk.latencyMs >= SLOW_MEMBER_MS);
    reportGauges(this.#context.probe, this, this.#proposer.size);
  }

  // Step 2: the drain.

  wake(): void {
    if (this.#drainScheduled || this.#stopped) return;
    this.#drainScheduled = true;
    this.#context.scheduler.yieldTo(() => {
      this.#drainScheduled = false;
      this.#drain();
    });
  }

  #drain(): void {
    if (this.#draining || this.#stopped) return;
    this.#draining = true;
    this.#reads.flush(this.nowMs);
    while (!this.#stopped && this.raft.hasReady()) this.#handle(this.raft.ready());
    this.#draining = false;
    // After a fatal error, the messages may describe data that this member does not have.
    if (this.#stopped) return;
    this.#flushOutbox();
    this.#storage.writer.maybeWriteBatch();
  }

  #handle(ready: Ready): void {
    const { nowMs } = this;
    const storage = this.#storage;
    if (ready.softState) this.#roleChanged(ready.softState, nowMs);
    // A leader may send entries before it has written them, because it counts itself toward the quorum
    // only afterwards (thesis 10.2.1).
    this.#send(ready.messages, nowMs);
    if (ready.append) storage.append(ready.append);
    if (ready.readsDropped.length > 0) this.#reads.dropped(ready.readsDropped, nowMs);
    for (const { context, index } of ready.readStates) this.#reads.confirmed(context, index, nowMs);
    for (const { id, lo, hi, bytesMax } of ready.entriesRequests)
      storage.read(id, lo, hi, bytesMax);
    if (ready.committed.length > 0) storage.apply(ready.committed, nowMs);
    for (const slot of ready.snapshotsToSend) storage.sendSnapshot(slot);
    if (ready.snapshotToInstall) storage.install(ready.snapshotToInstall);
  }

  /** Handles a change of this member's role or of the leader. */
  #roleChanged(state: SoftState, nowMs: number): void {
    this.#context.pollScheduler.markAlert(nowMs);
    const wasLeader = this.isLeader;
    const hasOtherLeader = this.#leadership.update(state, nowMs);
    if (wasLeader && !this.isLeader) {
      this.#placement.stepDown();
      // These reads wait for entries that this member cannot apply.
      if (this.isDiskStalled) this.#reads.failAll('leader-changed');
    }
    if (!hasOtherLeader) return;
    this.#leadership.notifyListeners();
    if (this.leaderId !== 0n) this.#resumeRequests();
  }

  /** Submits the requests that were waiting for a leader, or for a connection to it. */
  #resumeRequests(): void {
    this.#proposer.proposeWaiting();
    this.#reads.leaderKnown(this.nowMs);
  }

  #send(messages: readonly RaftMessage[], nowMs: number): void {
    for (const original of messages) {
      const to = this.slots.idOf(original.to);
      const message = this.timeline.outgoing(to, this.#placement.outgoing(to, original, nowMs));
      if (message === null) continue;
      const queue = this.#outbox.get(message.to);
      if (queue) queue.push(message);
      else this.#outbox.set(message.to, [message]);
    }
  }

  #flushOutbox(): void {
    if (this.#outbox.size === 0) return;
    for (const [slot, messages] of this.#outbox) {
      this.#context.transport.send(this.slots.idOf(slot), messages);
    }
    this.#outbox.clear();
  }

  // Step 3: completions.

  /**
   * Votes and acknowledgements are sent only now. Otherwise, a member could crash and then vote twice in
   * one term, or lack an entry that the leader has committed on its acknowledgement.
   */
  #durable(appends: readonly RaftAppend[]): void {
    for (const { messages, sequence } of appends) {
      this.#send(messages, this.nowMs);
      this.raft.appendDone(sequence);
    }
    this.#drain();
  }

  #applied(entry: Entry, applied: Applied): void {
    const { watches, hooks } = this.#context;
    if (this.isLeader && entry.term === this.term) this.#leadership.appliedOwn(entry.term);
    if (entry.type === EntryType.CONF_CHANGE) this.#membership.applied(applied);
    if (applied.restored) watches.restored();
    else if (applied.crossedGap !== null) watches.crossedGap(applied.crossedGap);
    if (applied.large === null) publishEntry(watches, applied.events);
    else watches.publishLarge(applied.large);
    if (applied.compacted !== null) {
      watches.compacted(applied.compacted);
      this.#storage.compaction.start();
    }
    // Before the response, so that a write's recorded time precedes its acknowledgement.
    for (const archiver of hooks.archivers) archiver.applied(applied);
    const origin = this.#proposer.applied(entry, applied, this.term);
    for (const observer of hooks.observers) observer.applied(applied, origin);
  }

  #appliedUpTo(index: Index): void {
    this.raft.appliedTo(index);
    this.#membership.entriesApplied();
    this.#reads.applied(index);
    this.#waiters.applied(index);
    if (this.leaderId === 0n) campaignIfAlone(this.raft, this.machine.confState, this.memberId);
    this.wake();
  }

  #snapshotInstalled(): void {
    this.timeline.snapshotInstalled();
    this.#proposer.snapshotInstalled(this.machine.appliedTerm);
    this.watches.restored();
    this.#storage.compaction.resume();
    this.#membership.loaded();
    this.#reads.applied(this.appliedIndex);
    this.#waiters.applied(this.appliedIndex);
  }

  // Shutdown.

  /** Call this before a shutdown. Transfers leadership, if this member has it. */
  handOver(timeoutMs: number, done: () => void): void {
    this.#placement.handOver(timeoutMs, done);
    this.#drain();
  }

  /** Fails pending requests, flushes the state and closes the log. `done` receives the log's failure. */
  stop(done: Parameters<ReplicaContext['log']['close']>[0]): void {
    if (this.#failed) return done(null);
    assert(!this.#stopped, 'stop: once');
    this.#halt();
    this.#storage.writer.drain(() => this.#context.log.close(done));
  }

  /** Closes the log without flushing the state. Unlike `stop`, it also works if the disk was reverted. */
  abandon(done: () => void): void {
    this.#failed = true;
    this.#halt();
    this.#storage.writer.pause(() => this.#context.log.close(() => done()));
  }

  #halt(): void {
    this.#stopped = true;
    this.#proposer.failAll('stopped');
    this.#reads.failAll('stopped');
    this.#storage.stop();
  }

  // The rest of `ReplicaView` and `ReplicaContext`.

  get term(): Term {
    return this.raft.term;
  }

  get leaderId(): bigint {
    return this.#leadership.leaderId;
  }

  get hasUsableLeader(): boolean {
    return this.#leadership.hasUsableLeader && !this.timeline.isSuperseded;
  }

  get electionLeftMs(): number {
    return this.#leadership.electionLeftMs;
  }

  get isDiskStalled(): boolean {
    return this.raft.isDiskStalled;
  }

  readonly isIdle = (): boolean => this.#context.pollScheduler.isIdle && this.leaderId !== 0n;

  get isLeader(): boolean {
    return this.#leadership.isLeader;
  }

  get isLearner(): boolean {
    return this.#membership.isLearner;
  }

  get commitIndex(): Index {
    return this.raft.commit;
  }

  get lastIndex(): Index {
    return this.raft.lastIndex;
  }

  get appliedIndex(): Index {
    return this.machine.appliedIndex;
  }

  get nowMs(): number {
    return this.clock.monotonicMs();
  }

  get published(): boolean {
    return this.#membership.isPublished;
  }

  get pendingProposals(): number {
    return this.#proposer.size;
  }

  /** The current engine. Installing a snapshot replaces it. */
  get engine(): Engine {
    return this.#storage.engine;
  }

  get isStopped(): boolean {
    return this.#stopped;
  }

  get reachesLeader(): boolean {
    // A sole voter needs no messages to lead, so withholding them would not stop it.
    if (this.timeline.isSuperseded) return false;
    const { isLeader, leader } = this.raft;
    return isLeader || (leader !== 0 && this.isConnected(this.slots.idOf(leader)));
  }

  get commitDelay(): CommitDelay {
    return this.#placement.commitDelay;
  }

  /** Updates the metrics that are otherwise reported periodically. Takes constant time. */
  reportMetrics(): void {
    reportGauges(this.#context.probe, this, this.#proposer.size);
    this.machine.store.reportCounts();
  }

  nextRequestId(): bigint {
    return this.#proposer.nextRequestId();
  }

  whenApplied(index: Index, timeoutMs: number, done: (ok: boolean) => void): Cancel {
    if (this.machine.appliedIndex >= index) {
      done(true);
      return NOTHING;
    }
    return this.#waiters.add(index, this.nowMs + timeoutMs, done);
  }

  memberChannel(id: bigint): Channel | null {
    return id === this.memberId ? null : this.#context.transport.channel(id);
  }

  isConnected(id: bigint): boolean {
    return id === this.memberId || this.#context.transport.connectedSinceMs(id) !== null;
  }

  connectedForMs(id: bigint): number {
    return this.#leadership.connectedForMs(id);
  }

  roundTripMs(ids: readonly bigint[] = this.machine.confState.voters): number {
    const measured = ids.map((id) => this.#context.transport.roundTripMs(id));
    return Math.min(this.electionMs, Math.max(0, ...measured));
  }

  matchIndex(id: bigint): Index | null {
    if (!this.isLeader) return null;
    const slot = this.slots.slotOf(id);
    return this.raft.status().progress.find((p) => p.slot === slot)?.match ?? null;
  }

  onLeaderChange(listener: () => void): Cancel {
    return this.#leadership.onChange(listener);
  }

  after(delayMs: number, task: () => void): Cancel {
    const cancel = this.#timers.at(this.nowMs + delayMs, task);
    this.#context.pollScheduler.pollBy(this.#timers.nextMs, this.nowMs);
    return cancel;
  }

  /** Writes the applied changes to the engine soon. */
  requestBatch(): void {
    this.after(0, () => this.#storage.writer.writeBatch());
  }

  freeSpace(done: () => void): void {
    this.#storage.writer.space.free(done);
  }
}
