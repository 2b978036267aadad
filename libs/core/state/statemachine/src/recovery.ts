/**
 * Makes the numbers that clients hold unique across a recovery that may have lost writes (ADR 26).
 *
 * A restore or `--force-new-cluster` only *starts* a recovery, without reading a clock, so all members
 * start with the same state. Every member publishes its attributes through the log before it serves
 * clients, and includes a bound from its clock. The first such entry completes the recovery, so the
 * members agree on the gap. Writes that precede it are rejected.
 */
import type { AuthStore } from '@conclave/auth';
import {
  type EngineOp,
  type EngineRow,
  NUMBER_MAX,
  type Probe,
  type Revision,
  type Term,
} from '@conclave/base';
import type { KvStore } from '@conclave/mvcc';
import type { RecoveryStart } from '@conclave/wire';
import type { Command } from './apply/command.js';
import { MetaKey, decodeNumbers, encodeNumbers } from './persistence/rows.js';
import type { V2State } from './v2-state.js';

/** The values of `--revision-gap`, as flags and stored requests have them. `finalize` means `on`. */
export const GAP_MODES = ['on', 'off', 'finalize'] as const;
export type GapMode = (typeof GAP_MODES)[number];

export const REUSED_REVISIONS_WARNING =
  'new writes may get the revisions of lost writes, so client caches and fencing tokens may be wrong';

/** These two can never change. The bound has at most 14 digits until the year 2040. */
const BOUND_START_MS = Date.UTC(2025, 0, 1);
const REVISIONS_PER_MS = 200;
/** Used if the clock is behind. It is the bump that etcd's documentation recommends. */
const FALLBACK_GAP = 1_000_000_000;

/** Returns a revision that no cluster has reached by this time, at 200,000 writes per second. */
export function revisionBound(wallMs: number): Revision {
  const bound = Math.floor(wallMs - BOUND_START_MS) * REVISIONS_PER_MS;
  return Math.max(0, Math.min(bound, Math.floor(NUMBER_MAX / 2)));
}

/** The inverse of `revisionBound`. */
export function timeOfBound(bound: Revision): number {
  return BOUND_START_MS + Math.floor(bound / REVISIONS_PER_MS);
}

/** The bound of a day before any release had gaps. */
const GAP_END_MIN = 1e12;
/** The bound grows by this in half a second, so the ends of two gaps are further apart. */
const GAP_DISTANCE_MIN = 100_000;
const CLOCK_ERROR_MS_MAX = 86_400_000;

/**
 * Reports whether a client's revision or v2 index comes after a gap that this timeline never had. Other
 * future revisions are valid. Confirm `current` with a linearizable read before you act on the result.
 */
export function followsUnknownGap(claimed: number, current: number, wallMs: number): boolean {
  if (claimed < GAP_END_MIN || claimed - current < GAP_DISTANCE_MIN) return false;
  return claimed <= revisionBound(wallMs + CLOCK_ERROR_MS_MAX);
}

/** Two terms per second. Some clients store the term in 31 bits, which lasts until 2058. */
const REVISIONS_PER_TERM = 100_000;
const SKIPPED_TERM_MAX = 2_100_000_000;

export type RecoveryRequest = Pick<RecoveryStart, 'skipsRevisions' | 'highestRevision'>;

/** The commands that issue a revision, a v2 index or an auth revision. */
const BLOCKED: ReadonlySet<Command['type']> = new Set([
  'write',
  'lease-revoke',
  'lease-expire',
  'v2',
  'auth',
]);

interface RecoveryParts {
  readonly store: KvStore;
  readonly auth: AuthStore;
  readonly v2: V2State;
}

export class Recovery {
  readonly #parts: RecoveryParts;
  #pending: RecoveryRequest | null = null;
  #stamp = 0;
  #dirty = false;
  /** Whether the row with the next two exists. It is first written with feature number 13. */
  #hasEffects = false;
  #termOffset = 0;
  #missingStandbys = 0;

  constructor(parts: RecoveryParts) {
    this.#parts = parts;
  }

  /** Higher for each later recovery, also on another branch. 0 if this cluster was never recovered. */
  get stamp(): number {
    return this.#stamp;
  }

