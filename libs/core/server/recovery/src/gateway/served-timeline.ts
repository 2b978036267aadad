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
 * Data without an epoch that keeps the only leader is followed, because a cluster that is not finalized looks
 * like that. So do a clone and a stranger, so that choice is provisional: the gateway retains the displaced
 * timeline, and returns to it when it has a leader again. Once the served data has an epoch, it is left only
 * after it has lost its leader, like any other timeline.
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
/** How long the gateway can return to a displaced timeline. */
const PROVISIONAL_MS = 3_600_000;
const LEFT_ORIGINS_MAX = 64;
const INCARNATIONS_MAX = 64;

/** A timeline, as of the most recent report with a leader. */
interface Timeline {
  summary: TimelineSummary;
  recoveryStamp: number;
  term: number;
  members: MembersFrame['members'];
  /** The sequence number of the last report with a leader. */
  leaderReport: number;
}

/** A timeline that the gateway has left for data without an epoch. */
interface DisplacedTimeline extends Timeline {
  readonly incarnations: bigint[];
  /** It is forgotten once the served timeline has had an epoch for `PROVISIONAL_MS`. */
  untilMs: number;
}

/** A link whose reports do not reach the router. */
interface UnusedLink {
  /** A member sends its list only after a change, which may be before its timeline is served. */
  members: MembersFrame['members'];
  /** The sequence number of the report with that list. */
  listReport: number;
  /** Since when a member whose timeline is unknown has had the only leader. */
  unknownSinceMs: number | null;
}

/** A report, and what the gateway knows about its sender. */
interface Report extends MembersFrame {
  readonly timeline: TimelineSummary;
  readonly incarnation: bigint;
  readonly isOutsider: boolean;
}

type Result = 'same' | 'other' | 'unknown' | 'changed';

export class ServedTimeline {
  #served: Timeline | null = null;
  #displaced: DisplacedTimeline | null = null;
  #reportCount = 0;
  readonly #leftOrigins: number[] = [];
  /** Of the members that have served. A restore creates new ones, and a clone keeps its own. */
  #incarnations: bigint[] = [];
  /** For each link to a member of the timeline, when it last reported a leader. */
  readonly #leaderMs = new Map<number, number>();
  readonly #unused = new Map<number, UnusedLink>();

  get summary(): TimelineSummary | null {
    return this.#served?.summary ?? null;
  }

  get recoveryStamp(): number {
    return this.#served?.recoveryStamp ?? 0;
  }

