/**
 * The timeline that this gateway serves (ADR 23). Two clusters can have the same ID, for example after
 * a restore or `--force-new-cluster`, and clients must not see the data of both in turn.
 *
 * The reports of a member with another timeline are ignored, so the router does not use it. The gateway
 * changes to that timeline only if a later recovery created it, it has a leader, and the current one has
 * had none for a while. It does not change to a clone, a reverted disk or a timeline that it has left, nor
 * to a recovery that has run beside the served leader, which is probably a mistake.
 *
 * A member that has not applied the first epoch, or the latest recovery, may only lag. It may also belong to
 * a new cluster, or to an idle one that the recovery has replaced. It is not used until its next entries show
 * which, so that the gateway does not serve a cluster that it would reject a moment later.
 *
 * The exception is data without an epoch that keeps the only leader. It is followed, although it may be a
 * clone or a disk from before the first epoch, because a cluster that is not finalized looks the same.
 */
import { type MembersFrame, SUMMARY_EPOCHS_MAX, type TimelineSummary } from '@conclave/wire';
import { copyOfSummary } from '../model/data-copy.js';
import { areForked } from '../model/timelines.js';

/** Longer than an election. */
const LEADERLESS_MS = 10_000;
/**
 * Far longer than a new cluster takes to start its first epoch. One that has none by then is not finalized,
 * and may stay that way.
 */
const FIRST_EPOCH_MS = 10_000;
const LEFT_ORIGINS_MAX = 64;
const INCARNATIONS_MAX = 64;

/** A link whose reports do not reach the router. */
interface UnusedLink {
  /** A member sends its list only after a change, which may be before its timeline is served. */
  members: MembersFrame['members'];
  /** The served timeline has reported a leader since that list arrived. */
  isBesideLeader: boolean;
  /** Since when a member whose timeline is unknown has had the only leader. */
  unknownSinceMs: number | null;
}

export class ServedTimeline {
  /** The most recent summary of the timeline. */
  #summary: TimelineSummary | null = null;
  #recoveryStamp = 0;
  #term = 0;
  #voters: readonly bigint[] = [];
  readonly #leftOrigins: number[] = [];
  /** Of the members that have served. A restore creates new ones, and a clone keeps its own. */
  readonly #incarnations: bigint[] = [];
  /** For each link to a member of the timeline, when it last reported a leader. */
  readonly #leaderMs = new Map<number, number>();
  readonly #unused = new Map<number, UnusedLink>();

  get summary(): TimelineSummary | null {
    return this.#summary;
  }

  get recoveryStamp(): number {
    return this.#recoveryStamp;
  }

