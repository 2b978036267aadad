/** The requests of the Overview page. */
import type { SeriesName } from '@conclave/diagnostics';
import { type Client, ClientError, type RequestOptions } from '@conclave/sdk';
import {
  AlarmAction,
  AuthService,
  ClusterService,
  InsightService,
  LeaseService,
  MaintenanceService,
  type QuotaListResponse,
  QuotaService,
} from '@conclave/wire';
import { lacksLeader } from '../leader.js';
import { toClientError } from '../query.js';
import { errorMessage } from '../login-session.js';
import {
  type ClusterSnapshot,
  type KeyspaceUsage,
  METRICS_READ,
  type ReportResult,
  WriteProbe,
  buildSnapshot,
  parseKeyspaceUsage,
} from './cluster-snapshot.js';
import type { LoadHistory } from './load.js';

const REQUEST_TIMEOUT_MS = 4_000;
const NO_LEADER = 'no leader';
const USAGE_TIMEOUT_MS = 30_000;
/** Prefixes are grouped at this depth. Rows are returned in key order, not by size. */
const DEPTH = 2;
const ROWS_MAX = 1_000;

export async function fetchSnapshot(client: Client, signal: AbortSignal): Promise<ClusterSnapshot> {
  const startedMs = Date.now();
  const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
  // A serializable request, so that it succeeds without a quorum.
  const { members } = await client.request(ClusterService.memberList, {}, options);
  const reports = Promise.all(
    members.map(async (member) => {
      const request = { memberID: member.ID, metrics: [...METRICS_READ] };
      const response: ReportResult = await resultOrError(
        client.request(InsightService.report, request, options),
      );
      return { member, response, receivedMs: Date.now() };
    }),
  );
  const [results, writeFault, readFault, authEnabled] = await Promise.all([
    reports,
    reports.then((all) => {
      const responses = all.map(({ response }) => response);
      return writeProbe.run(responses, () => probeWrites(client, options));
    }),
    probeReads(client, options),
    resultOrNull(
      client.request(AuthService.authStatus, {}, options).then(({ enabled }) => enabled),
    ),
  ]);
  const atMs = Date.now();
  return buildSnapshot({ startedMs, atMs, results, readFault, writeFault, authEnabled });
}

async function resultOrError<T>(pending: Promise<T>): Promise<T | ClientError> {
  try {
    return await pending;
  } catch (error) {
    return error instanceof ClientError ? error : toClientError(error);
  }
}

/** Returns null if the request is denied or fails. */
async function resultOrNull<T>(request: Promise<T>): Promise<T | null> {
  const response = await resultOrError(request);
  return response instanceof ClientError ? null : response;
}

/**
 * Tests a linearizable read. It lists members, which needs a quorum but is not counted as a key
 * read. Returns the error, '' on success, or null if permission is denied.
 */
async function probeReads(client: Client, options: RequestOptions): Promise<string | null> {
  if (lacksLeader.peek()) return NO_LEADER;
  const request = { linearizable: true };
  const response = await resultOrError(client.request(ClusterService.memberList, request, options));
  if (!(response instanceof ClientError)) return '';
  return response.code === 'permission-denied' ? null : errorMessage(response);
}

const writeProbe = new WriteProbe();

/** Listing alarms goes through the Raft log but changes no data. */
async function probeWrites(client: Client, options: RequestOptions): Promise<string> {
  if (lacksLeader.peek()) return NO_LEADER;
  const request = { action: AlarmAction.GET };
  const response = await resultOrError(client.request(MaintenanceService.alarm, request, options));
  const isFailure = response instanceof ClientError && response.code !== 'permission-denied';
  return isFailure ? errorMessage(response) : '';
}

/** Adds the samples that each member has recorded since the previous call to `history`. */
export async function fetchLoad(
  client: Client,
  signal: AbortSignal,
  members: readonly bigint[],
  history: LoadHistory,
): Promise<void> {
  const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
  await Promise.all(
    members.map(async (memberID) => {
      // An empty list would select every metric.
      const metrics = ['process_start_time_seconds' satisfies SeriesName];
      const request = { memberID, metrics, loadSinceMs: history.nextSinceMs(memberID) };
      const report = await resultOrNull(client.request(InsightService.report, request, options));
      if (report?.load) history.add(memberID, report.load, report.nowMs - Date.now());
    }),
  );
}

/** Pass the same `memberID` each time, because a member caches the result. */
export async function fetchKeyspaceUsage(
  client: Client,
  signal: AbortSignal,
  memberID: bigint,
): Promise<KeyspaceUsage> {
  const options = { signal, timeoutMs: USAGE_TIMEOUT_MS };
  const request = { memberID, depth: DEPTH, limit: ROWS_MAX };
  const { json } = await client.request(InsightService.top, request, options);
  return parseKeyspaceUsage(json);
}

/** Requires the root role. */
export function fetchQuotas(client: Client, signal: AbortSignal): Promise<QuotaListResponse> {
  const options = { signal, timeoutMs: REQUEST_TIMEOUT_MS };
  return client.request(QuotaService.list, { serializable: true }, options);
}

export async function fetchLeaseCount(client: Client, signal: AbortSignal): Promise<number> {
  return (await client.request(LeaseService.leaseLeases, {}, { signal })).leases.length;
}
