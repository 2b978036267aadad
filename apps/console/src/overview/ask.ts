/** What the overview asks: how each member is, again and again; what fills them, now and then. */
import type { Backup } from '@conclave/diagnostics';
import { type Client, ClientError } from '@conclave/sdk';
import {
  AlarmAction,
  AuthService,
  ClusterService,
  InsightService,
  LeaseService,
  MaintenanceService,
} from '@conclave/wire';
import { failureOf } from '../asked.js';
import { reasonOf } from '../session.js';
import { METRICS_READ, type Sight, sightOf, type Told } from './sight.js';
import type { LoadHistory } from './load.js';
import { type Filling, fillingOf } from './filling.js';
import { WriteProbe } from './write-probe.js';

const ASK_MS = 4_000;
const FILL_MS = 30_000;
/** Paths are told apart by so many parts, and rows come in the order of their keys, not of their size. */
const DEPTH = 2;
const ROWS_MAX = 1_000;

export async function askSight(client: Client, signal: AbortSignal): Promise<Sight> {
  const startedMs = Date.now();
  const options = { signal, timeoutMs: ASK_MS };
  // A serializable request, so that it succeeds without a quorum.
  const { members } = await client.request(
    ClusterService.memberList,
    { linearizable: false },
    options,
  );
  const reports = Promise.all(
    members.map(async (member) => {
      const about = { memberID: member.ID, metrics: [...METRICS_READ] };
      const answer: Told = await answerOf(client.request(InsightService.report, about, options));
      return { member, answer, receivedMs: Date.now() };
    }),
  );
  const [told, writeFault, readFault, authEnabled] = await Promise.all([
    reports,
    reports.then((all) =>
      probeWrites(
        client,
        signal,
        all.map(({ answer }) => answer),
      ),
    ),
    readFaultOf(client, signal),
    allowed(client.request(AuthService.authStatus, {}, options).then(({ enabled }) => enabled)),
  ]);
  return sightOf({ startedMs, atMs: Date.now(), told, readFault, writeFault, authEnabled });
}

async function answerOf<T>(asked: Promise<T>): Promise<T | ClientError> {
  try {
    return await asked;
  } catch (error) {
    return error instanceof ClientError ? error : failureOf(error);
  }
}

/** Null where we may not ask, or nobody answers. */
async function allowed<T>(request: Promise<T>): Promise<T | null> {
  const answer = await answerOf(request);
  return answer instanceof ClientError ? null : answer;
}

/**
 * Whether a quorum answers. The list of members is read as keys are, and does not count as a read of
 * them.
 */
async function readFaultOf(client: Client, signal: AbortSignal): Promise<string | null> {
  const options = { signal, timeoutMs: ASK_MS };
  const request = { linearizable: true };
  const answer = await answerOf(client.request(ClusterService.memberList, request, options));
  if (!(answer instanceof ClientError)) return '';
  return answer.code === 'permission-denied' ? null : reasonOf(answer);
}

const writeProbe = new WriteProbe();

/** Listing alarms goes through the Raft log but changes no data. */
function probeWrites(
  client: Client,
  signal: AbortSignal,
  answers: readonly Told[],
): Promise<string | null> {
  return writeProbe.run(answers, async () => {
    const [request, options] = [{ action: AlarmAction.GET }, { signal, timeoutMs: ASK_MS }];
    const answer = await answerOf(client.request(MaintenanceService.alarm, request, options));
    const isFailure = answer instanceof ClientError && answer.code !== 'permission-denied';
    return isFailure ? reasonOf(answer) : '';
  });
}

/** Adds the samples that each member has recorded since the previous call to `history`. */
export async function askLoad(
  client: Client,
  signal: AbortSignal,
  members: readonly bigint[],
  history: LoadHistory,
): Promise<void> {
  const options = { signal, timeoutMs: ASK_MS };
  await Promise.all(
    members.map(async (memberID) => {
      // An empty list would select every metric.
      const metrics = ['process_start_time_seconds'];
      const request = { memberID, metrics, loadSinceMs: history.nextSinceMs(memberID) };
      const report = await allowed(client.request(InsightService.report, request, options));
      if (report?.load) history.add(memberID, report.load, report.nowMs - Date.now());
    }),
  );
}

/** `memberID`: always the same one, which keeps its answer for a while. */
export async function askFilling(
  client: Client,
  signal: AbortSignal,
  memberID: bigint,
): Promise<Filling> {
  const options = { signal, timeoutMs: FILL_MS };
  const about = { memberID, depth: DEPTH, limit: ROWS_MAX };
  const { json } = await client.request(InsightService.top, about, options);
  return fillingOf(json);
}

/** The newest in the directories of all members that tell; null: there is none. */
export async function askBackup(
  client: Client,
  signal: AbortSignal,
  members: readonly bigint[],
): Promise<Backup | null> {
  const options = { signal, timeoutMs: ASK_MS };
  const found = await Promise.all(
    members.map((memberID) =>
      allowed(client.request(InsightService.backups, { memberID }, options)),
    ),
  );
  const [newest] = found
    .flatMap((one) => one?.backups ?? [])
    .toSorted((a, b) => b.timeMs - a.timeMs);
  return newest === undefined ? null : { atMs: newest.timeMs, bytes: newest.bytes };
}

export async function askLeases(client: Client, signal: AbortSignal): Promise<number> {
  return (await client.request(LeaseService.leaseLeases, {}, { signal })).leases.length;
}
