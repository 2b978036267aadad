/** Lists the backup files of all members. */
import { type Client, ClientError } from '@conclave/sdk';
import { InsightService, type Member } from '@conclave/wire';
import type { MemberBackups } from './backup-rows.js';

const REQUEST_TIMEOUT_MS = 4_000;

/** Omits members that have never started, and so have no files. */
export function fetchBackups(
  client: Client,
  signal: AbortSignal,
  members: readonly Member[],
): Promise<readonly MemberBackups[]> {
  const started = members.filter(({ clientURLs }) => clientURLs.length > 0);
  return Promise.all(
    started.map(async (member) => {
      try {
        const request = { memberID: member.ID };
        const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
        const response = await client.request(InsightService.backups, request, options);
        return { member, response };
      } catch (error) {
        // Permissions are the same on every member.
        if (!(error instanceof ClientError) || error.code === 'permission-denied') throw error;
        return { member, response: error };
      }
    }),
  );
}
