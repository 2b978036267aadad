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
const ALLOWANCE_PER_USE = 8;
const ALLOWANCE_MAX = 100_000;
/** Resets that ended calls may have paid for in advance. */
const RESET_ALLOWANCE_MAX = 10_000;

/** The counters of one connection. Buckets are made when first needed. */
export class FloodCounters {
  readonly #limits: GrpcLimits;
  readonly #startMs: number;
  readonly #buckets = new Map<Flood, TokenBucket>();
  readonly #resets: TokenBucket;
  #allowance = 0;
  #resetAllowance = 0;

  constructor(limits: GrpcLimits, nowMs: number) {
    this.#limits = limits;
    this.#startMs = nowMs;
    this.#resets = new TokenBucket(limits.resetBurst, limits.resetsPerSecond, nowMs);
  }

  /** A call began, a message came or is to leave, or a DATA frame worth its head left. */
  used(): void {
    if (this.#allowance < ALLOWANCE_MAX) this.#allowance += ALLOWANCE_PER_USE;
  }

  /** A call was answered to its end. */
  onCallCompleted(): void {
    if (this.#resetAllowance < RESET_ALLOWANCE_MAX) this.#resetAllowance++;
  }

  /** False once there are too many of this kind; `nowMs` is asked for only if nothing has paid. */
  allows(kind: Flood, nowMs: () => number): boolean {
    // Settings can touch every open call: nothing pays for those.
    const isSettings = kind === 'too_many_settings';
    if (this.#allowance > 0 && !isSettings) {
      this.#allowance--;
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
    if (this.#resetAllowance > 0) {
      this.#resetAllowance--;
      return true;
    }
    return this.#resets.take(nowMs());
  }
}
