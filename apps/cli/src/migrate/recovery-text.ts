/**
 * Advice after a live migration has failed or was interrupted. The target rejects writes until the
 * migration is completed or aborted, so every failure names both options.
 */
import type { RemoteCluster } from '@conclave/migration/online';
import { ImportService } from '@conclave/wire';

/** The target may be the reason for the failure, so it gets one short attempt. */
const STATE_TIMEOUT_MS = 2_000;

export function interruptedText(target: RemoteCluster): string {
  return `interrupted\n${commandsText(target, 'run the same command again')}`;
}

/** Lines to append to an error; empty if the target is unreachable or has no migration. */
export async function recoveryText(target: RemoteCluster): Promise<string> {
  const state = await target.endpoints
    .request(ImportService.state, {}, { timeoutMs: STATE_TIMEOUT_MS })
    .catch(() => null);
  if (state === null || state.id === '') return '';
  const rejected = state.copying ? 'reads and writes' : 'writes';
  return (
    `\nThe migration is incomplete, and --to rejects ${rejected}.\n` +
    commandsText(target, 'fix the cause and run the same command again')
  );
}

function commandsText(target: RemoteCluster, resume: string): string {
  return (
    `To resume the migration, ${resume}.\n` +
    `To abandon it, run: conclavectl migrate abort --to ${target.endpoints.urls.join(',')}`
  );
}
