import { type Probe, hexId } from '@conclave/base';
import type { PeerProgress, RawNode } from '@conclave/raft';
import type { Leadership } from './leadership.js';
import type { ReplicaOptions } from './options.js';
import type { SlotTable } from './slot-table.js';
import type { Cancel, ReplicaErrorCode } from './types.js';

export interface TransferPorts {
  readonly raft: RawNode;
  readonly slots: SlotTable;
  readonly leadership: Leadership;
  readonly memberId: bigint;
  after(delayMs: number, task: () => void): Cancel;
  wake(): void;
}

/**
 * Transfers leadership to `to` (thesis 3.10), and waits up to `timeoutMs` for it to lead. A
 * follower can only request a transfer to itself.
 */
export function transferLeader(
  ports: TransferPorts,
  to: bigint,
  timeoutMs: number,
  done: (error: ReplicaErrorCode | null) => void,
): void {
  const { raft, slots, leadership } = ports;
  if (leadership.isLeader && to === ports.memberId) return done(null);
  const answer = raft.transferLeader(slots.slotOf(to));
  if (answer === 'not-leader') return done('not-leader');
  if (answer === 'unknown' || answer === 'learner') return done('bad-transferee');
  let cancelTimer: Cancel = () => undefined;
  const stopListening = leadership.onChange(() => {
    if (leadership.leaderId !== to) return;
    cancelTimer();
    stopListening();
    done(null);
  });
  cancelTimer = ports.after(timeoutMs, () => {
    stopListening();
    done('transfer-timeout');
  });
  ports.wake();
}

/** Every write waits for the leader's disk, so a leader with a slow one transfers leadership. */
export function leaveSlowDisk(ports: TransferPorts, probe: Probe, options: ReplicaOptions): void {
  const to = bestTransferee(ports);
  if (to === 0n) return;
  const fields = { to: hexId(to), 'slower-than': `${options.tickMs}ms` };
  probe.log('warn', 'transferring leadership because the disk is slow', fields);
  transferLeader(ports, to, options.electionTicks * options.tickMs, () => undefined);
}

/**
 * Returns the most up-to-date active voter, or 0n if there is none or this member is not the
 * leader.
 */
export function bestTransferee({ raft, slots, leadership, memberId }: TransferPorts): bigint {
  if (!leadership.isLeader) return 0n;
  let best: PeerProgress | null = null;
  for (const progress of raft.status().progress) {
    if (progress.learner || !progress.recentActive) continue;
    if (slots.idOf(progress.slot) === memberId) continue;
    if (best === null || progress.match > best.match) best = progress;
  }
  return best === null ? 0n : slots.idOf(best.slot);
}
