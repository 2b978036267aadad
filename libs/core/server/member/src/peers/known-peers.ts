/**
 * The peers that this member may connect to, from two sources: its applied log, and reports from
 * flags or other members. The log of a new or lagging member may not yet contain the current
 * leader. A member that relied only on its log would reject that leader and never catch up (thesis
 * 4.1: a server accepts entries from a leader that is not in its configuration).
 *
 * Invariants: the log takes precedence over reports. An ID that the log has removed never becomes
 * known again. This member is not its own peer.
 */
import type { KnownPeer } from '@conclave/recovery';

/** Bounds the reported members. Far more than a cluster has. At the limit, the oldest is dropped. */
const REPORTED_MAX = 100;

export class KnownPeers {
  readonly #self: bigint;
  readonly #isRemoved: (id: bigint) => boolean;
  #fromLog = new Map<bigint, KnownPeer>();
  #reported = new Map<bigint, KnownPeer>();

  constructor(self: bigint, isRemoved: (id: bigint) => boolean) {
    this.#self = self;
    this.#isRemoved = isRemoved;
  }

  /** Returns a new array. */
  get all(): readonly KnownPeer[] {
    return [...this.#fromLog.values(), ...this.#reported.values()];
  }

  get(id: bigint): KnownPeer | undefined {
    return this.#fromLog.get(id) ?? this.#reported.get(id);
  }

  /** Sets the members from the log. The list is empty until the log has added any. */
  setFromLog(members: readonly KnownPeer[]): void {
    this.#fromLog = new Map();
    for (const member of members) {
      if (member.id !== this.#self) this.#fromLog.set(member.id, member);
    }
    for (const id of this.#reported.keys()) {
      if (this.#fromLog.has(id) || this.#isRemoved(id)) this.#reported.delete(id);
    }
  }

  /** Adds reported members, and returns whether any of them is new. */
  addReported(members: readonly KnownPeer[]): boolean {
    let added = false;
    for (const member of members.slice(0, REPORTED_MAX)) {
      const { id } = member;
      if (id === 0n || id === this.#self || this.get(id) || this.#isRemoved(id)) continue;
      const [oldest = id] = this.#reported.keys();
      if (this.#reported.size >= REPORTED_MAX) this.#reported.delete(oldest);
      this.#reported.set(id, member);
      added = true;
    }
    return added;
  }
}
