/**
 * Tracks the linked members and their last reports, and chooses the member for a call.
 *
 * A link is healthy if its member has reported recently and knows a leader. Members report every
 * few hundred milliseconds, so a member that lost its quorum reports no leader, and a partitioned
 * member becomes silent. A healthy but slow member serves only the calls that go to the
 * leader, or for which no other member qualifies.
 *
 * If this process's event loop stalls, the duration of the stall is added to every timestamp, so
 * that it does not count as silence.
 */
import { NumberMap, assert, isComparableDelay, isMuchSlower } from '@conclave/base';
import type { LinkMember, MembersFrame, MethodTarget } from '@conclave/wire';
import type { RouterOptions } from '../options.js';
import { type LinkEntry, type LinkUser, type MemberLink, MemberReads } from './member-link.js';

/** A member's report. An empty `members` means that the list is unchanged. */
export interface MemberReport extends Pick<
  MembersFrame,
  'leaderId' | 'term' | 'members' | 'commitDelayMs' | 'priorities'
> {
  /** The member must receive no calls until its next report. */
  readonly isExcluded?: boolean;
}

/** The time of the last report of a member that must receive no calls. It counts as silent. */
const NEVER = Number.NEGATIVE_INFINITY;

export class MemberTable {
  /** Null if the leader's release does not report them. Only members then schedule writes. */
  priorities: NonNullable<MemberReport['priorities']> | null = null;
  readonly #options: RouterOptions;
  readonly #links = new Map<number, LinkEntry>();
  readonly #learners = new Set<bigint>();
  #round = 0;
  #leaderTerm = 0;
  /** When the last healthy link became unhealthy, or -1 if one is healthy. */
  #noLeaderSinceMs: number;
  #noLinkSinceMs: number;

  constructor(options: RouterOptions, nowMs: number) {
    this.#options = options;
    this.#noLeaderSinceMs = nowMs;
    this.#noLinkSinceMs = nowMs;
  }

