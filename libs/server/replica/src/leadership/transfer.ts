import { hexId, type Probe } from '@conclave/base';
import type { PeerProgress, RawNode } from '@conclave/raft';
import type { Leadership } from './leadership.js';
import type { ReplicaOptions } from '../options.js';
import type { SlotTable } from '../raft/slot-table.js';
import { SlowDiskDetector } from './slow-disk.js';
import type { Cancel, ReplicaDone } from '../types.js';

/** A leader transfers leadership if its disk is slow for this many consecutive seconds. */
const SLOW_DISK_SECONDS = 10;

export interface LeadershipTransferPorts {
  readonly raft: RawNode;
  readonly slots: SlotTable;
  readonly leadership: Leadership;

  readonly probe: Probe;
  after(delayMs: number, task: () => void): Cancel;
  wake(): void;
}

/** Transfers leadership on request, before a shutdown, or because the leader's disk is slow. */
export class LeadershipTransfer {
  readonly slowDisk: SlowDiskDetector;
  readonly #options: ReplicaOptions;
  readonly #ports: LeadershipTransferPorts;

  constructor(options: ReplicaOptions, ports: LeadershipTransferPorts) {
    this.#options = options;
    this.#ports = ports;
    this.slowDisk = new SlowDiskDetector({ limitMs: options.tickMs, windows: SLOW_DISK_SECONDS });
  }

  /**
   * Transfers leadership to `to` (thesis 3.10), and waits up to `timeoutMs` for it to lead. A
   * follower can only request a transfer to itself.
   */
  transferTo(to: bigint, timeoutMs: number, done: ReplicaDone): void {
    const { raft, slots, leadership } = this.#ports;
    if (leadership.isLeader && to === this.#options.memberId) return done(null);
    const result = raft.transferLeader(slots.slotOf(to));
    if (result === 'not-leader') return done('not-leader');
    if (result === 'unknown' || result === 'learner') return done('bad-transferee');
    let cancelTimer: Cancel = () => undefined;
    const stopListening = leadership.onChange(() => {
      if (leadership.leaderId !== to) return;
      cancelTimer();
      stopListening();
      done(null);
    });
    cancelTimer = this.#ports.after(timeoutMs, () => {
      stopListening();
      done('transfer-timeout');
    });
    this.#ports.wake();
  }

  /** Every write waits for the leader's disk, so a leader with a slow one transfers leadership. */
  pollSlowDisk(nowMs: number): void {
    if (!this.slowDisk.poll(nowMs)) return;
    const { tickMs, electionTicks } = this.#options;
    const to = this.bestTransferee();
    if (to === 0n) return;
    const fields = { to: hexId(to), 'slower-than': `${tickMs}ms` };
    this.#ports.probe.log('warn', 'transferring leadership because the disk is slow', fields);
    this.transferTo(to, electionTicks * tickMs, () => undefined);
  }

  /**
   * Returns the most up-to-date active voter, or 0n if there is none or this member is not the
   * leader.
   */
  bestTransferee(): bigint {
    const { raft, slots, leadership } = this.#ports;
    if (!leadership.isLeader) return 0n;
    let best: PeerProgress | null = null;
    for (const progress of raft.status().progress) {
      if (progress.learner || !progress.recentActive) continue;
      if (slots.idOf(progress.slot) === this.#options.memberId) continue;
      if (best === null || progress.match > best.match) best = progress;
    }
    return best === null ? 0n : slots.idOf(best.slot);
  }
}
