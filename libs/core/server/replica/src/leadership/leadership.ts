import { type Probe, hexId } from '@conclave/base';
import type { Cancel, ReplicaErrorCode, ReplicaView } from '../types.js';

/** Longer than a connection outlives a peer that has lost power. */
const FORMER_LEADER_MS = 10_000;

/** Tracks the current leader and notifies listeners of changes. */
export class Leadership {
  readonly #memberId: bigint;
  readonly #probe: Probe;
  readonly #listeners = new Set<() => void>();
  /** When this member lost each of its recent leaders. */
  readonly #formerLeaders = new Map<bigint, number>();
  leaderId = 0n;
  isLeader = false;
  /** When the current leader, or the last one if there is none, became known. */
  sinceMs = 0;
  /** When this member last lost its leader. */
  lostMs = Number.NEGATIVE_INFINITY;
  /** The term of the last known leader. */
  #term = 0;
  #isDiskStalled = false;

  constructor(memberId: bigint, probe: Probe) {
    this.#memberId = memberId;
    this.#probe = probe;
  }

  get hasUsableLeader(): boolean {
    return this.isLeader || (this.leaderId !== 0n && !this.#isDiskStalled);
  }

  /** Logs a change and notifies the listeners, because it affects `hasUsableLeader`. */
  setDiskStalled(isStalled: boolean): void {
    if (isStalled === this.#isDiskStalled) return;
    this.#isDiskStalled = isStalled;
    if (isStalled)
      this.#probe.log('warn', 'the disk has stalled; this member cannot store writes', {});
    else this.#probe.log('info', 'the disk has resumed', {});
    this.notifyListeners();
  }

  /** Returns whether the leader changed, which includes losing it. */
  update(leaderId: bigint, isLeader: boolean, term: number, nowMs: number): boolean {
    const changed = leaderId !== this.leaderId;
    const before = this.leaderId;
    this.leaderId = leaderId;
    this.isLeader = isLeader;
    if (!changed) return false;
    this.#logChange(before, leaderId, term);
    for (const [id, lostMs] of this.#formerLeaders) {
      if (nowMs - lostMs >= FORMER_LEADER_MS) this.#formerLeaders.delete(id);
    }
    this.#formerLeaders.set(before, nowMs);
    if (leaderId === 0n) this.lostMs = nowMs;
    // The same leader returns in the same term after a connection was reset.
    if (leaderId === 0n || term === this.#term) return true;
    this.#term = term;
    this.sinceMs = nowMs;
    this.#probe.count('etcd_server_leader_changes_seen_total');
    return true;
  }

  /**
   * Reports whether a peer has stopped sending the messages that this member expects: a follower while
   * this member leads, or a leader that was replaced for that reason. After a freeze or a power loss,
   * its connections stay open for several seconds. `receivedMs` is the time of its last message.
   */
  isSilent(id: bigint, receivedMs: number, nowMs: number, electionMs: number): boolean {
    if (this.isLeader && nowMs - Math.max(receivedMs, this.sinceMs) >= electionMs) return true;
    const lostMs = this.#formerLeaders.get(id) ?? Number.NEGATIVE_INFINITY;
    return nowMs - lostMs < FORMER_LEADER_MS && lostMs - receivedMs >= electionMs / 2;
  }

  /** Logs etcd's exact messages, because alert rules match on them. */
  #logChange(before: bigint, leaderId: bigint, term: number): void {
    const self = hexId(this.#memberId);
    const [from, to] = [hexId(before), hexId(leaderId)];
    const what =
      leaderId === 0n
        ? `lost leader ${from}`
        : before === 0n
          ? `elected leader ${to}`
          : `changed leader from ${from} to ${to}`;
    const leader = leaderId === 0n ? from : to;
    const fields = { caller: 'raft/node', 'local-member-id': self, term, leader };
    this.#probe.log('info', `raft.node: ${self} ${what} at term ${term}`, fields);
  }

  onChange(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  notifyListeners(): void {
    // A listener can cancel another one.
    for (const listener of [...this.#listeners]) if (this.#listeners.has(listener)) listener();
  }
}

type ClusterView = Pick<ReplicaView, 'electionMs' | 'isConnected' | 'machine'>;

/** In election timeouts. The follower with the longest log may be the last to time out. */
const ELECTION_DURATION = 2;

/** See `ReplicaView.electionLeftMs`. */
export function electionLeftMs(
  replica: ClusterView,
  leadership: Leadership,
  nowMs: number,
): number {
  if (leadership.leaderId !== 0n || !isConnectedToQuorum(replica)) return 0;
  return Math.max(0, leadership.lostMs + ELECTION_DURATION * replica.electionMs - nowMs);
}

function isConnectedToQuorum(replica: ClusterView): boolean {
  const voters = replica.machine.members.filter((member) => !member.isLearner);
  return voters.filter(({ id }) => replica.isConnected(id)).length > voters.length >> 1;
}

/** Returns the most likely reason why a proposal made at `startMs` timed out. */
export function timeoutReason(
  replica: ClusterView,
  leadership: Leadership,
  startMs: number,
): ReplicaErrorCode {
  const { leaderId, isLeader, sinceMs } = leadership;
  const lostMs = sinceMs - 2 * replica.electionMs;
  if (startMs > lostMs && startMs < sinceMs) return 'timeout-leader-failed';
  if (leaderId === 0n) return 'timeout-connection-lost';
  if (!isLeader) return replica.isConnected(leaderId) ? 'timeout' : 'timeout-connection-lost';
  return isConnectedToQuorum(replica) ? 'timeout' : 'timeout-connection-lost';
}
