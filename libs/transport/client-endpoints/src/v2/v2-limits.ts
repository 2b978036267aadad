import type { BodyLimits } from './request-body.js';

export interface V2Limits extends BodyLimits {
  /** How long a write may take. */
  readonly requestTimeoutMs: number;
  /** How long a read may take: a large tree is written in slices, and takes its time. */
  readonly readTimeoutMs: number;
  /** Waits (`wait=true`) open at a time. */
  readonly waitsMax: number;
  readonly waitsPerConnectionMax: number;
  /** A client that takes nothing for this long is cut off. */
  readonly stalledMs: number;
  /** Of one wait: above it the store holds events back, and ends the wait if that takes too long. */
  readonly waitCreditBytes: number;
  /** How long a wait may go without a member that answers it. */
  readonly waitPatienceMs: number;
}

const MIB = 1024 * 1024;

export function v2Limits(requestTimeoutMs: number): V2Limits {
  return Object.freeze({
    bodyBytesMax: 10 * MIB,
    heldBytesMax: 128 * MIB,
    bodyMs: 60_000,
    requestTimeoutMs,
    readTimeoutMs: 3 * requestTimeoutMs,
    waitsMax: 65_536,
    waitsPerConnectionMax: 1_024,
    stalledMs: 30_000,
    waitCreditBytes: 256 * 1024,
    waitPatienceMs: 30_000,
  });
}
