/**
 * Leader placement (ADR 19). A follower reports its state in its heartbeat responses. The leader
 * collects the reports, determines which voters could lead, and performs the transfers that
 * `PlacementPolicy` decides on. A member of an older release sends no reports, so it receives
 * leadership only on request or at a shutdown.
 */
import { type Index, type Probe, type Term, hexId } from '@conclave/base';
import type { RawNode } from '@conclave/raft';
import { MessageType, type RaftMessage } from '@conclave/wire';
import type { ReplicaOptions } from '../options.js';
import type { ReplicaDone, ReplicaView } from '../types.js';
import type { DiskMeter } from './disk-meter.js';
import { best, type Candidate, comparableToFastest, PlacementPolicy } from './placement-policy.js';
import type { LeadershipTransfer } from './transfer.js';

/** Slightly below the poll interval of an active member, so that no poll is skipped. */
const DECIDE_MS = 90;
const MANUAL_HOLD_MS = 300_000;

export interface PlacementParts {
  readonly replica: ReplicaView;
  readonly raft: RawNode;
  readonly probe: Probe;
  readonly disk: DiskMeter;
  readonly transfer: LeadershipTransfer;
  readonly isPublished: () => boolean;
}

interface ReceivedReport {
  readonly report: FollowerReport;
  readonly receivedMs: number;
  readonly isCaughtUp: boolean;
}

export class LeaderPlacement {
  readonly #options: ReplicaOptions;
  readonly #parts: PlacementParts;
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

  constructor(options: ReplicaOptions, parts: PlacementParts) {
    this.#options = options;
    this.#parts = parts;
    this.#policy = new PlacementPolicy(options.leaderPriority);
    parts.probe.gauge('conclave_leader_priority', options.leaderPriority);
  }

  /** Adds this member's report to a heartbeat response, at most twice per heartbeat interval. */
  outgoing(message: RaftMessage): RaftMessage {
    if (!canCarryReport(message)) return message;
    const { replica, disk, isPublished } = this.#parts;
    const { nowMs } = replica;
    if (nowMs - this.#reportedMs < this.#options.tickMs / 2) return message;
    this.#reportedMs = nowMs;
    return withReport(message, {
      priority: this.#policy.claimedPriority(nowMs),
      diskLatencyMs: disk.latencyMs,
      appliedIndex: replica.appliedIndex,
      connectedVoters: this.#connectedVoters(),
      canLead: isPublished() && !this.#isStopping && !replica.isDiskStalled,
      holdsLeader: this.#hold?.to === replica.leaderId,
    });
  }

  /** Records the report in a message, if it has one. */
  incoming(from: bigint, message: RaftMessage): void {
    const report = reportOf(message);
    const { replica, raft } = this.#parts;
    if (report === null || !raft.isLeader || message.term !== raft.term) return;
    const isCaughtUp = report.appliedIndex >= this.#caughtUpIndex;
    this.#reports.set(from, { report, receivedMs: replica.nowMs, isCaughtUp });
  }

  /** Transfers leadership on an operator's request, and suspends priorities for a while. */
  moveLeader(to: bigint, timeoutMs: number, done: ReplicaDone): void {
    const { replica, transfer, probe } = this.#parts;
    const holdMs = this.#options.manualLeaderHoldMs ?? MANUAL_HOLD_MS;
    const hold = { to, term: replica.term, endMs: replica.nowMs + holdMs };
    if (!transfer.transferTo(to, 'requested', timeoutMs, done)) return;
    this.#hold = hold;
    probe.log('info', 'leader priorities are suspended after a requested transfer', {
      to: hexId(to),
      duration: `${holdMs / 1_000}s`,
    });
  }

  /** Stops being a candidate, and transfers leadership if this member has it. */
  handOver(timeoutMs: number, done: () => void): void {
    this.#isStopping = true;
    const { transfer } = this.#parts;
    const voters = transfer.activeVoters();
    const to = best(comparableToFastest(this.#candidates(voters)))?.id ?? voters[0];
    if (to === undefined) return done();
    transfer.transferTo(to, 'shutdown', timeoutMs, () => done());
  }

  /** Call this on every poll, in any role. */
  poll(nowMs: number): void {
    const elapsedMs = nowMs - this.#decidedMs;
    if (elapsedMs < DECIDE_MS) return;
    this.#decidedMs = nowMs;
    const { replica, raft, probe, disk } = this.#parts;
    probe.gauge('conclave_disk_write_latency_seconds', disk.latencyMs / 1_000);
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
    const { leaderId, term, electionMs } = this.#parts.replica;
    for (const [id, { receivedMs }] of this.#reports) {
      if (nowMs - receivedMs > electionMs) this.#reports.delete(id);
    }
    if (this.#hold === null) return;
    // In the first term after the request, `leaderId` may still be the previous leader.
    const isReplaced = term > this.#hold.term + 1 && leaderId !== 0n && leaderId !== this.#hold.to;
    if (isReplaced || nowMs >= this.#hold.endMs) this.#hold = null;
  }

  #decide(nowMs: number): void {
    const { replica, raft, probe, disk, transfer } = this.#parts;
    if (raft.status().leadTransferee !== 0) return this.#policy.reset();
    const { latencyMs, slowWrites } = disk;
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
        priority: this.#options.leaderPriority,
        'transferee-priority': to.priority,
      });
    }
    transfer.transferTo(to.id, reason, replica.electionMs, () => undefined);
  }

  /** Returns those of `voters` that could lead, in the same order. */
  #candidates(voters: readonly bigint[]): Candidate[] {
    const connectedVoters = this.#connectedVoters();
    const candidates: Candidate[] = [];
    for (const id of voters) {
      const received = this.#reports.get(id);
      if (received?.isCaughtUp !== true || !this.#parts.replica.isConnected(id)) continue;
      const { report } = received;
      // In a partial partition, a leader with fewer connections would cut off a member.
      if (!report.canLead || report.connectedVoters < connectedVoters) continue;
      candidates.push({ id, priority: report.priority, diskLatencyMs: report.diskLatencyMs });
    }
    return candidates;
  }

  #connectedVoters(): number {
    const { replica } = this.#parts;
    return replica.machine.confState.voters.filter((id) => replica.isConnected(id)).length;
  }
}

