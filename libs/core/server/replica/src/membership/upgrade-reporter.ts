import { type Machine, needsFinalization } from '@conclave/statemachine';
import { FeatureSet, RequestField } from '@conclave/wire';
import type { ReplicaOptions } from '../options.js';
import { proposal } from '../proposals/member-proposal.js';
import type { Proposal } from '../types.js';

/** A restart loses at most this much of the time that counts toward finalization. */
const REPORT_INTERVAL_MS = 60_000;
const RETRY_MS = 1_000;

/**
 * While an upgrade is not finalized, reports through the log how long this member has run its release.
 * The time comes from the monotonic clock and accumulates across restarts, so neither a clock that jumps
 * nor a cluster that is switched off brings finalization closer.
 */
export class UpgradeReporter {
  readonly #options: Pick<ReplicaOptions, 'memberId' | 'autoFinalizeMs'>;
  readonly #machine: Machine;
  readonly #propose: (proposal: Proposal) => void;
  /** When the member would have started, if it had run its release without interruption. */
  #startMs: number | null = null;
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(options: ReplicaOptions, machine: Machine, propose: (proposal: Proposal) => void) {
    this.#options = options;
    this.#machine = machine;
    this.#propose = propose;
  }

  /** Call this periodically once the member has published itself, while it has a leader. */
  poll(nowMs: number): void {
    const { upgrade, featureSupported } = this.#machine;
    const { memberId: memberID, autoFinalizeMs } = this.#options;
    if (featureSupported <= this.#machine.feature || !upgrade.isPending) return;
    if (!needsFinalization(featureSupported)) return;
    if (this.#machine.members.some(({ id, isStandby }) => id === memberID && isStandby)) return;
    const reportedMs = upgrade.reportOf(memberID)?.runMs ?? 0;
    this.#startMs ??= nowMs - reportedMs;
    const runMs = Math.floor(nowMs - this.#startMs);
    const nextMs = reportedMs + REPORT_INTERVAL_MS;
    const dueMs = reportedMs < autoFinalizeMs ? Math.min(nextMs, autoFinalizeMs) : nextMs;
    if (upgrade.isCurrent(memberID) && runMs < dueMs) return;
    if (nowMs - this.#proposedMs < RETRY_MS) return;
    this.#proposedMs = nowMs;
    const delayMs = Number.isFinite(autoFinalizeMs) ? autoFinalizeMs : 0;
    const report = { memberID, feature: featureSupported, held: upgrade.isHeld, runMs, delayMs };
    this.#propose(proposal(RequestField.FEATURE_SET, FeatureSet.encode({ feature: 0, report })));
  }
}