  /** Whether a member logs the client of each request. */
  get hasAccessLog(): boolean {
    for (const { channel } of this.#links.values()) if (channel.needsClientAddresses) return true;
    return false;
  }

  get linkCount(): number {
    return this.#links.size;
  }

  get slowCount(): number {
    return [...this.#links.values()].filter((e) => e.isSlow).length;
  }

  /** The term of the newest reported leader, or 0 before the first report. */
  get leaderTerm(): number {
    return this.#leaderTerm;
  }

  up(link: MemberLink, nowMs: number): void {
    assert(!this.#links.has(link.linkId), 'link ID is already in use');
    this.#links.set(link.linkId, {
      linkId: link.linkId,
      memberId: link.memberId,
      channel: link.channel,
      // Only the first report shows whether the member may be used.
      lastReportMs: NEVER,
      leaderId: 0n,
      term: 0,
      learner: this.#learners.has(link.memberId),
      revision: 0,
      leaderlessMs: nowMs,
      commitDelayMs: 0,
      isSlow: false,
      slowConfirmedMs: nowMs,
      users: new NumberMap(),
      reads: new MemberReads(),
    });
    this.#noLinkSinceMs = -1;
  }

  /** Removes the link immediately, so that no call chooses it. Its channel then ends its calls. */
  down(linkId: number, nowMs: number): void {
    this.#links.delete(linkId);
    if (this.#links.size === 0) this.#noLinkSinceMs = nowMs;
    this.#updateLeaderState(nowMs);
  }

  /** Records a report. Returns true if waiting calls should retry. */
  report(linkId: number, report: MemberReport, nowMs: number): boolean {
    const entry = this.#links.get(linkId);
    if (entry === undefined) return false;
    const before = this.isHealthy(entry, nowMs);
    const changed = entry.leaderId !== report.leaderId;
    entry.lastReportMs = report.isExcluded === true ? NEVER : nowMs;
    entry.term = report.term;
    entry.commitDelayMs = report.commitDelayMs ?? 0;
    entry.leaderId = report.leaderId;
    if (report.leaderId !== 0n) entry.leaderlessMs = -1;
    else if (entry.leaderlessMs < 0) entry.leaderlessMs = nowMs;
    if (report.members.length > 0) this.#updateLearners(report.members);
    this.#leaderTerm = this.#newest(nowMs)?.term ?? this.#leaderTerm;
    if (entry === (this.leader(nowMs) ?? this.#newest(nowMs)))
      this.priorities = report.priorities ?? null;
    this.#updateLeaderState(nowMs);
    return changed || before !== this.isHealthy(entry, nowMs);
  }

  #updateLearners(members: readonly LinkMember[]): void {
    this.#learners.clear();
    for (const m of members) if (m.learner) this.#learners.add(m.id);
    for (const e of this.#links.values()) e.learner = this.#learners.has(e.memberId);
  }

  #updateLeaderState(nowMs: number): void {
    for (const e of this.#links.values()) {
      if (this.isHealthy(e, nowMs)) {
        this.#noLeaderSinceMs = -1;
        return;
      }
    }
    if (this.#noLeaderSinceMs < 0) this.#noLeaderSinceMs = nowMs;
  }

  /** `stalledMs` is how long the event loop stalled beyond one tick. */
  tick(nowMs: number, stalledMs: number): void {
    if (stalledMs > 0) {
      for (const e of this.#links.values()) {
        e.lastReportMs += stalledMs;
        e.slowConfirmedMs += stalledMs;
        if (e.leaderlessMs >= 0) e.leaderlessMs += stalledMs;
      }
      if (this.#noLeaderSinceMs >= 0) this.#noLeaderSinceMs += stalledMs;
      if (this.#noLinkSinceMs >= 0) this.#noLinkSinceMs += stalledMs;
    }
    markSlowMembers(
      this.reachable(nowMs).filter((e) => this.isHealthy(e, nowMs)),
      nowMs,
    );
    this.#updateLeaderState(nowMs);
  }

  /**
   * Returns the calls that should move to a better link. It is a copy, because moving changes the
   * sets.
   */
  suspectUsers(nowMs: number): LinkUser[] {
    const out: LinkUser[] = [];
    for (const e of this.#links.values()) {
      // Writes and keepalives stay with a slow leader, which soon transfers leadership.
      const isSlowFollower = e.isSlow && e.leaderId !== e.memberId;
      if (!isSlowFollower && !this.isSuspect(e, nowMs)) continue;
      for (const user of e.users.values()) out.push(user);
      for (const { users } of e.reads.batches) for (const user of users.values()) out.push(user);
    }
    return out;
  }

  isSuspect(entry: LinkEntry, nowMs: number): boolean {
    if (nowMs - entry.lastReportMs > this.#options.silentMs) return true;
    return entry.leaderlessMs >= 0 && nowMs - entry.leaderlessMs >= this.#options.leaderlessMs;
  }

  isHealthy(entry: LinkEntry, nowMs: number): boolean {
    return entry.leaderId !== 0n && nowMs - entry.lastReportMs <= this.#options.silentMs;
  }

  hasHealthyLink(memberId: bigint, nowMs: number): boolean {
    return [...this.#links.values()].some(
      (one) => one.memberId === memberId && this.isHealthy(one, nowMs),
    );
  }

  hasHealthy(): boolean {
    return this.#noLeaderSinceMs < 0;
  }

  /** Returns how long no reachable member has had a leader, or 0 if one has. */
  noLeaderForMs(nowMs: number): number {
    return this.#noLeaderSinceMs < 0 ? 0 : nowMs - this.#noLeaderSinceMs;
  }

  /** Returns how long no member has been linked, or 0 if one is. */
  noLinkForMs(nowMs: number): number {
    return this.#noLinkSinceMs < 0 ? 0 : nowMs - this.#noLinkSinceMs;
  }

  /**
   * Returns the link for a call, or null if the call must wait. `avoid` is a link ID or -1. That
   * link is chosen only if no other is healthy.
   */
  pick(target: MethodTarget, avoid: number, nowMs: number): LinkEntry | null {
    if (target === 'leader' || target === 'voter' || target === 'member') {
      const leader = this.leader(nowMs);
      if (leader !== null && leader.linkId !== avoid) return leader;
    }
    return this.#pickRoundRobin(avoid, nowMs, true) ?? this.#pickFallback(target, avoid, nowMs);
  }

  /** Returns the healthy link with the highest term. */
  #newest(nowMs: number): LinkEntry | null {
    let newest: LinkEntry | null = null;
    for (const e of this.#links.values()) {
      if (this.isHealthy(e, nowMs) && e.term > (newest?.term ?? -1)) newest = e;
    }
    return newest;
  }

  /** Returns the link to the leader of the highest term, or null if the leader is not reachable. */
  leader(nowMs: number): LinkEntry | null {
    const leaderId = this.#newest(nowMs)?.leaderId;
    for (const e of this.#links.values()) {
      if (e.memberId === leaderId && this.isHealthy(e, nowMs)) return e;
    }
    return null;
  }

  /**
   * Returns the next link in round-robin order whose member has reached `revision`. Unless
   * `healthyOnly` is set, a member without a leader also qualifies. A slow member is the last resort.
   */
  #pickRoundRobin(
    avoid: number,
    nowMs: number,
    healthyOnly: boolean,
    revision = 0,
  ): LinkEntry | null {
    let n = 0;
    for (const e of this.#links.values()) if (!e.isSlow) n++;
    const start = this.#round++ % Math.max(1, n);
    let found: LinkEntry | null = null;
    let slow: LinkEntry | null = null;
    let at = 0;
    for (const e of this.#links.values()) {
      const here = e.isSlow ? -1 : at++;
      if (e.linkId === avoid || e.learner || e.revision < revision) continue;
      if (healthyOnly ? !this.isHealthy(e, nowMs) : nowMs - e.lastReportMs > this.#options.silentMs)
        continue;
      if (here >= start) return e;
      if (e.isSlow) slow ??= e;
      else found ??= e;
    }
    return found ?? slow;
  }

  #pickFallback(target: MethodTarget, avoid: number, nowMs: number): LinkEntry | null {
    const avoided = this.#links.get(avoid);
    if (avoided !== undefined && this.isHealthy(avoided, nowMs)) return avoided;
    return target === 'leader' || target === 'voter'
      ? null
      : this.#pickRoundRobin(-1, nowMs, false);
  }

  /** Returns a link whose member is known to have reached `revision`, or null. */
  pickAtRevision(revision: number, nowMs: number): LinkEntry | null {
    return (
      this.#pickRoundRobin(-1, nowMs, true, revision) ??
      this.#pickRoundRobin(-1, nowMs, false, revision)
    );
  }

  /** Returns the links to voting members that have reported recently, with or without a leader. */
  reachable(nowMs: number): LinkEntry[] {
    return [...this.#links.values()].filter(
      (e) => !e.learner && nowMs - e.lastReportMs <= this.#options.silentMs,
    );
  }

  /** Called when the store has been replaced. */
  forgetRevisions(): void {
    for (const e of this.#links.values()) e.revision = 0;
  }
}

/** A mark is set or cleared after the reports have contradicted it for this long. */
const CHANGE_AFTER_MS = 2_000;

/**
 * Marks the members whose commit delay is much higher than the lowest. Such a member applies entries
 * late, which delays its watch events and linearizable reads. If all members are slow, none is marked.
 *
 * `voters` are the healthy voting members. At least one of them is left unmarked.
 */
export function markSlowMembers(voters: readonly LinkEntry[], nowMs: number): void {
  const fastestMs = Math.min(...voters.map((entry) => entry.commitDelayMs));
  for (const entry of voters) {
    const isSlow = entry.isSlow
      ? !isComparableDelay(entry.commitDelayMs, fastestMs)
      : isMuchSlower(entry.commitDelayMs, fastestMs);
    if (isSlow === entry.isSlow) entry.slowConfirmedMs = nowMs;
    else if (nowMs - entry.slowConfirmedMs >= CHANGE_AFTER_MS) mark(entry, isSlow, nowMs);
  }
  if (voters.some((entry) => !entry.isSlow)) return;
  for (const entry of voters) if (entry.commitDelayMs === fastestMs) mark(entry, false, nowMs);
}

function mark(entry: LinkEntry, isSlow: boolean, nowMs: number): void {
  entry.isSlow = isSlow;
  entry.slowConfirmedMs = nowMs;
}
