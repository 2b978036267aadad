/** Converts a running member's data directory to the current version once the upgrade is finalized. */
import type { Probe } from '@conclave/base';
import { Feature } from '@conclave/statemachine';
import type { OpenedNode } from './node-context.js';

const RETRY_MS = 60_000;

/** Returns the function to call at each poll. */
export function directoryUpgrade(
  { home, machine }: OpenedNode,
  probe: Probe,
): (nowMs: number) => void {
  let dueMs = 0;
  return (nowMs) => {
    if (nowMs < dueMs || machine.feature < Feature.RAFT_FILE_NAMES) return;
    dueMs = Number.POSITIVE_INFINITY;
    home.renameLogFiles().catch((error: Error) => {
      dueMs = nowMs + RETRY_MS;
      probe.log('warn', 'failed to rename the WAL files; retrying in a minute', {
        error: error.message,
        advice: 'until this succeeds, exclude the data directory from jobs that delete *.log files',
      });
    });
  };
}
