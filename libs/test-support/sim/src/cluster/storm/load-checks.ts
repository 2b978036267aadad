/**
 * Checks that overload control does no harm and has no memory. The checks use only what clients
 * observe, and the time that processors spend. Each returns a description of its violations.
 */
import { EtcdError } from '@conclave/wire';
import { LoadRun, type Result, SAMPLE_MS } from './load-run.js';
import {
  type Arrival,
  DISTURBANCE_START_MS,
  type LoadScenario,
  RECOVERED_MS,
  RECOVERY_MS,
} from './load-scenario.js';

/** A processor below this utilization has idle time. */
const SATURATED = 0.9;
/** A saturation excuses the rejection of requests that are sent up to this much later. */
const SATURATION_MEMORY_MS = 1_000;
/** A reference run serves a request in time if it needs at most this share of the deadline. */
const IN_TIME_SHARE = 0.8;
/** A late request excuses the failures within its deadline and this time, before and after it. */
const LATE_MARGIN_MS = 2_000;
/** Elections differ between two runs, until this long after the disturbance. */
const ELECTION_MS = 3_000;
/** The p99 latency may be this multiple of a fresh server's, plus the margin. */
const FRESH_FACTOR = 2;
const FRESH_MARGIN_MS = 50;
/** A fresh server gets this much of the load before it is compared. */
const FRESH_WARM_UP_MS = 2_000;

const isRejected = ({ outcome }: Result) => outcome === EtcdError.TOO_MANY_REQUESTS;
const isFailed = ({ outcome }: Result) => outcome !== 'ok';
const isLate = (result: Result, { deadline }: LoadScenario) =>
  isFailed(result) || result.latencyMs > IN_TIME_SHARE * deadline.ms;

/** If every process has idle time, no request is rejected. */
export function checkIdleRejections({ results, utilization }: LoadRun): string[] {
  const wasSaturated = ({ startMs, endMs }: Result): boolean => {
    const first = Math.max(0, Math.floor((startMs - SATURATION_MEMORY_MS) / SAMPLE_MS));
    return utilization.slice(first, Math.ceil(endMs / SAMPLE_MS)).some((one) => one >= SATURATED);
  };
  const rejected = results.filter((one) => isRejected(one) && !wasSaturated(one));
  return summarize('rejected despite idle time', rejected);
}

/** While an unprotected server serves every request in time, no request fails. */
export function checkHarm(scenario: LoadScenario, run: LoadRun, unprotected: LoadRun): string[] {
  const { deadline, disturbance } = scenario;
  const late = unprotected.results.filter((one) => isLate(one, scenario));
  const marginMs = deadline.ms + LATE_MARGIN_MS;
  const isNearLate = ({ startMs }: Result) =>
    late.some((one) => startMs > one.startMs - marginMs && startMs < one.endMs + marginMs);
  const isInElection = ({ startMs, endMs }: Result) =>
    disturbance !== null &&
    disturbance.type !== 'storm' &&
    run.hadElection &&
    endMs >= DISTURBANCE_START_MS &&
    startMs < DISTURBANCE_START_MS + disturbance.ms + ELECTION_MS;
  const harmed = run.results.filter(
    (one) => isFailed(one) && (isRejected(one) || !isInElection(one)) && !isNearLate(one),
  );
  return summarize('failed in a load that an unprotected server serves in time', harmed);
}

/** From `RECOVERY_MS` after the disturbance, the server is as good as a fresh one. */
export function checkRecovery(
  scenario: LoadScenario,
  arrivals: readonly Arrival[],
  run: LoadRun,
): string[] {
  if (scenario.disturbance === null) return [];
  const fromMs = DISTURBANCE_START_MS + scenario.disturbance.ms + RECOVERY_MS;
  const toMs = fromMs + RECOVERED_MS;
  const shiftMs = fromMs - FRESH_WARM_UP_MS;
  const shifted = arrivals
    .filter(({ atMs }) => atMs >= shiftMs && atMs < toMs)
    .map((one) => ({ ...one, atMs: one.atMs - shiftMs }));
  const fresh = new LoadRun({ ...scenario, disturbance: null }, shifted).results;
  // A few large batches in a row can miss a short deadline at any load.
  if (fresh.some((one) => isLate(one, scenario))) return [];
  const recovered = run.results.filter(({ startMs }) => startMs >= fromMs && startMs < toMs);
  const [actualMs, freshMs] = [p99Ms(recovered), p99Ms(fresh)];
  const isSlow = actualMs > FRESH_FACTOR * freshMs + FRESH_MARGIN_MS;
  return [
    ...summarize('failed after the recovery', recovered.filter(isFailed)),
    ...(isSlow ? [`p99 latency after the recovery: ${actualMs} ms, fresh: ${freshMs} ms`] : []),
  ];
}

function p99Ms(results: readonly Result[]): number {
  const sorted = results.map(({ latencyMs }) => latencyMs).toSorted((a, b) => a - b);
  return Math.round(sorted[Math.floor(0.99 * sorted.length)] ?? 0);
}

function summarize(violation: string, results: readonly Result[]): string[] {
  if (results.length === 0) return [];
  const starts = results.map(({ startMs }) => Math.round(startMs)).toSorted((a, b) => a - b);
  const bystander = results.filter(({ arrival }) => arrival.host === 0).length;
  const kinds = new Set(results.map(({ arrival, outcome }) => `${arrival.operation}: ${outcome}`));
  return [
    `${violation}: ${results.length} requests (${bystander} of the bystander), ` +
      `sent from ${starts[0]} to ${starts.at(-1)} ms; ${[...kinds].join(', ')}`,
  ];
}
