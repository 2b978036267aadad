/**
 * Keeps a member apart from peers whose timeline has forked from its own (ADR 23).
 *
 * Every outgoing Raft message is stamped with this member's committed position, and every incoming
 * one is checked before Raft sees it. The member with the higher commit index can always verify the
 * other's. After a fork, it exchanges nothing with that peer but a periodic notice. Neither side
 * changes the other's data, and Raft lets only a side with a quorum serve. This file gathers the
 * evidence, and `fork-state.ts` defines the states that it leads to.
 *
 * Invariant: there are no false positives. Logs that obey Raft's log matching property never conflict.
 */
import { type Index, hexId } from '@conclave/base';
import { type Epoch, epochOf } from '@conclave/statemachine';
import {
  type TimelinePosition,
  type TimelineStamp,
  MessageType,
  type RaftMessage,
  areOtherEpochs,
} from '@conclave/wire';
import type { ReplicaContext } from '../context.js';
import type { ForkStore } from '../options.js';
import { notice } from '../raft/notice.js';
import { revertedDiskMessage } from '../raft/watermarks.js';
import type { Fork, Removal, ReplicaTimeline } from '../types.js';
import { adviceFor, describeFork } from './fork-messages.js';
import {
  type Evidence,
  type ForkState,
  afterObservation,
  afterSilence,
  rememberedFork,
  suspendsElections,
} from './fork-state.js';
import type { LogEpochs } from './log-epochs.js';
import { provisionalIdAfter } from './provisional-epochs.js';

const NOTICE_MS = 1_000;
const LOG_MS = 30_000;
/** Bounds the records of processes that are not members. */
const FORKS_MAX = 100;

export class ForkGuard implements ReplicaTimeline {
  /** How often a snapshot has replaced the state and the log. */
  installedSnapshots = 0;
  /** The highest commit index that a peer of the same timeline has reported in this run. */
  peerCommit: Index = 0;
  readonly #log: LogEpochs;
  readonly #context: ReplicaContext;
  readonly #forks = new Map<bigint, ForkState>();
  readonly #store: ForkStore | undefined;
  /** The forks of earlier runs, until the peer has connected and its log can be compared again. */
  readonly #remembered: Map<bigint, Index>;
  #noticeMs = 0;
  #logMs = 0;
  /** Whether this process voted before it saw a leader, so the cluster was down when it started. */
  #isColdStart: boolean | null = null;

  constructor(context: ReplicaContext, log: LogEpochs, store?: ForkStore) {
    this.#store = store;
    this.#remembered = new Map(store?.known);
    this.#log = log;
    this.#context = context;
  }

  get epochs(): readonly Epoch[] {
    return this.#log.epochs;
  }

  get committed(): TimelinePosition {
    return this.#log.committed;
  }