  hasLeader(nowMs: number): boolean {
    return [...this.#leaderMs.values()].some((ms) => nowMs - ms < LEADERLESS_MS);
  }

  /** Reports whether the displaced timeline may return at `url`, which must then still be dialed. */
  awaits(url: string): boolean {
    return this.#displaced?.members.some(({ linkUrls }) => linkUrls.includes(url)) ?? false;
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
  ): Result {
    const { timeline } = frame;
    if (timeline === undefined) return 'same';
    this.#reportCount++;
    this.#expireDisplaced(nowMs);
    const link = this.#unused.get(linkId) ?? { members: [], listReport: 0, unknownSinceMs: null };
    if (frame.members.length > 0)
      [link.members, link.listReport] = [frame.members, this.#reportCount];
    const report = { ...frame, members: link.members, timeline, incarnation, isOutsider };
    const reference = this.#referenceFor(report);
    const result = reference === null ? 'same' : this.#decide(report, link, reference, nowMs);
    if (result !== 'same') {
      this.#unused.set(linkId, link);
      this.#leaderMs.delete(linkId);
    }
    if (result === 'other' || result === 'unknown') return result;
    if (result === 'changed' && reference !== null) this.#leave(report, reference, nowMs);
    if (incarnation !== 0n) remember(this.#incarnations, incarnation, INCARNATIONS_MAX);
    if (frame.leaderId === 0n) return result;
    this.#leaderMs.set(linkId, nowMs);
    this.#record(report, result === 'changed');
    return result;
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

  #expireDisplaced(nowMs: number): void {
    const displaced = this.#displaced;
    if (displaced === null) return;
    if (this.summary?.origin === 0) displaced.untilMs = nowMs + PROVISIONAL_MS;
    if (nowMs >= displaced.untilMs || this.recoveryStamp > displaced.recoveryStamp)
      this.#displaced = null;
  }

  /** The members of the displaced timeline, and its recoveries, are treated as if it were still served. */
  #referenceFor({ timeline, incarnation, recoveryStamp = 0 }: Report): Timeline | null {
    const displaced = this.#displaced;
    if (displaced === null) return this.#served;
    if (timeline.origin === displaced.summary.origin) return displaced;
    const isNew = !this.#incarnations.includes(incarnation);
    return isNew && recoveryStamp > displaced.recoveryStamp ? displaced : this.#served;
  }

  #decide(report: Report, link: UnusedLink, reference: Timeline, nowMs: number): Result {
    const { timeline, leaderId, members, recoveryStamp = 0 } = report;
    const { summary } = reference;
    const relation = compare(report, reference);
    const isServed = reference === this.#served;
    if (relation === 'same' && isServed) return 'same';
    const yields = !isServed && this.summary?.origin === 0;
    const hasOnlyLeader = leaderId !== 0n && (yields || !this.hasLeader(nowMs));
    if (relation === 'same')
      return hasOnlyLeader ? 'changed' : leaderId === 0n ? 'unknown' : 'other';
    link.unknownSinceMs =
      hasOnlyLeader && relation === 'unknown' ? (link.unknownSinceMs ?? nowMs) : null;
    const hasWaited = nowMs - (link.unknownSinceMs ?? nowMs) >= FIRST_EPOCH_MS;
    // A cluster that is bootstrapped at the address of a removed first member gets the same ID.
    const isStranger =
      report.isOutsider && recoveryStamp === 0 && timeline.origin !== summary.origin;
    const isSuccessor =
      relation === 'unknown'
        ? timeline.origin === 0 && (hasWaited || timeline.appliedIndex >= summary.appliedIndex)
        : link.listReport > reference.leaderReport && this.#isRecovered(report, reference);
    // A member sends no list until it has published itself, which completes a recovery.
    if (hasOnlyLeader && members.length > 0 && !isStranger && isSuccessor) return 'changed';
    return hasWaited ? 'other' : relation;
  }

  /** Reports whether an operator created the report's timeline in order to replace `old`. */
  #isRecovered(report: Report, old: Timeline): boolean {
    const { members, recoveryStamp, incarnation } = report;
    const { origin } = report.timeline;
    const stamp = recoveryStamp ?? 0;
    if (stamp !== old.recoveryStamp) return stamp > old.recoveryStamp;
    if (stamp > 0 || origin === 0) return false;
    // A clone from before the first epoch has another origin too.
    if (origin !== old.summary.origin && !this.#incarnations.includes(incarnation))
      return !this.#leftOrigins.includes(origin);
    // Before finalization, the only trace of `--force-new-cluster` is that it removed voters.
    const hasAllVoters = old.members.every(
      ({ id, learner }) => learner || members.some((member) => member.id === id),
    );
    return recoveryStamp === undefined && !hasAllVoters;
  }

  #leave({ timeline }: Report, reference: Timeline, nowMs: number): void {
    const displaced = this.#displaced;
    this.#leaderMs.clear();
    if (timeline.origin === 0) {
      const incarnations = this.#incarnations.splice(0);
      this.#displaced ??= { ...reference, incarnations, untilMs: nowMs + PROVISIONAL_MS };
      return;
    }
    remember(this.#leftOrigins, this.summary?.origin ?? 0, LEFT_ORIGINS_MAX);
    if (reference !== displaced) return;
    this.#served = reference;
    this.#incarnations = displaced.incarnations;
    this.#displaced = null;
  }

  #record({ timeline: summary, term, members, recoveryStamp = 0 }: Report, isNew: boolean): void {
    const served = (this.#served ??= { summary, term, members, recoveryStamp, leaderReport: 0 });
    served.leaderReport = this.#reportCount;
    const hasSameOrigin = summary.origin === served.summary.origin;
    if (hasSameOrigin) served.recoveryStamp = Math.max(served.recoveryStamp, recoveryStamp);
    if (!isNew && summary.appliedIndex < served.summary.appliedIndex) return;
    if (!hasSameOrigin) served.recoveryStamp = recoveryStamp;
    served.summary = summary;
    served.term = term;
    if (members.length > 0) served.members = members;
  }
}

function compare(report: Report, known: Timeline): 'same' | 'other' | 'unknown' {
  const { timeline, recoveryStamp = known.recoveryStamp } = report;
  if (areForked(copyOfSummary(known.summary), copyOfSummary(timeline))) return 'other';
  if (isFarBehind(report, known)) return 'other';
  if (known.summary.origin === 0) return 'same';
  return timeline.origin === 0 || recoveryStamp < known.recoveryStamp ? 'unknown' : 'same';
}

/** Detects a leader from before the oldest listed epoch, for which the summaries show no fork. */
function isFarBehind({ leaderId, term, appliedIndex }: Report, known: Timeline): boolean {
  const { epochs } = known.summary;
  if (epochs.length < SUMMARY_EPOCHS_MAX || leaderId === 0n) return false;
  return term < known.term && appliedIndex < (epochs[0]?.index ?? 0);
}

function remember<T>(recent: T[], value: T, countMax: number): void {
  if (!recent.includes(value) && recent.push(value) > countMax) recent.shift();
}
