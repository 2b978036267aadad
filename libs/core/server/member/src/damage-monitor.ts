/**
 * Verifies this member's files when a scrub ends or a peer reports a damaged snapshot, and acts on the
 * verdict. The report alone is no evidence, because the peer's own disk may be at fault.
 *
 * A damaged member gives up leadership, so that an intact one sends the snapshots. It keeps voting until
 * the other members have a quorum without it, because they could not replace it otherwise.
 */
import {
  type Damage,
  ONLY_COPY_DAMAGED_ADVICE,
  type Probe,
  REPLACE_MEMBER_ADVICE,
  type Verdict,
  quorumOf,
} from '@conclave/base';
import type { Replica } from '@conclave/replica';

/** Each voter waits for a different multiple of this, so that two damaged ones do not stop together. */
const STEP_MS = 2_000;

/** Calls `done` once, unless the returned function cancels the check. Only an urgent one is unthrottled. */
export type VerifyData = (isUrgent: boolean, done: (verdict: Verdict) => void) => () => void;

export interface DamageMonitorPorts {
  readonly replica: Pick<Replica, 'memberId' | 'isLeader' | 'isConnected' | 'transferLeader'>;
  readonly probe: Probe;
  readonly verifyData: VerifyData | undefined;
  installedSnapshots(): number;
  voters(): readonly bigint[];
  stop(message: string): void;
}

export class DamageMonitor {
  readonly #ports: DamageMonitorPorts;
  #check: { readonly isUrgent: boolean; readonly cancel: () => void } | null = null;
  #damage: Damage | null = null;
  /** The replica's count at the start of the last check. A later snapshot has replaced the damaged state. */
  #installedSnapshots = 0;
  #transferCount = 0;
  #transferDueMs = 0;
  /** Since when the other voters have had a quorum. */
  #replaceableMs: number | null = null;
  #isClosed = false;

  constructor(ports: DamageMonitorPorts) {
    this.#ports = ports;
  }

  get isOnlyCopyDamaged(): boolean {
    const { memberId } = this.#ports.replica;
    return this.#damage !== null && this.#ports.voters().every((id) => id === memberId);
  }

  verify(isUrgent: boolean): void {
    const { verifyData } = this.#ports;
    if (verifyData === undefined || this.#isClosed) return;
    if (this.#check !== null && (this.#check.isUrgent || !isUrgent)) return;
    // A peer that keeps requesting snapshots repeats its report.
    if (isUrgent && this.#damage !== null) return;
    this.#check?.cancel();
    this.#installedSnapshots = this.#ports.installedSnapshots();
    this.#check = { isUrgent, cancel: verifyData(isUrgent, (verdict) => this.#verified(verdict)) };
  }

  poll(nowMs: number): void {
    if (this.#damage === null || this.#isClosed) return;
    const { replica } = this.#ports;
    if (this.#ports.installedSnapshots() !== this.#installedSnapshots) {
      this.#damage = this.#replaceableMs = null;
      return this.verify(true);
    }
    const voters = this.#ports.voters();
    const others = voters.filter((id) => id !== replica.memberId && replica.isConnected(id));
    if (replica.isLeader) this.#transferLeadership(others, nowMs);
    if (others.length < quorumOf(voters.length)) return void (this.#replaceableMs = null);
    this.#replaceableMs ??= nowMs;
    const rank = voters.filter((id) => id <= replica.memberId).length;
    if (nowMs < this.#replaceableMs + rank * STEP_MS) return;
    this.close();
    this.#ports.stop(`${this.#damage.message}; ${REPLACE_MEMBER_ADVICE}`);
  }

  close(): void {
    this.#isClosed = true;
    this.#check?.cancel();
  }

  #verified(verdict: Verdict): void {
    const { probe } = this.#ports;
    this.#check = null;
    if (verdict.type === 'unknown')
      return probe.log('warn', 'could not verify the data directory', { error: verdict.message });
    this.#damage = verdict.type === 'damaged' ? verdict : null;
    if (this.#damage === null) return;
    probe.log('error', 'found damage in the data directory', {
      error: this.#damage.message,
      advice: `this member stops once the others have a quorum without it; ${ONLY_COPY_DAMAGED_ADVICE}`,
    });
  }

  /** The delay grows, because the other member may be damaged too, and transfer the leadership back. */
  #transferLeadership(others: readonly bigint[], nowMs: number): void {
    const target = others[this.#transferCount % others.length];
    if (target === undefined || nowMs < this.#transferDueMs) return;
    this.#transferDueMs = nowMs + ++this.#transferCount * STEP_MS;
    this.#ports.replica.transferLeader(target, STEP_MS, () => undefined);
  }
}
