/**
 * Leader placement (ADR 19). A follower reports its state in its heartbeat responses. The leader
 * collects the reports, determines which voters could lead, and performs the transfers that
 * `PlacementPolicy` decides on.
 */
import { type CommitDelay, DELAY_CAUSES, type Index, type Term, hexId } from '@conclave/base';
import { type FollowerReport, MessageType, type RaftMessage } from '@conclave/wire';
import type { ReplicaContext } from '../context.js';
import type { Cancel, ReplicaDone } from '../types.js';
import { DelayMeter } from './delay-meter.js';
import {
  best,
  type Candidate,
  comparableToFastest,
  type PlacementDecision,
  PlacementPolicy,
} from './placement-policy.js';
import { ProposalRelay } from './proposal-relay.js';

/** Slightly below the poll interval of an active member, so that no poll is skipped. */
const DECIDE_MS = 90;
const MANUAL_HOLD_MS = 300_000;
const SLOW_PARTS = { 'slow-disk': 'disk', 'slow-cpu': 'CPU', 'slow-network': 'network' };
const CAUSE_LABELS = DELAY_CAUSES.map((cause) => Object.freeze({ cause }));

type TransferReason = 'requested' | 'shutdown' | PlacementDecision['reason'];
/** See `DiskMeter`. */
type DiskLatency = Readonly<Record<'latencyMs' | 'slowWrites', number>>;

interface ReceivedReport {
  readonly report: FollowerReport;
  readonly receivedMs: number;
  readonly isCaughtUp: boolean;
}

export class LeaderPlacement {
  readonly meter: DelayMeter;
  readonly relay: ProposalRelay;
  readonly #context: ReplicaContext;
  readonly #disk: DiskLatency;
  readonly #policy: PlacementPolicy;
  /** The reports of the last election timeout, by member ID. Empty unless this member leads. */
  readonly #reports = new Map<bigint, ReceivedReport>();
  /** The last transfer that an operator requested from this member, and the term at that time. */
  #hold: { readonly to: bigint; readonly term: Term; readonly endMs: number } | null = null;
  /** A follower is caught up if it has applied this earlier commit index. */
  #caughtUpIndex: Index = 0;
  #nextCaughtUp = { index: 0, dueMs: 0 };
  #reportedMs = Number.NEGATIVE_INFINITY;
  #decidedMs = Number.NEGATIVE_INFINITY;
  #isStopping = false;

  constructor(context: ReplicaContext, disk: DiskLatency) {
    const { options, raft, probe } = context;
    this.#context = context;
    this.#disk = disk;
    this.meter = new DelayMeter(context.clock);
    this.relay = new ProposalRelay(raft);
    this.#policy = new PlacementPolicy(options.leaderPriority);
    probe.gauge('conclave_leader_priority', options.leaderPriority);
  }

