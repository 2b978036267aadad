/** The requests of the Performance page. */
import { hexId } from '@conclave/base';
import {
  type ClientRow,
  type MemberTopSample,
  type PrefixRow,
  type TopPage,
  type WatchRow,
  busiestClients,
  busiestPrefixes,
  busiestWatches,
} from '@conclave/diagnostics';
import { type Client, ClientError, type RequestOptions } from '@conclave/sdk';
import { ClusterService, InsightService } from '@conclave/wire';
import { toClientError } from '../query.js';
import { errorMessage } from '../login-session.js';
import { type SlowRequest, describeSlowCall } from './slow-request.js';

const REQUEST_TIMEOUT_MS = 5_000;
const CALLS_MAX = 1_000;
const ROWS_MAX = 100;
/** Rates measured over a shorter time are not meaningful. */
const WARM_UP_MS = 3_000;

export interface MemberName {
  /** In hex, as in URLs. */
  readonly id: string;
  readonly name: string;
}

export interface SlowRequestListing {
  readonly members: readonly MemberName[];
  readonly calls: readonly SlowRequest[];
  /** One line for each member that failed, with its name and the error. */
  readonly unreachable: readonly string[];
}

/** `member` is an ID in hex, or '' for all members. `withinMs` is the maximum age of a request. */
export async function fetchSlowRequests(
  client: Client,
  signal: AbortSignal,
  member: string,
  withinMs: number,
): Promise<SlowRequestListing> {
  const minTimeMs = Date.now() - withinMs;
  const { members, responses, unreachable } = await fetchFromMembers(
    client,
    signal,
    member,
    async (one, options) => {
      const memberID = BigInt(`0x${one.id}`);
      const request = { memberID, minTimeMs, limit: CALLS_MAX };
      const { calls } = await client.request(InsightService.slow, request, options);
      return calls.map((call) => describeSlowCall(call, one.name));
    },
  );
  return { members, calls: responses.flat(), unreachable };
}

export interface TopUsage {
  /** Members collect statistics only while they are polled, and have just started. */
  readonly isWarmingUp: boolean;
  readonly samples: readonly MemberTopSample[];
  readonly clients: readonly ClientRow[];
  readonly prefixes: readonly PrefixRow[];
  readonly watches: readonly WatchRow[];
}

/** `before` is the previous result, which is needed to turn event counters into rates. */
export async function fetchTopUsage(
  client: Client,
  signal: AbortSignal,
  member: string,
  before: TopUsage | null,
): Promise<TopUsage> {
  const { responses } = await fetchFromMembers(client, signal, member, async (one, options) => {
    const request = { memberID: BigInt(`0x${one.id}`), limit: ROWS_MAX };
    const { json, countedMs } = await client.request(InsightService.top, request, options);
    const page = JSON.parse(json) as TopPage;
    return { member: one.id, atMs: performance.now(), page, countedMs };
  });
  const pages = responses.map(({ page }) => page);
  return {
    samples: responses,
    isWarmingUp: responses.some(({ countedMs }) => countedMs < WARM_UP_MS),
    clients: busiestClients(pages).filter(({ calls }) => calls > 0),
    prefixes: busiestPrefixes(pages).filter(({ reads, writes }) => reads + writes > 0),
    watches: busiestWatches(responses, before?.samples ?? []),
  };
}

/** Queries one member, or all if `member` is ''. Throws only if every request fails. */
async function fetchFromMembers<T>(
  client: Client,
  signal: AbortSignal,
  member: string,
  fetchOne: (member: MemberName, options: RequestOptions) => Promise<T>,
): Promise<{
  readonly members: readonly MemberName[];
  readonly responses: readonly T[];
  readonly unreachable: readonly string[];
}> {
  const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
  const request = { linearizable: false };
  const listed = await client.request(ClusterService.memberList, request, options);
  const members = listed.members.map(({ ID, name }) => ({
    id: hexId(ID),
    name: name || hexId(ID),
  }));
  const targets = members.filter(({ id }) => member === '' || id === member);
  const responses: T[] = [];
  const errors: ClientError[] = [];
  const unreachable: string[] = [];
  await Promise.all(
    targets.map(async (one) => {
      try {
        responses.push(await fetchOne(one, options));
      } catch (error) {
        const problem = error instanceof ClientError ? error : toClientError(error);
        errors.push(problem);
        unreachable.push(`${one.name}: ${errorMessage(problem)}`);
      }
    }),
  );
  const [problem] = errors;
  if (responses.length === 0 && problem !== undefined) throw problem;
  return { members, responses, unreachable: unreachable.toSorted() };
}
