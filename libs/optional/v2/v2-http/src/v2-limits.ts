/** The limits of the v2 API. */
import type { BodyLimits } from '@conclave/http-api';

export interface V2Limits extends BodyLimits {
  /** The timeout for writes. */
  readonly requestTimeoutMs: number;
  /** The timeout for reads, which is longer because a large tree is serialized incrementally. */
  readonly readTimeoutMs: number;
  /** Concurrent `wait=true` requests. */
  readonly waitsMax: number;
  readonly waitsPerConnectionMax: number;
  /** A client that reads nothing for this long is disconnected. */
  readonly stalledMs: number;
  /**
   * Queued bytes per wait above which the store holds events back, and eventually ends the wait.
   */
  readonly waitCreditBytes: number;
  /** How long a wait is retried while no member is available. */
  readonly waitRetryMs: number;
}

const MIB = 1024 * 1024;

export function v2Limits(requestTimeoutMs: number): V2Limits {
  return Object.freeze({
    bodyBytesMax: 10 * MIB,
    bodyMs: 60_000,
    requestTimeoutMs,
    readTimeoutMs: 3 * requestTimeoutMs,
    waitsMax: 65_536,
    waitsPerConnectionMax: 1_024,
    stalledMs: 30_000,
    waitCreditBytes: 256 * 1024,
    waitRetryMs: 30_000,
  });
}
