/** Samples the load of every member, and renders the tables of `conclavectl top` to fit a terminal. */
import { Status, formatBytes, hexId, truncateText } from '@conclave/base';
import {
  type ClientRow,
  type MemberFacts,
  type MemberTopSample,
  type MetricsText,
  type PrefixRow,
  type TopPage,
  type WatchRow,
  busiestClients,
  busiestPrefixes,
  busiestWatches,
  compareMemberNames,
  memberDisplayName,
  roundToTenth,
  formatBinaryBytes,
  type SeriesName,
} from '@conclave/diagnostics';
import { ClientError } from '@conclave/sdk';
import { InsightService } from '@conclave/wire';
import type { ConnectionSettings } from '../../shared/connection/connection-settings.js';
import { type Endpoints, isRefused } from '../../shared/connection/endpoints.js';
import { listMembers } from '../../shared/subcommand/member-id.js';
import type { Colours } from '../../shared/terminal/output.js';
import { httpGet, inspectMember } from '../doctor/inspect-member.js';

// Takes one sample of every member's load. Rates are computed from two samples.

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
/** Bytes sent to clients and to gateways. etcd exports only the first. */
const SENT: SeriesName[] = [
  'etcd_network_client_grpc_sent_bytes_total',
  'conclave_gateway_sent_bytes_total',
];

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
  const rate = (...names: readonly SeriesName[]): number | null => {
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
function sumOf(metrics: MetricsText | null, names: readonly SeriesName[]): number | null {
  const known = names.flatMap((name) => metrics?.value(name) ?? []);
  return known.length === 0 ? null : known.reduce((sum, value) => sum + value, 0);
}

export interface MemberRow {
  readonly name: string;
  readonly isLeader: boolean;
  /** Per second, or null if not known yet. */
  readonly puts: number | null;
  readonly reads: number | null;
  readonly sentBytes: number | null;
  readonly watches: number;
  readonly sizeBytes: number;
}

export interface TopView {
  readonly members: readonly MemberRow[];
  readonly prefixes: readonly PrefixRow[];
  readonly clients: readonly ClientRow[];
  readonly watches: readonly WatchRow[];
  /** Explains missing data. Empty if nothing is missing. */
  readonly note: string;
}

interface Table {
  readonly headers: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

const NAME_MIN = 12;
const NAME_MAX = 60;
const GAP = '  ';

/** If `rows` is null, the height is unlimited. */
export function topLines(
  view: TopView,
  { columns, rows }: { readonly columns: number; readonly rows: number | null },
  colours: Colours,
): readonly string[] {
  const tables = tablesOf(view).filter((table) => table.rows.length > 0);
  const notes = view.note === '' ? [] : ['', truncateText(view.note, columns)];
  // Each table needs a header and a separating line. The first table is never truncated.
  const taken = notes.length + 2 * tables.length - 1 + (tables[0]?.rows.length ?? 0);
  const freeRows = rows === null ? Number.POSITIVE_INFINITY : rows - taken;
  const each = Math.max(1, Math.floor(freeRows / Math.max(1, tables.length - 1)));
  const lines = tables.flatMap((table, at) => {
    const shown = at === 0 ? table : { ...table, rows: table.rows.slice(0, each) };
    return [...(at === 0 ? [] : ['']), ...tableLines(shown, columns, colours)];
  });
  return [...lines, ...notes].slice(0, rows ?? undefined);
}

function tablesOf({ members, prefixes, clients, watches }: TopView): readonly Table[] {
  return [
    {
      headers: ['MEMBER', 'PUTS/S', 'READS/S', 'SENT/S', 'WATCHES', 'DB SIZE'],
      rows: members.map((row) => [
        row.isLeader ? `${row.name} (leader)` : row.name,
        numberText(row.puts),
        numberText(row.reads),
        sizeText(row.sentBytes),
        numberText(row.watches),
        sizeText(row.sizeBytes),
      ]),
    },
    {
      headers: ['PREFIX', 'WRITES/S', 'READS/S', 'KEYS', 'SIZE (NO HISTORY)'],
      rows: prefixes.map((row) => [
        row.prefix === '' ? '(no prefix)' : row.prefix,
        ...[row.writes, row.reads, row.keys].map(numberText),
        row.bytes === null ? '-' : formatBinaryBytes(row.bytes),
      ]),
    },
    {
      headers: ['CLIENT', 'CALLS/S', 'RECEIVED/S', 'SENT/S'],
      rows: clients.map((row) => [
        row.client,
        numberText(row.calls),
        sizeText(row.requestBytes),
        sizeText(row.answerBytes),
      ]),
    },
    {
      headers: ['RANGE', 'WATCHES', 'EVENTS/S', 'LAGGING'],
      rows: watches.map((row) => [
        row.range,
        ...[row.watchers, row.events, row.lagging].map(numberText),
      ]),
    },
  ];
}

/** Drops columns from the right if the terminal is too narrow. */
function tableLines(
  { headers, rows }: Table,
  columns: number,
  colours: Colours,
): readonly string[] {
  const widths = headers.map((head, i) =>
    Math.max(head.length, ...rows.map((row) => [...(row[i] ?? '')].length)),
  );
  const wanted = Math.min(NAME_MAX, widths[0] ?? 0);
  const least = Math.min(NAME_MIN, wanted);
  let shown = headers.length;
  const others = (): number =>
    widths.slice(1, shown).reduce((sum, width) => sum + width + GAP.length, 0);
  while (shown > 1 && least + others() > columns) shown--;
  const nameWidth = Math.min(wanted, columns - others());
  const line = (cells: readonly string[]): string => {
    const name = truncateText(cells[0] ?? '', nameWidth);
    const padded = name + ' '.repeat(Math.max(0, nameWidth - [...name].length));
    const rest = cells.slice(1, shown).map((cell, i) => cell.padStart(widths[i + 1] ?? 0));
    return [padded, ...rest].join(GAP);
  };
  return [colours.strong(line(headers)), ...rows.map(line)];
}

function numberText(value: number | null): string {
  if (value === null) return '-';
  return value < 10 && !Number.isInteger(value) ? value.toFixed(1) : String(Math.round(value));
}

function sizeText(bytes: number | null): string {
  return bytes === null ? '-' : formatBytes(bytes);
}
