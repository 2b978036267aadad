/**
 * `conclavectl top`: shows the busiest prefixes, clients and watches, continuously on a terminal
 * and once in a pipe.
 *
 * The interval starts when a sample is complete, so a slow cluster is sampled less often.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { formatBytes, truncateText } from '@conclave/base';
import type { ClientRow, PrefixRow, WatchRow } from '@conclave/diagnostics';
import { safeJson } from '@conclave/diff-export';
import { parseWaitMs } from '@conclave/process';
import { TOP } from '../flags/flag-table.js';
import { UsageError, failureText } from '../subcommand/errors.js';
import { nativeCommand } from '../subcommand/native-command.js';
import type { Colours, Output } from '../terminal/output.js';
import { type TopSample, takeSample, viewOf } from './top-sample.js';

const INTERVAL_MS_MIN = 500;
const COLUMNS = 100;
const ROWS = 24;
const ENTER = '\x1b[?1049h\x1b[?25l';
const LEAVE = '\x1b[?25h\x1b[?1049l';
const HOME = '\x1b[H';
const REST_OF_LINE = '\x1b[K';
const REST_OF_SCREEN = '\x1b[J';
const INTERRUPT = '\x03';

export const topCommand = nativeCommand(TOP, async (context) => {
  const { flags, endpoints, connection, isJson, colours, out } = context;
  const [word] = flags.words;
  if (word !== undefined) throw new UsageError(`unexpected argument: ${word}`);
  const interval = flags.text('interval');
  const intervalMs = parseWaitMs(interval);
  if (intervalMs === null || intervalMs < INTERVAL_MS_MIN) {
    throw new UsageError(`--interval must be a duration of at least 500ms, got ${interval}`);
  }
  const sample = (): Promise<TopSample> => takeSample(endpoints, connection);
  const first = await sample();
  if (process.stdout.isTTY && !isJson) {
    return live(first, { sample, intervalMs, out, colours });
  }
  await pause(intervalMs);
  const view = viewOf(await sample(), first);
  const size = { columns: COLUMNS, rows: null };
  out.print(isJson ? safeJson(view) : topLines(view, size, colours).join('\n'));
});

interface Screen {
  readonly sample: () => Promise<TopSample>;
  readonly intervalMs: number;
  readonly out: Output;
  readonly colours: Colours;
}

/** Redraws the screen until the user presses q. */
async function live(first: TopSample, { sample, intervalMs, out, colours }: Screen): Promise<void> {
  const { stdin, stdout } = process;
  const end = new AbortController();
  const stop = (): void => end.abort();
  const pressed = (keys: Buffer): void => {
    if (/^[qQ]/.test(keys.toString()) || keys.includes(INTERRUPT)) stop();
  };
  const ended = new Promise<null>((resolve) => {
    end.signal.addEventListener('abort', () => resolve(null));
  });
  let view = viewOf(first, null);
  let failure = '';
  const draw = (): void => {
    // A terminal of unknown size reports 0.
    const [columns, rows] = [stdout.columns || COLUMNS, stdout.rows || ROWS];
    const head = failure === '' ? 'Press q to quit' : `Press q to quit. Error: ${failure}`;
    const lines = [
      truncateText(head, columns),
      ...topLines(view, { columns, rows: rows - 1 }, colours),
    ];
    const text = lines.map((text) => text + REST_OF_LINE).join('\n');
    out.text(HOME + text + REST_OF_SCREEN);
  };
  out.text(ENTER);
  if (stdin.isTTY) stdin.setRawMode(true);
  stdin.on('data', pressed);
  stdout.on('resize', draw);
  for (const name of SIGNALS) process.on(name, stop);
  try {
    let before = first;
    while (!end.signal.aborted && !out.gone) {
      draw();
      await pause(intervalMs, undefined, { signal: end.signal }).catch(() => undefined);
      if (end.signal.aborted) break;
      try {
        const now = await Promise.race([sample(), ended]);
        if (now === null) break;
        view = viewOf(now, before);
        before = now;
        failure = '';
      } catch (error) {
        failure = failureText(error);
      }
    }
  } finally {
    for (const name of SIGNALS) process.off(name, stop);
    stdout.off('resize', draw);
    stdin.off('data', pressed);
    if (stdin.isTTY) stdin.setRawMode(false);
    stdin.pause();
    out.text(LEAVE);
  }
}

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

// Renders the tables of `conclavectl top` to fit a terminal.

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
        numberText(row.puts),
        numberText(row.reads),
        sizeText(row.sentBytes),
        numberText(row.watches),
        sizeText(row.sizeBytes),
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
