/** `member remove --ignore-missing`: an idempotent removal for unattended use. */
import { retry, isTransient, ELECTION, OUTAGE } from '@conclave/sdk/transient';
import { ClusterService, EtcdError, type MemberRemoveResponse } from '@conclave/wire';
import { type Endpoints } from '../../shared/connection/endpoints.js';
import { failureText } from '../../shared/subcommand/errors.js';
import {
  type MemberArgument,
  argumentText,
  findMember,
  listMembers,
} from '../../shared/subcommand/member-id.js';

const RETRY_MS = 60_000;
const PAUSE_MS = 1_000;
/** The member list shows on the next attempt whether a member that was not found is gone. */
const TRANSIENT_ERRORS = [
  ...OUTAGE,
  ...ELECTION,
  EtcdError.UNHEALTHY_CLUSTER,
  EtcdError.MEMBER_NOT_FOUND,
];

/** Resolves to null if the member is not in the cluster. Retries transient errors for a minute. */
export async function removeIfPresent(
  argument: MemberArgument,
  endpoints: Endpoints,
  log: (line: string) => void,
): Promise<{ readonly id: bigint; readonly response: MemberRemoveResponse } | null> {
  const deadlineMs = performance.now() + RETRY_MS;
  let target = argument;
  let lastError = '';
  const remove = async () => {
    const id = findMember(target, await listMembers(endpoints))?.ID;
    if (id === undefined) {
      log(`${argumentText(argument)} is not a member of the cluster; nothing to do`);
      return null;
    }
    // A retry must not remove a new member that has taken over the name.
    target = { id, name: null };
    return { id, response: await endpoints.request(ClusterService.memberRemove, { ID: id }) };
  };
  return retry(remove, PAUSE_MS, (error) => {
    const text = failureText(error);
    if (!isTransient(error, TRANSIENT_ERRORS) || performance.now() > deadlineMs) return false;
    if (text !== lastError) log(`${text}; retrying`);
    lastError = text;
    return true;
  });
}
