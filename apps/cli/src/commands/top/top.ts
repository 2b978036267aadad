/**
 * `conclavectl top`: shows the busiest prefixes, clients and watches, continuously on a terminal
 * and once in a pipe.
 *
 * The interval starts when a sample is complete, so a slow cluster is sampled less often.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { truncateText } from '@conclave/base';
import { safeJson } from '@conclave/diff-export';
import { parseWaitMs, stopSignals } from '@conclave/process';
import { UsageError, failureText } from '../../shared/subcommand/errors.js';
import { nativeCommand } from '../../shared/subcommand/native-command.js';
import type { Colours, Output } from '../../shared/terminal/output.js';
import { TOP } from './flags.js';
import { type TopSample, takeSample, topLines, viewOf } from './top-view.js';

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
    out.control(HOME);
    for (const [at, line] of lines.entries())
      out.add(at === 0 ? line : `\n${line}`).control(REST_OF_LINE);
    out.control(REST_OF_SCREEN).flush();
  };
  out.control(ENTER).flush();
  if (stdin.isTTY) stdin.setRawMode(true);
  stdin.on('data', pressed);
  stdout.on('resize', draw);
  for (const name of stopSignals()) process.on(name, stop);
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
    for (const name of stopSignals()) process.off(name, stop);
    stdout.off('resize', draw);
    stdin.off('data', pressed);
    if (stdin.isTTY) stdin.setRawMode(false);
    stdin.pause();
    out.control(LEAVE).flush();
  }
}
