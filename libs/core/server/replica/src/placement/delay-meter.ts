/**
 * Measures how much later than usual this member reaches a quorum (ADR 19).
 *
 * Raft messages carry timestamps, which the peer echoes with its next message. A round trip passes
 * through both event loops, so it includes congestion, retransmissions and a lack of CPU time. Two parts
 * of it are subtracted, because neither is a fault: the link's usual round trip, which is its distance,
 * and the delay from either member's own work, which would move with the leadership.
 */
import { type Clock, SLOW_MEMBER_MS, quorumOf } from '@conclave/base';
import type { RaftMessage, TimingStamp } from '@conclave/wire';

/** Slightly below the poll interval of an active member, so that all links can have equal samples. */
const STAMP_MS = 90;
const SECOND_MS = 1_000;
const SECONDS = 7;
/** A longer round trip becomes the usual one after one to two of these periods. */
const USUAL_PERIOD_MS = 12 * 3_600_000;
/** A link that carries this much within a second may be delayed by its own queue. */
const BULK_BYTES = 4 * 1024 * 1024;
/** A late poll is due to the member's own work if the process ran for this share of the delay. */
const WORK_SHARE = 1 / 4;

/**
 * The highest sample in each of the last seconds that had any. Packet loss does not move the median of
 * all samples, and a single stall does not move the median of these.
 */
class RecentMaxima {
  /** The median and the second highest. */
  typical: number;
  peak: number;
  readonly #maxima: number[];
  #current = Number.NEGATIVE_INFINITY;

  constructor(initial = 0) {
    this.typical = this.peak = initial;
    this.#maxima = new Array<number>(SECONDS).fill(initial);
  }

