import { MetricsText } from '@conclave/diagnostics';
import type { ReportResult } from './cluster-snapshot.js';

/**
 * Decides when to test the write path: only while proposals are pending or after a failed test, so that
 * an open console leaves an idle cluster idle.
 */
export class WriteProbe {
  #didFail = false;

  /** `write` returns why it failed, or '' on success. Returns null if no test was needed. */
  async run(
    reports: readonly ReportResult[],
    write: () => Promise<string>,
  ): Promise<string | null> {
    if (!this.#didFail && !reports.some(hasPendingProposals)) return null;
    const problem = await write();
    this.#didFail = problem !== '';
    return problem;
  }
}

function hasPendingProposals(report: ReportResult): boolean {
  if (report instanceof Error) return false;
  return (new MetricsText(report.metrics).value('etcd_server_proposals_pending') ?? 0) > 0;
}
