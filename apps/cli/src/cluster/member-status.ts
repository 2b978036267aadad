/** Requests the status of all members concurrently, at their client URLs. */
import type { MemberStatusFacts } from '@conclave/diagnostics';
import { MaintenanceService, type Member, type StatusResponse } from '@conclave/wire';
import { type Endpoints, isRefused } from '../connection/endpoints.js';
import { LoginError } from '../subcommand/errors.js';

const STATUS_MS = 2_000;
export function fetchStatuses(
  endpoints: Endpoints,
  members: readonly Member[],
): Promise<MemberStatusFacts[]> {
  return Promise.all(
    members.map(async (member) => ({ member, status: await statusOf(endpoints, member) })),
  );
}

async function statusOf(endpoints: Endpoints, member: Member): Promise<StatusResponse | null> {
  for (const url of member.clientURLs) {
    if (!/^https?:\/\/[^/?#\s]+\/?$/.test(url)) continue;
    try {
      const options = { timeoutMs: STATUS_MS };
      const at = url.replace(/\/$/, '');
      const status = await endpoints.requestAt(at, MaintenanceService.status, {}, options);
      // Another process may be using the member's address.
      if (status.header?.memberId === member.ID) return status;
    } catch (error) {
      // A member that rejects the request is alive, and must not be replaced as unreachable.
      if (error instanceof LoginError || isRefused(error)) throw error;
    }
  }
  return null;
}
