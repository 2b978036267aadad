import { type Probe, hexId } from '@conclave/base';
import type { MemberRecord } from '@conclave/statemachine';

export interface PeerProberPorts {
  readonly probe: Probe;
  readonly memberId: bigint;
  readonly members: () => readonly MemberRecord[];
  readonly isConnected: (id: bigint) => boolean;
}

const CHECK_MS = 1_000;
/** The delay before the first warning, which is long enough for a restart. */
const FIRST_MS = 5_000;
/** The warning is repeated because alert rules count the lines of the last few minutes. */
const REPEAT_MS = 30_000;

/** Logs etcd's warning for as long as a member is unreachable. */
export class PeerProber {
  readonly #ports: PeerProberPorts;
  /** When the next warning is due, for each unreachable member. */
  readonly #dueMs = new Map<bigint, number>();
  #checkMs = 0;

  constructor(ports: PeerProberPorts) {
    this.#ports = ports;
  }

  /** Call this on every poll. It checks once per second. */
  poll(nowMs: number): void {
    if (nowMs < this.#checkMs) return;
    this.#checkMs = nowMs + CHECK_MS;
    const { probe, memberId, members, isConnected } = this.#ports;
    const unreachable = members().filter(({ id }) => id !== memberId && !isConnected(id));
    for (const id of this.#dueMs.keys()) {
      if (!unreachable.some((member) => member.id === id)) this.#dueMs.delete(id);
    }
    for (const { id, peerURLs } of unreachable) {
      const dueMs = this.#dueMs.get(id);
      if (dueMs !== undefined && nowMs < dueMs) continue;
      this.#dueMs.set(id, nowMs + (dueMs === undefined ? FIRST_MS : REPEAT_MS));
      if (dueMs === undefined) continue;
      probe.log('warn', 'prober detected unhealthy status', {
        'round-tripper-name': 'ROUND_TRIPPER_RAFT_MESSAGE',
        'remote-peer-id': hexId(id),
        rtt: '0s',
        error: `no connection to ${peerURLs.join(', ')}`,
      });
    }
  }
}
