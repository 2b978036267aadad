/**
 * Checks automatic joining from outside the protocol: there is only one cluster (I30), no member
 * with intact data is displaced (I31), an ID never starts again without its data (I32), and a new
 * leader has every committed entry (I12).
 */
import type { Index, Term } from '@conclave/base';
import type { MemberIdentity } from '@conclave/recovery';
import { failSafety } from '../../failure.js';

export class JoinChecker {
  #clusterId: bigint | null = null;
  /** The incarnation of every ID for which a data directory was created. */
  readonly #incarnations = new Map<bigint, bigint>();
  /** The IDs that have run, and so may have voted. */
  readonly #ran = new Set<bigint>();
  /** The IDs whose data a fault has wiped, corrupted or reverted. */
  readonly #damaged = new Set<bigint>();
  #leaderTerm = 0;

  /** Whether any member has begun to create its data. */
  get hasCluster(): boolean {
    return this.#clusterId !== null;
  }

  isDamaged(id: bigint): boolean {
    return this.#damaged.has(id);
  }

  damaged(id: bigint): void {
    this.#damaged.add(id);
  }

  /** `machine` begins to create its data. After a crash, it may repeat that with the same identity. */
  creating(machine: string, identity: MemberIdentity, isBootstrap: boolean): void {
    const { clusterId, memberId, incarnation } = identity;
    this.#clusterId ??= clusterId;
    const isOtherDirectory = (this.#incarnations.get(memberId) ?? incarnation) !== incarnation;
    if (clusterId !== this.#clusterId || (isBootstrap && isOtherDirectory)) {
      failSafety('I30', `${machine} bootstraps a second cluster as member ${memberId}`);
    }
    if (isOtherDirectory || this.#ran.has(memberId)) {
      failSafety('I32', `${machine} starts as member ${memberId} without that member's data`);
    }
    this.#incarnations.set(memberId, incarnation);
  }

  running(id: bigint): void {
    this.#ran.add(id);
  }

  /** No operator removes members in these scenarios, so every removal is automatic. */
  removed(id: bigint): void {
    if (!this.#ran.has(id) || this.#damaged.has(id)) return;
    failSafety('I31', `member ${id} was removed although its data is intact`);
  }

  /** `machine` has declared the data of `id` unusable. */
  abandoning(machine: string, id: bigint, cause: string): void {
    if (this.#damaged.has(id)) return;
    failSafety('I31', `${machine} abandons the intact data of member ${id} as ${cause}`);
  }

  /** `has` reports whether the log of the new leader includes the last committed entry. */
  elected(machine: string, term: Term, committed: Index, has: boolean): void {
    // A leader of an earlier term may lack entries that were committed after that term.
    if (term <= this.#leaderTerm) return;
    this.#leaderTerm = term;
    if (!has)
      failSafety('I12', `${machine} leads term ${term} without committed entry ${committed}`);
  }
}