  /** Clients receive Raft's term plus this. Raft must not use it, or a forced copy could depose a leader. */
  get termOffset(): number {
    return this.#termOffset;
  }

  /** The number of standbys that a forced start has removed, less those that have joined since. */
  get missingStandbys(): number {
    return this.#missingStandbys;
  }

  /** Raises the reported term above those of all earlier timelines. It has one effect per stamp. */
  skipTerms(raftTerm: Term): void {
    const term = Math.min(Math.floor(this.#stamp / REVISIONS_PER_TERM), SKIPPED_TERM_MAX);
    if (term <= raftTerm + this.#termOffset) return;
    this.#termOffset = term - raftTerm;
    this.#dirty = this.#hasEffects = true;
  }

  addMissingStandbys(change: number): void {
    const count = Math.max(0, this.#missingStandbys + change);
    if (count === this.#missingStandbys) return;
    this.#missingStandbys = count;
    this.#dirty = this.#hasEffects = true;
  }

  blocks({ type }: Command): boolean {
    return this.#pending !== null && BLOCKED.has(type);
  }

  start(request: RecoveryRequest): void {
    this.#pending = request;
    this.#dirty = true;
  }

  /** The target of an import skips nothing, because its revisions are those of the source. */
  complete(bound: Revision, isImporting: boolean, probe: Probe): void {
    const request = this.#pending;
    if (request === null) return;
    const end = request.skipsRevisions && !isImporting ? this.#skip(request, bound, probe) : 0;
    this.#stamp = Math.max(this.#stamp + 1, bound, end);
    this.#pending = null;
    this.#dirty = true;
  }

  /** Returns the end of the gap. */
  #skip({ highestRevision }: RecoveryRequest, bound: Revision, probe: Probe): Revision {
    const { store, auth, v2 } = this.#parts;
    const highest = Math.max(highestRevision, store.gaps.writeAfter(store.revision));
    if (bound <= highest) {
      probe.log(
        'warn',
        'the clock is behind the known revisions; using a revision gap of fixed size',
        {
          'highest-revision': highest,
          size: FALLBACK_GAP,
        },
      );
    }
    const end = bound > highest ? bound : highest + FALLBACK_GAP;
    store.addGap(end);
    auth.skipPast(end);
    v2.skipTo(end);
    probe.log('info', 'skipping the revisions that lost writes may have used', {
      revision: store.revision,
      'next-revision': end + 1,
    });
    return end;
  }

  restore({ value }: EngineRow): string | null {
    const [stamp, state, highestRevision = 0] = decodeNumbers(value, 3) ?? [];
    if (stamp === undefined) return 'state: invalid recovery row';
    this.#stamp = stamp;
    this.#pending = state === 0 ? null : { skipsRevisions: state === 2, highestRevision };
    return null;
  }

  restoreEffects({ value }: EngineRow): string | null {
    const [termOffset, missingStandbys = 0] = decodeNumbers(value, 2) ?? [];
    if (termOffset === undefined) return 'state: invalid recovery row';
    this.#hasEffects = true;
    this.#termOffset = termOffset;
    this.#missingStandbys = missingStandbys;
    return null;
  }

  reset(): void {
    this.#hasEffects = false;
    this.#termOffset = this.#missingStandbys = 0;
    this.#pending = null;
    this.#stamp = 0;
    this.#dirty = false;
  }

  takeOps(ops: EngineOp[]): void {
    if (this.#dirty) for (const row of this.rows()) ops.push({ type: 'put', ...row });
    this.#dirty = false;
  }

  rows(): EngineRow[] {
    if (this.#stamp === 0 && this.#pending === null) return [];
    const rows = [recoveryRow(this.#stamp, this.#pending)];
    const value = encodeNumbers(this.#termOffset, this.#missingStandbys);
    return this.#hasEffects ? [...rows, { key: MetaKey.RECOVERY_EFFECTS, value }] : rows;
  }
}

export function recoveryRow(stamp: number, pending: RecoveryRequest | null): EngineRow {
  const state = pending === null ? 0 : 1 + Number(pending.skipsRevisions);
  return {
    key: MetaKey.RECOVERY,
    value: encodeNumbers(stamp, state, pending?.highestRevision ?? 0),
  };
}
