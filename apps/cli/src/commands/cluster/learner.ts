/**
 * Adds a learner, waits until it has started and caught up, and promotes it. A progress message is
 * printed only when it changes.
 */
import { hexId } from '@conclave/base';
import { type MemberStatusFacts, learnerProgress } from '@conclave/diagnostics';
import { retry, isTransient } from '@conclave/sdk/transient';
import {
  ClusterService,
  EtcdError,
  MaintenanceService,
  type Member,
  type MemberAddResponse,
  type MemberListResponse,
  type MemberPromoteResponse,
  type ResponseHeader,
  type StatusResponse,
} from '@conclave/wire';
import { type Endpoints, isRefused } from '../../shared/connection/endpoints.js';
import { LoginError } from '../../shared/subcommand/errors.js';
import { listMembers } from '../../shared/subcommand/member-id.js';

const POLL_MS = 500;
const UNHEALTHY_MS = 12_000;

/**
 * Returns the header of the response that shows the member as a voter. Rejects on a permanent error
 * or after `waitMs`.
 */
export async function promoteWhenReady(
  endpoints: Endpoints,
  id: bigint,
  waitMs: number,
  log: (line: string) => void,
): Promise<ResponseHeader | null> {
  const deadlineMs = performance.now() + waitMs;
  let lastMessage = '';
  const progress = (line: string): void => {
    if (line !== lastMessage) log(line);
    lastMessage = line;
  };
  for (;;) {
    const state = await pollLearner(endpoints, id);
    if (state.type === 'voter') return state.header;
    progress(`${hexId(id)}: ${state.text}`);
    if (state.type === 'ready') {
      const promoted = await tryPromote(endpoints, id, progress);
      if (promoted !== null) return promoted.header;
    }
    if (performance.now() > deadlineMs) {
      throw new Error(
        `timed out waiting for the learner to catch up (${lastMessage}); ` +
          `when it has, run \`conclavectl member promote ${hexId(id)}\``,
      );
    }
    await new Promise((done) => setTimeout(done, POLL_MS));
  }
}

/**
 * Adds a learner. With `--strict-reconfig-check`, peers count as healthy only after five seconds of
 * connection, so an "unhealthy cluster" error is retried for a while.
 */
export async function addLearner(
  endpoints: Endpoints,
  peerURLs: readonly string[],
  log: (line: string) => void,
): Promise<MemberAddResponse> {
  const deadlineMs = performance.now() + UNHEALTHY_MS;
  const request = { peerURLs: [...peerURLs], isLearner: true };
  const add = () => endpoints.request(ClusterService.memberAdd, request);
  return retry(add, POLL_MS, async (error, tries) => {
    if (!isTransient(error, [EtcdError.UNHEALTHY_CLUSTER]) || performance.now() > deadlineMs)
      return false;
    if (tries > 1) return true;
    log('the cluster is unhealthy; waiting until all members have been connected for 5s');
    const unreachable = await unreachableMembers(endpoints);
    if (unreachable !== '') log(`no response from ${unreachable}`);
    return true;
  });
}

/**
 * Names the members that are unreachable from here. Returns '' if there are none or the check
 * fails.
 */
async function unreachableMembers(endpoints: Endpoints): Promise<string> {
  try {
    const members = await listMembers(endpoints, false);
    const seen = await fetchStatuses(endpoints, members);
    const unreachable = seen.filter(({ status }) => status === null);
    return unreachable.map(({ member }) => `${member.name} (${hexId(member.ID)})`).join(', ');
  } catch {
    return '';
  }
}

type LearnerState =
  | { readonly type: 'waiting' | 'ready'; readonly text: string }
  | { readonly type: 'voter'; readonly header: ResponseHeader | null };

async function pollLearner(endpoints: Endpoints, id: bigint): Promise<LearnerState> {
  let response: MemberListResponse;
  try {
    response = await endpoints.request(ClusterService.memberList, { linearizable: true });
  } catch (error) {
    return { type: 'waiting', text: `cannot list members: ${(error as Error).message}` };
  }
  const { members, header } = response;
  const isStarted = members.some((m) => m.ID === id && m.isLearner && m.name !== '');
  const seen = isStarted
    ? await fetchStatuses(endpoints, members)
    : members.map((member) => ({ member, status: null }));
  const state = learnerProgress(id, seen);
  if (state.type === 'removed') throw new Error(`member ${hexId(id)} was removed from the cluster`);
  return state.type === 'voter' ? { ...state, header } : state;
}

async function tryPromote(
  endpoints: Endpoints,
  id: bigint,
  progress: (line: string) => void,
): Promise<MemberPromoteResponse | null> {
  try {
    return await endpoints.request(ClusterService.memberPromote, { ID: id });
  } catch (error) {
    const { message } = error as Error;
    if (!isTransient(error) && !message.includes('in sync with leader')) throw error;
    progress(`${hexId(id)}: ${message}`);
    return null;
  }
}

// Requests the status of all members concurrently, at their client URLs.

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
