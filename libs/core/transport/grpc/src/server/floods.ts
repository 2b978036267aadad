/**
 * Rate limits for frames that carry no request: window updates, priorities, empty frames, settings
 * and resets.
 *
 * Such a frame is much cheaper than a call or a DATA frame, so useful traffic earns an allowance
 * for them (`ALLOWANCE_PER_USE`). Only the excess counts against a rate. A proxy that multiplexes
 * thousands of clients therefore stays within the limits. `PingPolicy` limits pings.
 */
import { TokenBucket } from '@conclave/sockets';
import type { GrpcLimits } from '../limits.js';

/** Each name is also the debug data of the resulting GOAWAY. */
export type Flood =
  | 'too_many_settings'
  | 'too_many_window_updates'
  | 'too_many_priorities'
  | 'too_many_empty_frames'
  | 'too_many_unknown_frames';

const WINDOW_S = 10;
/**
 * Clients based on gRPC's C core send two window updates per call, and HAProxy up to four per DATA
 * frame. Eight still cost less than the frame that earns them.
 */
const ALLOWANCE_PER_USE = 8;
const ALLOWANCE_MAX = 100_000;
/** The largest allowance of resets that completed calls can earn. */
const RESET_ALLOWANCE_MAX = 10_000;

/** The counters of one connection. Buckets are created on demand. */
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

  /** Records useful traffic: a new call, a message, or a DATA frame that is not tiny. */
  used(): void {
    if (this.#allowance < ALLOWANCE_MAX) this.#allowance += ALLOWANCE_PER_USE;
  }

  /** Records a completed call, which earns one reset. */
  onCallCompleted(): void {
    if (this.#resetAllowance < RESET_ALLOWANCE_MAX) this.#resetAllowance++;
  }

  /** Returns false if the limit is exceeded. Reads the clock only if there is no allowance. */
  allows(kind: Flood, nowMs: () => number): boolean {
    // SETTINGS can affect every open stream, so the allowance does not cover it.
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

  /** Counts the reset of a new or closed stream. Returns false if the limit is exceeded. */
  allowsReset(nowMs: () => number): boolean {
    if (this.#resetAllowance > 0) {
      this.#resetAllowance--;
      return true;
    }
    return this.#resets.take(nowMs());
  }
}

/** The minimum ping interval while no call is open. */
const IDLE_PING_MS = 2 * 3600 * 1000;
const STRIKES_MAX = 2;

/**
 * gRPC's keepalive enforcement. A ping within `minTimeMs` of the previous one is a strike, and the
 * third strike closes the connection. Sending a frame resets the strikes, because clients respond
 * to data with pings that estimate bandwidth.
 */
export class PingPolicy {
  readonly #minTimeMs: number;
  #strikes = 0;
  #lastMs = Number.NEGATIVE_INFINITY;
  #sent = false;

  constructor(minTimeMs: number) {
    this.#minTimeMs = minTimeMs;
  }

  /** Records that the server sent HEADERS or DATA. */
  onFrameSent(): void {
    this.#sent = true;
  }

  /** Records a ping. Returns false if the connection must be closed. */
  allows(nowMs: number, openCalls: number): boolean {
    const sinceMs = nowMs - this.#lastMs;
    this.#lastMs = nowMs;
    if (this.#sent) {
      this.#sent = false;
      this.#strikes = 0;
      return true;
    }
    if (sinceMs < (openCalls === 0 ? IDLE_PING_MS : this.#minTimeMs)) this.#strikes++;
    return this.#strikes <= STRIKES_MAX;
  }
}
