import { FeatureSet, RequestField } from '@conclave/wire';
import type { ReplicaContext } from '../context.js';
import { proposal } from '../member-proposal.js';

/** A restart loses at most this much of the time that counts toward finalization. */
const REPORT_INTERVAL_MS = 60_000;
const RETRY_MS = 1_000;

/**
 * While an upgrade is not finalized, reports through the log how long this member has run its release.
 * The time comes from the monotonic clock and accumulates across restarts, so neither a clock that jumps
 * nor a cluster that is switched off brings finalization closer.
 */
export class UpgradeReporter {
  readonly #context: ReplicaContext;
  /** When the member would have started, if it had run its release without interruption. */
  #startMs: number | null = null;
  #proposedMs = Number.NEGATIVE_INFINITY;

  constructor(context: ReplicaContext) {
    this.#context = context;
  }

  poll(nowMs: number): void {
    const { machine, options, replica } = this.#context;
    if (!replica.published || replica.leaderId === 0n) return;
    const { upgrade, featureSupported } = machine;
    const { memberId: memberID, autoFinalizeMs } = options;
    if (featureSupported <= machine.feature || !upgrade.isPending) return;
    if (machine.members.some(({ id, isStandby }) => id === memberID && isStandby)) return;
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
    replica.proposeInternal(
      proposal(RequestField.FEATURE_SET, FeatureSet.encode({ feature: 0, report })),
    );
  }
}
