/**
 * Tracks a member that has this process's name at other peer URLs (ADR 20). If both run at the same
 * time, the name was probably copied, and a later absence of that member is probably a restart.
 */
import { type KnownPeer, type MemberStatus, sharesUrl } from '@conclave/recovery';

/** Longer than peers remain connected to a host that has lost power. */
const CONNECTED_MS_MIN = 15_000;

export class Namesake {
  /** Whether the last round proved that the other member runs. */
  isRunning = false;
  /** For how long every round has shown a leader, and the same members of this name, all disconnected. */
  absentMs = 0;
  readonly #self: Omit<KnownPeer, 'id'>;
  #state = '';
  #sinceMs = 0;

  constructor(self: Omit<KnownPeer, 'id'>) {
    this.#self = self;
  }

  update(statuses: readonly MemberStatus[], nowMs: number): void {
    const { name, peerURLs } = this.#self;
    const others = statuses
      .flatMap(({ members }) => members)
      .filter((member) => member.name === name && !sharesUrl(member.peerURLs, peerURLs));
    const responds = others.some(({ id }) => statuses.some(({ memberId }) => memberId === id));
    const isConnected = responds || others.some((member) => member.isConnected);
    const isAbsent = !isConnected && statuses.some(({ isLeader }) => isLeader);
    const state = [isConnected, isAbsent, ...new Set(others.map(({ id }) => id))].join();
    if (state !== this.#state) this.#sinceMs = nowMs;
    this.#state = state;
    this.isRunning = responds || (isConnected && nowMs - this.#sinceMs >= CONNECTED_MS_MIN);
    this.absentMs = isAbsent ? nowMs - this.#sinceMs : 0;
  }
}
