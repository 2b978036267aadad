/**
 * Tracks whether the member or gateway that serves the console has a leader. Without one,
 * linearizable reads block, so the console reads a member's local state instead.
 */
import { ExtensionMetadata, type MetricName } from '@conclave/base';
import type { Client } from '@conclave/sdk';
import { InsightService, type ReportResponse } from '@conclave/wire';
import { signal } from '@preact/signals';

const POLL_MS = 1_000;

export const lacksLeader = signal(false);

/** The metadata of every request. It does not affect writes or `Range`. */
export function readMetadata(): Record<string, string> {
  return lacksLeader.peek() ? { [ExtensionMetadata.SERIALIZABLE]: 'true' } : {};
}

/** Updates `lacksLeader` until `ended` aborts. */
export async function followLeader(client: Client, ended: AbortSignal): Promise<void> {
  while (!ended.aborted) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    // The heartbeat reports a lost connection.
    if (!document.hidden) await fetchOwnReport(client, ended).catch(() => undefined);
  }
}

/** Fetches the status of the member that responds, and updates `lacksLeader`. */
export async function fetchOwnReport(client: Client, ended?: AbortSignal): Promise<ReportResponse> {
  // Request one metric. All of them take about 240 kB.
  const request = { metrics: ['process_start_time_seconds' satisfies MetricName] };
  const report = await client.request(InsightService.report, request, { signal: ended });
  lacksLeader.value = report.status?.leader === 0n;
  return report;
}

/** Runs `read`. If the leader is lost in the meantime, abandons it and runs it again. */
export async function restartOnLeaderLoss<T>(
  ended: AbortSignal,
  read: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  if (lacksLeader.peek() || ended.aborted) return read(ended);
  const attempt = new AbortController();
  const abort = (): void => attempt.abort();
  ended.addEventListener('abort', abort);
  let unsubscribe = (): void => undefined;
  const lost = new Promise<null>((resolve) => {
    unsubscribe = lacksLeader.subscribe((isLost) => isLost && resolve(null));
  });
  try {
    const result = await Promise.race([read(attempt.signal).then((value) => ({ value })), lost]);
    if (result !== null) return result.value;
  } finally {
    unsubscribe();
    ended.removeEventListener('abort', abort);
  }
  abort();
  return read(ended);
}