  get commitDelay(): CommitDelay {
    const { stallMs, own } = this.meter;
    // A round trip can span two stalls.
    const cpu = Math.min(own.delayMs, 2 * stallMs);
    return { disk: this.#disk.latencyMs, cpu, network: own.delayMs - cpu };
  }

  /** Returns the message with this member's report and timing stamp, if they are due. */
  outgoing(to: bigint, message: RaftMessage, nowMs: number): RaftMessage {
    const reporting = this.#withReport(message, nowMs);
    const timing = this.meter.outgoing(to, message, nowMs);
    return timing === undefined ? reporting : { ...reporting, timing };
  }

  /** Adds this member's report to a heartbeat response, at most twice per heartbeat interval. */
  #withReport(message: RaftMessage, nowMs: number): RaftMessage {
    if (message.type !== MessageType.HEARTBEAT_RESPONSE) return message;
    const { replica } = this.#context;
    if (nowMs - this.#reportedMs < this.#context.options.tickMs / 2) return message;
    this.#reportedMs = nowMs;
    const hasYielded = this.#policy.hasYielded(nowMs);
    const report = {
      hasYielded,
      priority: hasYielded ? 0 : this.#context.options.leaderPriority,
      diskLatencyMs: this.#disk.latencyMs,
      appliedIndex: replica.appliedIndex,
      connectedVoters: this.#connectedVoters(),
      canLead: replica.published && !this.#isStopping && !replica.isDiskStalled,
      holdsLeader: this.#hold?.to === replica.leaderId,
    };
    return { ...message, report };
  }

  /** Records the report and the timing stamp of a message. */
  incoming(from: bigint, message: RaftMessage, nowMs: number): void {
    this.meter.incoming(from, message, nowMs);
    const { report } = message;
    const { raft } = this.#context;
    if (report === undefined || !raft.isLeader || message.term !== raft.term) return;
    const isCaughtUp = report.appliedIndex >= this.#caughtUpIndex;
    this.#reports.set(from, { report, receivedMs: nowMs, isCaughtUp });
  }

  /** Transfers leadership on an operator's request, and suspends priorities for a while. */
  moveLeader(to: bigint, timeoutMs: number, done: ReplicaDone): void {
    const { replica, probe } = this.#context;
    const holdMs = this.#context.options.manualLeaderHoldMs ?? MANUAL_HOLD_MS;
    const hold = { to, term: replica.term, endMs: replica.nowMs + holdMs };
    if (!this.#transferTo(to, 'requested', timeoutMs, done)) return;
    this.#hold = hold;
    probe.log('info', 'leader priorities are suspended after a requested transfer', {
      to: hexId(to),
      duration: `${holdMs / 1_000}s`,
    });
  }

  /** Stops being a candidate, and transfers leadership if this member has it. */
  handOver(timeoutMs: number, done: () => void): void {
    this.#isStopping = true;
    const voters = this.#activeVoters();
    const to = best(comparableToFastest(this.#candidates(voters)))?.id ?? voters[0];
    if (to === undefined) return done();
    this.#transferTo(to, 'shutdown', timeoutMs, () => done());
  }

  /** Call this on every poll, in any role. */
  poll(nowMs: number, lateMs: number): void {
    if (this.meter.polled(nowMs, lateMs)) this.#updateDelay(nowMs);
    if (this.meter.needsSamples) this.#context.pollScheduler.markActive(nowMs);
    this.relay.poll(nowMs);
    const elapsedMs = nowMs - this.#decidedMs;
    if (elapsedMs < DECIDE_MS) return;
    this.#decidedMs = nowMs;
    const { replica, raft, probe } = this.#context;
    probe.gauge('conclave_disk_write_latency_seconds', this.#disk.latencyMs / 1_000);
    this.#expire(nowMs);
    if (nowMs >= this.#nextCaughtUp.dueMs) {
      this.#caughtUpIndex = this.#nextCaughtUp.index;
      this.#nextCaughtUp = { index: raft.commit, dueMs: nowMs + replica.electionMs / 2 };
    }
    // Nothing was observed while this process was paused.
    if (elapsedMs > DECIDE_MS + replica.electionMs) this.#policy.reset();
    if (raft.isLeader && !this.#isStopping) this.#decide(nowMs);
  }

  /** Call this when the member stops leading. */
  stepDown(): void {
    this.#reports.clear();
    this.#policy.stepDown();
  }

  #updateDelay(nowMs: number): void {
    const { replica, machine, probe } = this.#context;
    const { voters } = machine.confState;
    const peers = voters.filter((id) => id !== replica.memberId && replica.isConnected(id));
    this.meter.endSecond(nowMs, peers, voters.length, (id) =>
      machine.members.find((member) => member.id === id)?.peerURLs.join(),
    );
    const delay = this.commitDelay;
    for (const labels of CAUSE_LABELS)
      probe.gauge('conclave_commit_delay_seconds', delay[labels.cause] / 1_000, labels);
  }

  #expire(nowMs: number): void {
    const { leaderId, term, electionMs } = this.#context.replica;
    for (const [id, { receivedMs }] of this.#reports) {
      if (nowMs - receivedMs > electionMs) this.#reports.delete(id);
    }
    if (this.#hold === null) return;
    // In the first term after the request, `leaderId` may still be the previous leader.
    const isReplaced = term > this.#hold.term + 1 && leaderId !== 0n && leaderId !== this.#hold.to;
    if (isReplaced || nowMs >= this.#hold.endMs) this.#hold = null;
  }

  #decide(nowMs: number): void {
    const { replica, raft, probe } = this.#context;
    if (raft.status().leadTransferee !== 0) return this.#policy.reset();
    const delay = this.commitDelay;
    const decision = this.#policy.decide(nowMs, {
      delay,
      distanceMs: this.meter.own.distanceMs,
      slowWrites: this.#disk.slowWrites,
      confirmedAtMs: this.meter.confirmedAtMs,
      isHeld:
        this.#hold?.to === replica.memberId ||
        [...this.#reports.values()].some(({ report }) => report.holdsLeader),
      candidates: this.#candidates(replica.machine.confState.voters),
    });
    if (decision === null) return;
    const { to, reason } = decision;
    if (reason !== 'priority') {
      probe.log('warn', `transferring leadership because the ${SLOW_PARTS[reason]} is slow`, {
        to: hexId(to.id),
        'disk-latency': `${delay.disk}ms`,
        'cpu-delay': `${delay.cpu}ms`,
        'network-delay': `${delay.network}ms`,
        'transferee-disk-latency': `${this.#reports.get(to.id)?.report.diskLatencyMs}ms`,
        'transferee-commit-delay': `${to.delayMs}ms`,
      });
    } else {
      probe.log('info', 'transferring leadership to a member with a higher priority', {
        to: hexId(to.id),
        priority: this.#context.options.leaderPriority,
        'transferee-priority': to.priority,
      });
    }
    this.#transferTo(to.id, reason, replica.electionMs, () => undefined);
  }

  /** Returns those of `voters` that could lead, in the same order. */
  #candidates(voters: readonly bigint[]): Candidate[] {
    const connectedVoters = this.#connectedVoters();
    const candidates: Candidate[] = [];
    for (const id of voters) {
      const received = this.#reports.get(id);
      if (received?.isCaughtUp !== true || !this.#context.replica.isConnected(id)) continue;
      const { report } = received;
      // In a partial partition, a leader with fewer connections would cut off a member.
      if (!report.canLead || report.connectedVoters < connectedVoters) continue;
      // A member whose link has not been measured can be better only by its disk.
      const { delayMs, peakDelayMs, distanceMs } = this.meter.of(id) ?? this.meter.own;
      const { priority, hasYielded, diskLatencyMs } = report;
      candidates.push({
        id,
        priority,
        hasYielded,
        distanceMs,
        delayMs: diskLatencyMs + delayMs,
        peakDelayMs: diskLatencyMs + peakDelayMs,
      });
    }
    return candidates;
  }

  #connectedVoters(): number {
    const { replica } = this.#context;
    return replica.machine.confState.voters.filter((id) => replica.isConnected(id)).length;
  }

  /**
   * Transfers leadership to `to` (thesis 3.10), and waits up to `timeoutMs` for it to lead. A
   * follower can only request a transfer to itself. Returns false if the request was rejected.
   */
  #transferTo(to: bigint, reason: TransferReason, timeoutMs: number, done: ReplicaDone): boolean {
    const { raft, slots, replica, probe } = this.#context;
    if (replica.isLeader && to === replica.memberId) {
      done(null);
      return true;
    }
    const result = raft.transferLeader(slots.slotOf(to));
    if (result === 'not-leader' || result === 'unknown' || result === 'learner') {
      done(result === 'not-leader' ? result : 'bad-transferee');
      return false;
    }
    probe.count('conclave_leader_transfers_total', 1, { reason });
    // One election timeout for the transfer, and one for the election.
    this.relay.open(replica.nowMs + 2 * replica.electionMs);
    let cancelTimer: Cancel = () => undefined;
    const stopListening = replica.onLeaderChange(() => {
      if (replica.leaderId !== to) return;
      cancelTimer();
      stopListening();
      probe.log('info', 'leadership transfer finished', {
        'local-member-id': hexId(replica.memberId),
        'new-leader-member-id': hexId(to),
        reason,
      });
      done(null);
    });
    cancelTimer = replica.after(timeoutMs, () => {
      stopListening();
      done('transfer-timeout');
    });
    replica.wake();
    return true;
  }

  /** Returns the other active voters, the most up-to-date first. Empty on a follower. */
  #activeVoters(): bigint[] {
    const { raft, slots, replica } = this.#context;
    return raft
      .status()
      .progress.filter(({ learner, recentActive }) => !learner && recentActive)
      .sort((a, b) => b.match - a.match)
      .map(({ slot }) => slots.idOf(slot))
      .filter((id) => id !== replica.memberId);
  }
}
