/** Renders the tables of `conclavectl top` to fit a terminal. */
import { truncateText, formatBytes } from '@conclave/base';
import type { Colours } from '../terminal/colour.js';
import type { ClientRow, PrefixRow, WatchRow } from '@conclave/diagnostics';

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
      headers: ['MEMBER', 'PUTS/S', 'READS/S', 'SENT/S', 'WATCHES', 'SIZE'],
      rows: members.map((row) => [
        row.isLeader ? `${row.name} (leader)` : row.name,
        ...[numberText(row.puts), numberText(row.reads), sizeText(row.sentBytes)],
        ...[numberText(row.watches), sizeText(row.sizeBytes)],
      ]),
    },
    {
      headers: ['PREFIX', 'WRITES/S', 'READS/S', 'KEYS', 'SIZE'],
      rows: prefixes.map((row) => [
        row.prefix === '' ? '(no prefix)' : row.prefix,
        ...[row.writes, row.reads, row.keys].map(numberText),
        sizeText(row.bytes),
      ]),
    },
    {
      headers: ['CLIENT', 'CALLS/S', 'RECEIVED/S', 'SENT/S'],
      rows: clients.map((row) => [
        row.client,
        ...[numberText(row.calls), sizeText(row.requestBytes), sizeText(row.answerBytes)],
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