  add(sample: number): void {
    if (sample > this.#current) this.#current = sample;
  }

  endSecond(limit = Infinity): void {
    if (this.#current === Number.NEGATIVE_INFINITY) return;
    this.#maxima.shift();
    this.#maxima.push(Math.min(this.#current, limit));
    this.#current = Number.NEGATIVE_INFINITY;
    const sorted = this.#maxima.toSorted((a, b) => b - a);
    this.typical = sorted[SECONDS >> 1] as number;
    this.peak = sorted[1] as number;
  }
}

class LinkTiming {
  /** The peer's last stamp. Until the first one, the link counts as having no delay. */
  stamp: TimingStamp | null = null;
  stampedMs = Number.NEGATIVE_INFINITY;
  /** `sentMs` minus the arrival time, for the most delayed stamp that has not been echoed. */
  echoOffsetMs = Infinity;
  bytes = 0;
  address: string | undefined;
  /** A round trip of this length confirms the measured delay, and `confirmedAtMs` is when one last did. */
  confirmingMs = Infinity;
  confirmedAtMs = 0;
  readonly longest = new RecentMaxima();
  /** Its samples are negated. */
  readonly #shortest = new RecentMaxima(-Number.MAX_SAFE_INTEGER);
  #usual = { previousMs: Infinity, currentMs: Infinity, endMs: 0 };

  /** See `TimingStamp.usualMs`. */
  get measuredUsualMs(): number {
    const ms = Math.min(this.#usual.previousMs, this.#usual.currentMs);
    return ms < Number.MAX_SAFE_INTEGER ? Math.max(1, ms) : 0;
  }

  /** Without the peer's value, a member that restarts during a fault would take the delay for distance. */
  get usualMs(): number {
    const { previousMs, currentMs } = this.#usual;
    return Math.min(previousMs, currentMs, this.stamp?.usualMs || Infinity, this.longest.peak);
  }

  add(roundTripMs: number, nowMs: number): void {
    if (roundTripMs >= this.confirmingMs) this.confirmedAtMs = nowMs;
    this.longest.add(roundTripMs);
    this.#shortest.add(-roundTripMs);
  }

  endSecond(nowMs: number): void {
    this.longest.endSecond(this.bytes < BULK_BYTES ? Infinity : this.usualMs);
    this.#shortest.endSecond();
    this.bytes = 0;
    if (nowMs >= this.#usual.endMs) {
      const previousMs = this.#usual.currentMs;
      this.#usual = { previousMs, currentMs: Infinity, endMs: nowMs + USUAL_PERIOD_MS };
    }
    this.#usual.currentMs = Math.min(this.#usual.currentMs, -this.#shortest.typical);
  }
}

export type MeasuredDelay = Omit<TimingStamp, 'sentMs' | 'echoMs' | 'usualMs'>;

export class DelayMeter {
  /** Updated once per second. */
  own: MeasuredDelay = { workMs: 0, delayMs: 0, peakDelayMs: 0, distanceMs: 0 };
  /** Some voter may be slow. All links then need a stamp every `STAMP_MS`, to be comparable. */
  needsSamples = false;
  readonly #clock: Clock;
  readonly #links = new Map<bigint, LinkTiming>();
  readonly #stalls = new RecentMaxima();
  readonly #work = new RecentMaxima();
  /** The links to the other voters, and the rank of the last one that a quorum needs. */
  #quorum = { links: [] as LinkTiming[], last: 0 };
  #stalledAtMs = 0;
  #cpuMs = 0;
  #secondEndMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The longest time in a typical second for which this process did not run. */
  get stallMs(): number {
    return this.#stalls.typical;
  }

  /**
   * When samples last showed at least half of `own.delayMs`. That value is a median, so it outlasts a fault
   * by several seconds, but this time stops advancing when the fault ends.
   */
  get confirmedAtMs(): number {
    const { links, last } = this.#quorum;
    const times = links.map((link) => link.confirmedAtMs).sort((a, b) => a - b);
    return Math.max(times[last] ?? 0, this.#stalledAtMs);
  }

  /** Returns null if the peer runs a release that does not measure. */
  of(id: bigint): MeasuredDelay | null {
    return this.#links.get(id)?.stamp ?? null;
  }

  /** Reports whether the link has carried no stamp for `intervalMs`, or needs one sooner. */
  isQuiet(id: bigint, nowMs: number, intervalMs: number): boolean {
    const link = this.#links.get(id);
    if (link === undefined) return true;
    return nowMs - link.stampedMs >= (this.needsSamples && link.stamp ? STAMP_MS : intervalMs);
  }

  /** Returns the stamp for a message, if one is due. */
  outgoing(to: bigint, message: RaftMessage, nowMs: number): TimingStamp | undefined {
    const link = this.#count(to, message);
    if (nowMs - link.stampedMs < STAMP_MS) return undefined;
    link.stampedMs = nowMs;
    const echoMs = link.echoOffsetMs === Infinity ? 0 : Math.round(nowMs + link.echoOffsetMs);
    link.echoOffsetMs = Infinity;
    return {
      sentMs: Math.round(nowMs),
      echoMs: Math.max(0, echoMs),
      usualMs: link.measuredUsualMs,
      ...this.own,
    };
  }

  incoming(from: bigint, message: RaftMessage, nowMs: number): void {
    const link = this.#count(from, message);
    const { timing } = message;
    if (timing === undefined) return;
    link.stamp = timing;
    link.echoOffsetMs = Math.min(link.echoOffsetMs, timing.sentMs - nowMs);
    if (timing.echoMs > 0) link.add(Math.max(0, Math.round(nowMs - timing.echoMs)), nowMs);
  }

  /** The peer may have restarted with another release, and with another clock. */
  reconnected(id: bigint): void {
    const link = this.#links.get(id);
    if (link === undefined) return;
    link.stamp = null;
    link.echoOffsetMs = Infinity;
  }

  /** Records a poll that ran `lateMs` after it was due. Returns true if `endSecond` is due. */
  polled(nowMs: number, lateMs: number): boolean {
    const cpuMs = this.#clock.cpuMs?.() ?? 0;
    const isWork = cpuMs - this.#cpuMs >= WORK_SHARE * lateMs;
    this.#cpuMs = cpuMs;
    this.#work.add(isWork ? Math.floor(lateMs) : 0);
    this.#stalls.add(isWork ? 0 : Math.floor(lateMs));
    if (!isWork && lateMs >= this.own.delayMs / 2) this.#stalledAtMs = nowMs;
    return nowMs >= this.#secondEndMs;
  }

  /**
   * `peers` are the other voters that are connected, and `voters` is the number of all voters. `addressOf`
   * returns undefined for a removed member. A member with a new address may be at another distance.
   */
  endSecond(
    nowMs: number,
    peers: readonly bigint[],
    voters: number,
    addressOf: (id: bigint) => string | undefined,
  ): void {
    this.#secondEndMs = (Math.floor(nowMs / SECOND_MS) + 1) * SECOND_MS;
    this.#work.endSecond();
    this.#stalls.endSecond();
    for (const [id, link] of this.#links) {
      const address = addressOf(id);
      link.address ??= address;
      if (address !== undefined && address === link.address) link.endSecond(nowMs);
      else this.#links.delete(id);
    }
    const links = peers.flatMap((id) => this.#links.get(id) ?? []);
    const sorted = (ms: (link: LinkTiming) => number): number[] =>
      links.map((link) => (link.stamp ? ms(link) : 0)).sort((a, b) => a - b);
    // A message waits for the iteration in progress, and then for the input before it.
    const workMs = this.#work.peak + this.#work.typical;
    const expectedMs = (l: LinkTiming): number => l.usualMs + workMs + (l.stamp?.workMs ?? 0);
    const excess = (second: 'typical' | 'peak'): number[] =>
      sorted((l) => l.longest[second] - expectedMs(l));
    const last = quorumOf(voters) - 2;
    const [typicalMs = 0, peakMs = 0] = [excess('typical')[last], excess('peak')[last]];
    // TCP repairs most losses quickly, so a typical second understates a lossy link. The cap keeps a
    // short stall from counting on a link that is otherwise healthy.
    const delayMs = Math.min(2 * typicalMs, peakMs);
    this.own = {
      workMs,
      // A stall delays every round trip, even if the peers happen to respond between two stalls.
      delayMs: Math.max(delayMs, this.#stalls.typical),
      peakDelayMs: Math.max(peakMs, this.#stalls.peak),
      distanceMs: sorted((l) => l.usualMs)[last] ?? 0,
    };
    this.#quorum = { links, last };
    for (const link of links) link.confirmingMs = expectedMs(link) + this.own.delayMs / 2;
    this.needsSamples = sorted((l) => l.longest.peak - l.usualMs).some(
      (ms) => Math.max(ms, this.#stalls.peak) >= SLOW_MEMBER_MS,
    );
  }

  #count(id: bigint, { entries }: RaftMessage): LinkTiming {
    let link = this.#links.get(id);
    if (link === undefined) this.#links.set(id, (link = new LinkTiming()));
    for (const { data } of entries) link.bytes += data.length;
    return link;
  }
}
