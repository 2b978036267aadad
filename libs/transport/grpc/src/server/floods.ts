/**
 * What a client may send beside its calls: window updates, priorities, empty frames, settings, resets.
 *
 * They are judged by what they cost, not by their number alone. One such frame costs a small part of a
 * call or of a piece of an answer, so each of those pays for a few (`PAID_BY_USE`); only what nothing has
 * paid for is counted against a rate. A proxy that brings the calls of thousands of clients on one
 * connection brings their housekeeping too, and pays for it just as a single client does.
 *
 * Pings are counted by `PingPolicy`, which is stricter.
 */
import { TokenBucket } from '@conclave/sockets';
import type { GrpcLimits } from '../limits.js';

/** Each with the reason a client is given when it is sent away. */
export const FLOODS = [
  'too_many_settings',
  'too_many_window_updates',
  'too_many_priorities',
  'too_many_empty_frames',
  'too_many_unknown_frames',
] as const;
export type Flood = (typeof FLOODS)[number];

const WINDOW_S = 10;
/**
 * Clients built on gRPC's C core send two window updates for a call before its answer, HAProxy up to
 * four for a DATA frame. Eight cost less than the frame that pays for them.
 */
const PAID_BY_USE = 8;
const PAID_MAX = 100_000;
/** Resets that ended calls may have paid for in advance. */
const PAID_RESETS_MAX = 10_000;

/** The counters of one connection. Buckets are made when first needed. */
export class FloodCounters {
  readonly #limits: GrpcLimits;
  readonly #startMs: number;
  readonly #buckets = new Map<Flood, TokenBucket>();
  readonly #resets: TokenBucket;
  #paid = 0;
  #paidResets = 0;

  constructor(limits: GrpcLimits, nowMs: number) {
    this.#limits = limits;
    this.#startMs = nowMs;
    this.#resets = new TokenBucket(limits.resetBurst, limits.resetsPerSecond, nowMs);
  }

  /** A call began, a message came or is to leave, or a DATA frame worth its head left. */
  used(): void {
    if (this.#paid < PAID_MAX) this.#paid += PAID_BY_USE;
  }

  /** A call was answered to its end. */
  answered(): void {
    if (this.#paidResets < PAID_RESETS_MAX) this.#paidResets++;
  }

  /** False once there are too many of this kind; `nowMs` is asked for only if nothing has paid. */
  allows(kind: Flood, nowMs: () => number): boolean {
    // Settings can touch every open call: nothing pays for those.
    const isSettings = kind === 'too_many_settings';
    if (this.#paid > 0 && !isSettings) {
      this.#paid--;
      return true;
    }
    let bucket = this.#buckets.get(kind);
    if (bucket === undefined) {
      const per10s = isSettings ? this.#limits.settingsPer10s : this.#limits.floodPer10s;
      bucket = new TokenBucket(per10s, per10s / WINDOW_S, this.#startMs);
      this.#buckets.set(kind, bucket);
    }
    return bucket.take(nowMs());
  }

  /** A call was opened for nothing: either side reset it before it had an answer, or it was over. */
  allowsReset(nowMs: () => number): boolean {
    if (this.#paidResets > 0) {
      this.#paidResets--;
      return true;
    }
    return this.#resets.take(nowMs());
  }
}
