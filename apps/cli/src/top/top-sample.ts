/** Takes one sample of every member's load. Rates are computed from two samples. */
import { Status, hexId } from '@conclave/base';
import {
  type MemberFacts,
  type MemberTopSample,
  type MetricsText,
  type TopPage,
  busiestClients,
  busiestPrefixes,
  busiestWatches,
  compareMemberNames,
  memberDisplayName,
  roundToTenth,
} from '@conclave/diagnostics';
import { ClientError } from '@conclave/sdk';
import { InsightService } from '@conclave/wire';
import { listMembers } from '../cluster/member-id.js';
import type { ConnectionSettings } from '../connection/connection-settings.js';
import { type Endpoints, isRefused } from '../connection/endpoints.js';
import { httpGet, inspectMember } from '../doctor/inspect-member.js';
import type { MemberRow, TopView } from './top.js';

export interface TopSample {
  /** Taken before the metrics are requested, so that a slow member does not distort the rates. */
  readonly atMs: number;
  readonly members: readonly MemberFacts[];
  readonly snapshots: readonly MemberTopSample[];
  /** Why members that are reachable reported no prefixes, clients and watches. */
  readonly reasons: readonly string[];
}

const ROWS_MAX = 100;
const FORWARD_TIMEOUT_MS = 2_000;
/** Bytes sent to clients and to gateways. Older members export only the first. */
const SENT = ['etcd_network_client_grpc_sent_bytes_total', 'conclave_gateway_sent_bytes_total'];

export async function takeSample(
  endpoints: Endpoints,
  connection: ConnectionSettings,
): Promise<TopSample> {
  const listed = await listMembers(endpoints, false);
  const atMs = performance.now();
  const members = await Promise.all(
    listed.map((member) => inspectMember(endpoints, connection, member, new Map())),
  );
  const results = await Promise.all(members.map((one) => fetchTop(endpoints, connection, one)));
  const snapshots = results.filter((result) => typeof result === 'object' && result !== null);
  const reasons = [...new Set(results.filter((result) => typeof result === 'string'))];
  return { atMs, members, snapshots, reasons };
}

/**
 * Returns a member's busiest prefixes, clients and watches, the reason why they are unavailable, or
 * null if the member is unreachable. The first request makes the member start counting.
 */
async function fetchTop(
  endpoints: Endpoints,
  connection: ConnectionSettings,
  { member, url }: MemberFacts,
): Promise<MemberTopSample | string | null> {
  const lookOf = (json: string): MemberTopSample => {
    return { member: hexId(member.ID), atMs: performance.now(), page: JSON.parse(json) as TopPage };
  };
  const request = { memberID: member.ID, limit: ROWS_MAX };
  try {
    // If the member's client URL is not reachable from here, any endpoint can forward the request.
    const { json } = await (url === null
      ? endpoints.request(InsightService.top, request, { timeoutMs: FORWARD_TIMEOUT_MS })
      : endpoints.requestAt(url, InsightService.top, request));
    return lookOf(json);
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (url === null) return null;
    // The RPC requires the root role, but --enable-debug-top serves the same data to every user.
    const page = await httpGet(`${url}/debug/top?limit=${ROWS_MAX}`, connection);
    if (page?.status === 200) return lookOf(page.body);
    if (error.status === Status.UNIMPLEMENTED) return 'not supported by this server';
    return isRefused(error) ? 'the root role is required; pass --user root' : error.message;
  }
}

/** If `before` is null, there are no rates yet. */
export function viewOf(now: TopSample, before: TopSample | null): TopView {
  const seconds = before === null ? 0 : (now.atMs - before.atMs) / 1_000;
  const silent = now.members.filter(({ url }) => url === null).map(memberDisplayName);
  const pages = now.snapshots.map(({ page }) => page);
  const notes = [
    ...(silent.length === 0 ? [] : [`no response from ${silent.join(', ')}`]),
    ...now.reasons.map((reason) => `prefixes, clients and watches: ${reason}`),
  ];
  return {
    members: now.members
      .filter(({ url }) => url !== null)
      .toSorted(compareMemberNames)
      .map((one) => memberRow(one, before, seconds)),
    prefixes: busiestPrefixes(pages),
    clients: busiestClients(pages),
    watches: busiestWatches(now.snapshots, before?.snapshots ?? []),
    note: notes.join('; '),
  };
}

function memberRow(one: MemberFacts, before: TopSample | null, seconds: number): MemberRow {
  const { member, metrics, status } = one;
  const old = before?.members.find((other) => other.member.ID === member.ID)?.metrics ?? null;
  const rate = (...names: readonly string[]): number | null => {
    const [to, from] = [sumOf(metrics, names), sumOf(old, names)];
    // Counters reset when a member restarts.
    const isKnown = to !== null && from !== null && to >= from && seconds > 0;
    return isKnown ? roundToTenth((to - from) / seconds) : null;
  };
  return {
    name: memberDisplayName(one),
    isLeader: status?.leader === member.ID,
    puts: rate('etcd_mvcc_put_total'),
    reads: rate('etcd_mvcc_range_total'),
    sentBytes: rate(...SENT),
    watches: metrics?.value('etcd_debugging_mvcc_watcher_total') ?? 0,
    sizeBytes: status?.dbSize ?? 0,
  };
}

/** Returns null if none of the metrics exists. */
function sumOf(metrics: MetricsText | null, names: readonly string[]): number | null {
  const known = names.flatMap((name) => metrics?.value(name) ?? []);
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0);
}
