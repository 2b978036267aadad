import type { ByteString } from '@conclave/base';

/** The lessor's interface. See lessor.ts for the design. */
export interface LeaseView {
  readonly id: bigint;
  /** The granted TTL in seconds. */
  readonly ttl: number;
  /** Seconds remaining at the last checkpoint, or 0 if there was none since the last renewal. */
  readonly checkpointed: number;
  /** The log index of the grant or the last checkpoint reset. 0 if checkpoints were not in use. */
  readonly freshIndex: number;
  /** Seconds remaining, rounded down and possibly negative. A follower reports the full `ttl`. */
  readonly remaining: number;
  readonly keys: readonly ByteString[];
}

export type GrantResult =
  | { readonly ok: true; readonly ttl: number }
  /** 'lease-not-found' is for ID 0, which the API replaces before it proposes a grant. */
  | {
      readonly ok: false;
      readonly code: 'lease-exists' | 'lease-ttl-too-large' | 'lease-not-found';
    };

/** The remaining TTL of a lease, as measured by the primary. */
export interface Checkpoint {
  readonly id: bigint;
  /** Seconds, rounded up and at most the TTL. 0 resets the checkpoint. */
  readonly remaining: number;
}

/**
 * The TTL if the renewal succeeded, or the reason for its failure. 'expired' means that the lease
 * is past its deadline but not yet revoked. 'checkpointed' means that an applied or proposed
 * checkpoint must first be reset through the log, or the next primary could expire the lease early.
 */
export type Renewal = number | 'not-primary' | 'not-found' | 'expired' | 'checkpointed';

export interface Leases {
  readonly size: number;
  exists(id: bigint): boolean;
  ids(): readonly bigint[];
  /** Iterates over IDs in local insertion order. It is safe across grants and revokes. */
  walk(): IterableIterator<bigint>;
  view(id: bigint, nowMs: number): LeaseView | null;
  /** Returns a live, unordered view of the lease's keys. Do not retain it. */
  attached(id: bigint): Iterable<ByteString>;

  // ---- at apply time, on every member
  /** `index` is the entry's log index, or 0 while checkpoints are not in use. */
  grant(id: bigint, ttl: number, nowMs: number, index?: number): GrantResult;
  /** Removes a lease. Returns its sorted keys for the caller to delete, or null if not found. */
  revoke(id: bigint): readonly ByteString[] | null;
  /** Moves a key between leases. 0n means no lease. */
  move(key: ByteString, from: bigint, to: bigint): void;
  /**
   * Applies the checkpoint in entry `index`, which the primary measured after applying
   * `measuredIndex`. A `remaining` of 0 resets the checkpoint. Returns false if the lease does not
   * exist or the measurement predates its `freshIndex`.
   */
  checkpoint(id: bigint, remaining: number, measuredIndex: number, index: number): boolean;

  // ---- only on the primary (the Raft leader)
  readonly primary: boolean;
  /**
   * Makes this member primary and resets every deadline to the lease's checkpointed time or full
   * TTL, plus `extendMs`. `checkpointMs` is the checkpoint interval, and 0 disables checkpoints.
   */
  promote(nowMs: number, extendMs: number, checkpointMs?: number): void;
  /** On the primary, resets every deadline as `promote` does, without an extension. */
  restart(nowMs: number): void;
  demote(): void;
  /** A lease with a deadline after `untilMs` can still be renewed and is not reported as expired. */
  enforceDeadlines(untilMs: number): void;
  renew(id: bigint, nowMs: number): Renewal;
  /**
   * Returns expired leases until their cost reaches `costMax`. A lease costs 1, or more if it has many
   * keys. Each is reported again only after `retryMs`. The work per call is bounded, so a short result
   * does not mean that no other lease has expired.
   */
  expired(nowMs: number, costMax: number, retryMs: number): readonly bigint[];
  /** Reports whether another call of `expired` has work to do. */
  hasExpiryBacklog(nowMs: number): boolean;
  /** Returns up to `max` checkpoints that are due, and schedules the next for each lease. */
  dueCheckpoints(nowMs: number, max: number): readonly Checkpoint[];
  /** Reports whether the lease has an applied or proposed checkpoint. */
  needsReset(id: bigint): boolean;
}
