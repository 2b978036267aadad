/**
 * Leader placement (ADR 19). A follower reports its state in its heartbeat responses. The leader
 * collects the reports, determines which voters could lead, and performs the transfers that
 * `PlacementPolicy` decides on. A member of an older release sends no reports, so it receives
 * leadership only on request or at a shutdown.
 */
import { type Index, type Term, hexId } from '@conclave/base';
import type { RaftMessage } from '@conclave/wire';
import type { ReplicaContext } from '../context.js';
import type { Cancel, ReplicaDone } from '../types.js';
import { type FollowerReport, canCarryReport, reportOf, withReport } from './follower-report.js';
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

type TransferReason = 'requested' | 'shutdown' | PlacementDecision['reason'];
/** See `DiskMeter`. */
type DiskLatency = Readonly<Record<'latencyMs' | 'slowWrites', number>>;

interface ReceivedReport {
  readonly report: FollowerReport;
  readonly receivedMs: number;
  readonly isCaughtUp: boolean;
}

export class LeaderPlacement {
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
    this.relay = new ProposalRelay(raft);
    this.#policy = new PlacementPolicy(options.leaderPriority);
    probe.gauge('conclave_leader_priority', options.leaderPriority);
  }

  /** Adds this member's report to a heartbeat response, at most twice per heartbeat interval. */
  outgoing(message: RaftMessage): RaftMessage {
    if (!canCarryReport(message)) return message;
    const { replica } = this.#context;
    const { nowMs } = replica;
    if (nowMs - this.#reportedMs < this.#context.options.tickMs / 2) return message;
    this.#reportedMs = nowMs;
    return withReport(message, {
      priority: this.#policy.claimedPriority(nowMs),
      diskLatencyMs: this.#disk.latencyMs,
      appliedIndex: replica.appliedIndex,
      connectedVoters: this.#connectedVoters(),
      canLead: replica.published && !this.#isStopping && !replica.isDiskStalled,
      holdsLeader: this.#hold?.to === replica.leaderId,
    });
  }

  /** Records the report in a message, if it has one. */
  incoming(from: bigint, message: RaftMessage): void {
    const report = reportOf(message);
    const { replica, raft } = this.#context;
    if (report === null || !raft.isLeader || message.term !== raft.term) return;
    const isCaughtUp = report.appliedIndex >= this.#caughtUpIndex;
    this.#reports.set(from, { report, receivedMs: replica.nowMs, isCaughtUp });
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
  poll(nowMs: number): void {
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
    this.#policy.reset();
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
    const { latencyMs, slowWrites } = this.#disk;
    const decision = this.#policy.decide(nowMs, {
      diskLatencyMs: latencyMs,
      slowWrites,
      isHeld:
        this.#hold?.to === replica.memberId ||
        [...this.#reports.values()].some(({ report }) => report.holdsLeader),
      candidates: this.#candidates(replica.machine.confState.voters),
    });
    if (decision === null) return;
    const { to, reason } = decision;
    if (reason === 'slow-disk') {
      probe.log('warn', 'transferring leadership because the disk is slow', {
        to: hexId(to.id),
        'disk-latency': `${latencyMs}ms`,
        'transferee-disk-latency': `${to.diskLatencyMs}ms`,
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
      candidates.push({ id, priority: report.priority, diskLatencyMs: report.diskLatencyMs });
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