  get forks(): readonly Fork[] {
    return [...this.#forks.values()];
  }

  /** Whether this member must serve no client and exchange no message (ADR 33). */
  get isSuperseded(): boolean {
    return this.#forks.size > 0 && this.forks.some(({ removal }) => removal === 'superseded');
  }

  snapshotInstalled(): void {
    this.installedSnapshots++;
    this.#log.reset();
  }

  isForked(id: bigint): boolean {
    return this.#forks.has(id);
  }

  /** Reports whether this member lacks an entry that another one has committed. */
  lacks(position: TimelinePosition): boolean {
    return position.index > this.#context.raft.commit || this.#log.conflictsWith(position);
  }

  /** Returns the stamp for a handshake with `to`. */
  stampFor(to: bigint): TimelineStamp {
    const fork = this.#forks.get(to);
    // A quorum that continues after its removal is a fork, even if the logs do not prove it.
    const isForked =
      fork !== undefined &&
      (fork.evidence === 'verified' ||
        (fork.removal !== 'none' && this.#context.raft.leader !== 0));
    return { committed: this.committed, matchId: null, isForked };
  }

  /** Returns the message to send, or null to drop it. */
  outgoing(to: bigint, message: RaftMessage): RaftMessage | null {
    if (this.#isWithheld(to, message)) return null;
    this.#noteStart(message);
    // In a later term, the entries that the message refers to may have been replaced.
    const index = message.term === this.#context.raft.term ? matchIndexOf(message) : null;
    const matchId = index === null ? null : this.#log.idAt(index);
    return { ...message, timeline: { committed: this.committed, matchId, isForked: false } };
  }

  /** Returns whether Raft may process the message. */
  admits(from: bigint, message: RaftMessage): boolean {
    const { timeline: stamp } = message;
    if (stamp === undefined) return !this.#isWithheld(from, message);
    const isVerified = this.#log.conflictsWith(stamp.committed) || this.#differs(message, stamp);
    if (isVerified || stamp.isForked) {
      this.#record(from, stamp, isVerified ? 'verified' : 'reported', false);
      return false;
    }
    if (this.#forks.has(from) && !this.#isVerified(from)) {
      this.#forks.delete(from);
      this.#remembered.delete(from);
    }
    if (!this.#forks.has(from)) this.peerCommit = Math.max(this.peerCommit, stamp.committed.index);
    if (this.#isUnverifiable(from, message, stamp)) {
      this.#notify(from);
    }
    return !this.#isWithheld(from, message) && !this.#reportsRevertedDisk(from, message, stamp);
  }

  /**
   * Call this if a handshake between this member and `peer` was rejected, because one of them is
   * removed or has an unexpected data directory. Returns whether a fork is the reason.
   */
  explainsRejection(
    peer: bigint,
    stamp: TimelineStamp | undefined,
    ownFault: 'removed' | 'other-incarnation' | null,
  ): boolean {
    // A wiped member has only the initial entries, because no leader accepts it.
    const isVerified =
      (ownFault === 'other-incarnation' && this.#hasRun) ||
      (stamp !== undefined && this.#log.conflictsWith(stamp.committed));
    if (!isVerified && stamp?.isForked !== true) return false;
    this.#record(peer, stamp, isVerified ? 'verified' : 'reported', ownFault === 'removed');
    return true;
  }

  /** Call this if `peer` has removed this member, but a quorum has since confirmed its membership. */
  removalDisproved(peer: bigint, stamp: TimelineStamp | undefined): void {
    // The logs need not conflict. If this member loses its leader before they do, it is just removed.
    this.#record(peer, stamp, 'reported', true);
  }

  /** The peer may have restarted with other data, so its messages are checked again. */
  reconnected(id: bigint): void {
    this.#remembered.delete(id);
    // A learner does not campaign, so the two might otherwise exchange no messages. New members
    // compare their states before the first election.
    if (!this.#forks.delete(id) && this.#hasRun) return;
    this.#notify(id);
  }

  poll(nowMs: number): void {
    this.#noteStart(null);
    this.#log.poll();
    if (nowMs < this.#noticeMs) return;
    this.#noticeMs = nowMs + NOTICE_MS;
    const { machine, probe } = this.#context;
    for (const [id, fork] of this.#forks) {
      const isMember = machine.members.some((member) => member.id === id);
      const next = afterSilence(fork, isMember, nowMs);
      if (next === null) this.#forks.delete(id);
      else this.#forks.set(id, next);
      if (fork.evidence === 'verified' && isMember) this.#notify(id);
    }
    this.#synchronizeStore();
    probe.gauge('conclave_server_forked_peers', this.#forks.size);
    if (nowMs >= this.#logMs) this.#logForks(nowMs);
  }

  /** The member list is incomplete until the log is replayed, so only a removal ends a remembered fork. */
  #synchronizeStore(): void {
    const { machine } = this.#context;
    for (const id of this.#remembered.keys())
      if (machine.isRemoved(id)) this.#remembered.delete(id);
    for (const { id: peerId } of machine.members) {
      const [fork, peerCommit] = [this.#forks.get(peerId), this.#remembered.get(peerId)];
      if (fork === undefined && peerCommit !== undefined)
        this.#forks.set(peerId, rememberedFork(peerId, peerCommit));
      if (fork !== undefined && !this.#store?.known.has(peerId))
        this.#store?.save(peerId, fork.peerCommit);
    }
    for (const id of this.#store?.known.keys() ?? []) {
      if (!this.#forks.has(id) && !this.#remembered.has(id)) this.#store?.remove(id);
    }
  }

  #notify(id: bigint): void {
    this.#context.transport.send(id, [{ ...notice(0, true), timeline: this.stampFor(id) }]);
  }

  /** Only the initial entries have term 1. */
  get #hasRun(): boolean {
    return this.#log.termAt(this.#context.raft.lastIndex) > 1;
  }

  #record(
    peerId: bigint,
    stamp: TimelineStamp | undefined,
    evidence: Evidence,
    hasRemovedUs: boolean,
  ): void {
    const known = this.#forks.get(peerId);
    if (known === undefined && this.#forks.size >= FORKS_MAX) return;
    const observed: ForkState = {
      peerId,
      peerCommit: stamp?.committed.index ?? 0,
      evidence,
      removal: hasRemovedUs ? this.#removalBy(peerId) : 'none',
      hasOtherStart: !hasRemovedUs && (!this.#hasRun || stamp?.committed.term === 1),
      seenMs: this.#context.replica.nowMs,
    };
    this.#forks.set(peerId, afterObservation(known, observed));
    if (known === undefined) this.#noticeMs = 0;
  }

  #noteStart(sent: RaftMessage | null): void {
    if (this.#isColdStart !== null) return;
    const { raft } = this.#context;
    const hasVoted = sent?.type === MessageType.VOTE_RESPONSE && !sent.reject;
    if (hasVoted || raft.leader !== 0) this.#isColdStart = hasVoted || raft.isLeader;
  }

  /** A standby that left a running cluster may be a rehearsal or a mistake, and must not stop it. */
  #removalBy(peerId: bigint): Removal {
    const { machine, transport } = this.#context;
    this.#noteStart(null);
    const isStandby = machine.members.some((one) => one.id === peerId && one.isStandby);
    const wasDown = this.#isColdStart === true && transport.receivedMs(peerId) === -Infinity;
    return isStandby && wasDown ? 'superseded' : 'removed';
  }

  #logForks(nowMs: number): void {
    for (const fork of this.#forks.values()) {
      this.#logMs = nowMs + LOG_MS;
      this.#context.probe.log(
        'error',
        'the timeline of this member has forked from that of a peer',
        {
          'remote-peer-id': hexId(fork.peerId),
          'local-commit-index': this.#context.raft.commit,
          'remote-commit-index': fork.peerCommit,
          error: describeFork(fork),
          advice: adviceFor(fork),
        },
      );
    }
  }

  /** Applies the tables in `fork-state.ts`, to messages in both directions. */
  #isWithheld(peer: bigint, { type }: RaftMessage): boolean {
    if (this.#forks.size === 0) return false;
    if (this.#isVerified(peer) || this.isSuperseded) return true;
    if (type !== MessageType.VOTE && type !== MessageType.PRE_VOTE) return false;
    const { nowMs } = this.#context.replica;
    return [...this.#forks.values()].some((fork) => suspendsElections(fork, this.#hasRun, nowMs));
  }

  #isVerified(peer: bigint): boolean {
    return this.#forks.get(peer)?.evidence === 'verified';
  }

  /**
   * A candidate that was added in another timeline gets no heartbeats, and a member with a leader ignores
   * its requests. If it is ahead, only it can compare the two logs, and it needs a position for that.
   */
  #isUnverifiable(from: bigint, { type }: RaftMessage, { committed }: TimelineStamp): boolean {
    const { raft, machine } = this.#context;
    if (type !== MessageType.PRE_VOTE && type !== MessageType.VOTE) return false;
    return committed.index > raft.lastIndex && !machine.members.some(({ id }) => id === from);
  }

  /** Reports whether Raft would wrongly conclude from the message that the two logs match. */
  #differs(m: RaftMessage, { matchId }: TimelineStamp): boolean {
    const { raft } = this.#context;
    const index = matchIndexOf(m);
    if (index === null || matchId === null || m.term < raft.term) return false;
    if (m.type === MessageType.APPEND_RESPONSE) {
      if (!raft.isLeader || m.term !== raft.term) return false;
      return index > raft.lastIndex || areOtherEpochs(matchId, this.#log.idAt(index));
    }
    let id = matchId;
    if (this.#log.conflictsWith({ index, term: m.snapshot?.term ?? m.logTerm, id })) return true;
    for (const entry of m.entries) {
      if (entry.index > raft.lastIndex) break;
      id = epochOf(entry)?.id ?? provisionalIdAfter(id, entry);
      if (this.#log.conflictsWith({ index: entry.index, term: entry.term, id })) return true;
    }
    return false;
  }

  /**
   * A heartbeat commits entries that this member has acknowledged. An older copy of its disk may have
   * other, uncommitted entries at those indexes.
   */
  #reportsRevertedDisk(from: bigint, m: RaftMessage, { matchId }: TimelineStamp): boolean {
    const { raft } = this.#context;
    if (m.type !== MessageType.HEARTBEAT || matchId === null || m.term < raft.term) return false;
    if (m.commit > raft.lastIndex || !areOtherEpochs(matchId, this.#log.idAt(m.commit)))
      return false;
    this.#context.fatal(revertedDiskMessage(from, m.commit, raft.commit), 'rolled-back');
    return true;
  }
}

/** Returns the index up to which the message claims that both logs match, or null. */
function matchIndexOf(m: RaftMessage): Index | null {
  if (m.type === MessageType.HEARTBEAT) return m.commit;
  const isMatch =
    m.type === MessageType.APPEND || (m.type === MessageType.APPEND_RESPONSE && !m.reject);
  return isMatch ? m.index : (m.snapshot?.index ?? null);
}
