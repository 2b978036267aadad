/** Requests the status of all members concurrently, at their client URLs. */
import { Status, type StatusCode } from '@conclave/base';
import type { Seen } from '@conclave/diagnostics';
import { ClientError } from '@conclave/sdk';
import { MaintenanceService, type Member, type StatusResponse } from '@conclave/wire';
import { LoginError } from '../subcommand/errors.js';
import type { Endpoints } from '../connection/endpoints.js';

const STATUS_MS = 2_000;
/** The statuses with which a member rejects the caller's credentials or permissions. */
const REFUSALS: readonly StatusCode[] = [
  Status.INVALID_ARGUMENT,
  Status.UNAUTHENTICATED,
  Status.PERMISSION_DENIED,
];

export function surveyed(endpoints: Endpoints, members: readonly Member[]): Promise<Seen[]> {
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
      const status = await endpoints.askAt(at, MaintenanceService.status, {}, options);
      // Another process may be using the member's address.
      if (status.header?.memberId === member.ID) return status;
    } catch (error) {
      // A member that rejects the request is alive, and must not be replaced as unreachable.
      if (isRefusal(error)) throw error;
    }
  }
  return null;
}

function isRefusal(error: unknown): boolean {
  if (error instanceof LoginError) return true;
  if (!(error instanceof ClientError) || error.origin !== 'handler') return false;
  return error.status !== null && REFUSALS.includes(error.status);
}
