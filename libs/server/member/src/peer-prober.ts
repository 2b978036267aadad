/** Members that cannot be reached, told in the log for as long as that lasts, with etcd's words. */
import { type Probe, hexId } from '@conclave/base';
import type { MemberRecord } from '@conclave/statemachine';

export interface PeerProberPorts {
  readonly probe: Probe;
  readonly memberId: bigint;
  readonly members: () => readonly MemberRecord[];
  readonly isConnected: (id: bigint) => boolean;
}

const CHECK_MS = 1_000;
/** One that is only restarted is back by then. */
const FIRST_MS = 5_000;
/** And from then on so often: alert rules count lines of the last minutes. */
const AGAIN_MS = 30_000;

export class PeerProber {
  readonly #ports: PeerProberPorts;
  /** When each member that is away is told of next. */
  readonly #dueMs = new Map<bigint, number>();
  #checkMs = 0;

  constructor(ports: PeerProberPorts) {
    this.#ports = ports;
  }

  /** At every beat; looks once a second. */
  beat(nowMs: number): void {
    if (nowMs < this.#checkMs) return;
    this.#checkMs = nowMs + CHECK_MS;
    const { probe, memberId, members, isConnected } = this.#ports;
    const away = members().filter(({ id }) => id !== memberId && !isConnected(id));
    for (const id of this.#dueMs.keys()) {
      if (!away.some((member) => member.id === id)) this.#dueMs.delete(id);
    }
    for (const { id, peerURLs } of away) {
      const dueMs = this.#dueMs.get(id);
      if (dueMs !== undefined && nowMs < dueMs) continue;
      this.#dueMs.set(id, nowMs + (dueMs === undefined ? FIRST_MS : AGAIN_MS));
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