  hasLeader(nowMs: number): boolean {
    return [...this.#leaderMs.values()].some((ms) => nowMs - ms < LEADERLESS_MS);
  }

  /**
   * Returns `changed` if the frame's timeline has become the one that is served. `isOutsider` means that
   * the sender has neither the ID nor the address of a current member. A member that keeps the only leader
   * does not stay `unknown`, so a gateway that serves nothing reports why.
   */
  check(
    linkId: number,
    frame: MembersFrame,
    nowMs: number,
    incarnation = 0n,
    isOutsider = false,
  ): 'same' | 'other' | 'unknown' | 'changed' {
    const { timeline, leaderId, recoveryStamp = 0 } = frame;
    if (timeline === undefined) return 'same';
    const summary = this.#summary;
    const relation = summary === null ? 'same' : this.#compare(frame, timeline, summary);
    const isOther = summary !== null && relation !== 'same';
    const link = this.#unused.get(linkId) ?? {
      members: [],
      isBesideLeader: false,
      unknownSinceMs: null,
    };
    if (frame.members.length > 0) [link.members, link.isBesideLeader] = [frame.members, false];
    const { members } = link;
    if (isOther) {
      this.#unused.set(linkId, link);
      this.#leaderMs.delete(linkId);
      const hasOnlyLeader = leaderId !== 0n && !this.hasLeader(nowMs);
      link.unknownSinceMs =
        hasOnlyLeader && relation === 'unknown' ? (link.unknownSinceMs ?? nowMs) : null;
      const hasWaited = nowMs - (link.unknownSinceMs ?? nowMs) >= FIRST_EPOCH_MS;
      // A cluster that is bootstrapped at the address of a removed first member gets the same ID.
      const isStranger = isOutsider && recoveryStamp === 0 && timeline.origin !== summary.origin;
      const isSuccessor =
        relation === 'unknown'
          ? timeline.origin === 0 && (hasWaited || timeline.appliedIndex >= summary.appliedIndex)
          : !link.isBesideLeader &&
            this.#isRecovered({ ...frame, members }, timeline, summary, incarnation);
      // A member sends no list until it has published itself, which completes a recovery.
      if (!hasOnlyLeader || members.length === 0 || isStranger || !isSuccessor)
        return hasWaited ? 'other' : relation;
      // Data without an epoch does not prove that the served timeline was replaced, so that may return.
      if (timeline.origin === 0) this.#incarnations.length = 0;
      else if (this.#leftOrigins.push(summary.origin) > LEFT_ORIGINS_MAX) this.#leftOrigins.shift();
    }
    const known = this.#incarnations;
    if (
      incarnation !== 0n &&
      !known.includes(incarnation) &&
      known.push(incarnation) > INCARNATIONS_MAX
    )
      known.shift();
    if (leaderId === 0n) return 'same';
    this.#leaderMs.set(linkId, nowMs);
    for (const other of this.#unused.values()) other.isBesideLeader = true;
    if (timeline.origin === summary?.origin)
      this.#recoveryStamp = Math.max(this.#recoveryStamp, recoveryStamp);
    if (isOther || timeline.appliedIndex >= (summary?.appliedIndex ?? 0)) {
      if (timeline.origin !== summary?.origin) this.#recoveryStamp = recoveryStamp;
      this.#summary = timeline;
      this.#term = frame.term;
      if (members.length > 0) this.#voters = members.flatMap((m) => (m.learner ? [] : m.id));
    }
    return isOther ? 'changed' : 'same';
  }

  /** Returns the last list that arrived while the link was unused. Call it once the link is served. */
  takeUnusedList(linkId: number): MembersFrame['members'] {
    const members = this.#unused.get(linkId)?.members ?? [];
    this.#unused.delete(linkId);
    return members;
  }

  linkClosed(linkId: number): void {
    this.#leaderMs.delete(linkId);
    this.#unused.delete(linkId);
  }

  #compare(
    frame: MembersFrame,
    timeline: TimelineSummary,
    served: TimelineSummary,
  ): 'same' | 'other' | 'unknown' {
    if (areForked(copyOfSummary(served), copyOfSummary(timeline))) return 'other';
    if (this.#isFarBehind(frame, served)) return 'other';
    if (served.origin === 0) return 'same';
    const { recoveryStamp = this.#recoveryStamp } = frame;
    return timeline.origin === 0 || recoveryStamp < this.#recoveryStamp ? 'unknown' : 'same';
  }

  /** Reports whether an operator created the frame's timeline in order to replace the served one. */
  #isRecovered(
    frame: MembersFrame,
    { origin }: TimelineSummary,
    served: TimelineSummary,
    incarnation: bigint,
  ): boolean {
    const { members, recoveryStamp } = frame;
    const stamp = recoveryStamp ?? 0;
    if (stamp !== this.#recoveryStamp) return stamp > this.#recoveryStamp;
    if (stamp > 0 || origin === 0) return false;
    // A clone from before the first epoch has another origin too.
    if (origin !== served.origin && !this.#incarnations.includes(incarnation))
      return !this.#leftOrigins.includes(origin);
    // Before finalization, the only trace of `--force-new-cluster` is that it removed voters.
    const hasAllVoters = this.#voters.every((id) => members.some((member) => member.id === id));
    return recoveryStamp === undefined && !hasAllVoters;
  }

  /** Detects a leader from before the oldest listed epoch, for which the summaries show no fork. */
  #isFarBehind(
    { leaderId, term, appliedIndex }: MembersFrame,
    { epochs }: TimelineSummary,
  ): boolean {
    if (epochs.length < SUMMARY_EPOCHS_MAX || leaderId === 0n) return false;
    return term < this.#term && appliedIndex < (epochs[0]?.index ?? 0);
  }
}