/**
 * What a follower reports to the leader for leader placement.
 *
 * The report is carried in the fields that a heartbeat response does not otherwise use. Older
 * releases ignore those fields and send zeros, so reports need no protocol version.
 */
export interface FollowerReport {
  readonly priority: number;
  readonly diskLatencyMs: number;
  readonly appliedIndex: Index;
  /** The number of voters that the member is connected to, including itself. */
  readonly connectedVoters: number;
  /** False if the member is starting or stopping, or its disk has stalled. */
  readonly canLead: boolean;
  /** True if the member recently chose the current leader on an operator's request. */
  readonly holdsLeader: boolean;
}

/** `logTerm` holds these flags, plus `connectedVoters` multiplied by `FLAGS_END`. */
const IS_REPORT = 1;
const CAN_LEAD = 2;
const HOLDS_LEADER = 4;
const FLAGS_END = 256;

/** A heartbeat response with term 0 belongs to Raft's rollback check, which uses all fields. */
function canCarryReport(message: RaftMessage): boolean {
  return message.type === MessageType.HEARTBEAT_RESPONSE && message.term !== 0;
}

function withReport(response: RaftMessage, report: FollowerReport): RaftMessage {
  const flags =
    IS_REPORT | (report.canLead ? CAN_LEAD : 0) | (report.holdsLeader ? HOLDS_LEADER : 0);
  return {
    ...response,
    logTerm: report.connectedVoters * FLAGS_END + flags,
    index: report.appliedIndex,
    commit: report.priority,
    rejectHint: report.diskLatencyMs,
  };
}

function reportOf(message: RaftMessage): FollowerReport | null {
  if (!canCarryReport(message) || (message.logTerm & IS_REPORT) === 0) return null;
  return {
    priority: message.commit,
    diskLatencyMs: message.rejectHint,
    appliedIndex: message.index,
    connectedVoters: Math.floor(message.logTerm / FLAGS_END),
    canLead: (message.logTerm & CAN_LEAD) !== 0,
    holdsLeader: (message.logTerm & HOLDS_LEADER) !== 0,
  };
}
