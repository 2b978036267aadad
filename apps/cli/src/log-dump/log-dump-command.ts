/** `conclavectl log dump`. */
import { dumpLine } from '@conclave/log';
import { type MemberLogOptions, readMemberLog } from '@conclave/migration/offline';
import { failureText, orUsageError } from '../subcommand/errors.js';
import { withFileErrors } from '../subcommand/report-errors.js';
import { decodedLine } from './entry-text.js';
import { LOG_DUMP } from '../flags/flag-table.js';
import type { Output } from '../terminal/output.js';
import { type Flags, readFlags } from '../flags/parse-flags.js';

export const logDumpCommand = withFileErrors(
  'log dump',
  async ({ args, out }) => {
    const error = logDump(orUsageError(readLogDump(args)), out);
    if (error !== null) throw new Error(error);
  },
  failureText,
);

export interface LogDumpOptions extends MemberLogOptions {
  /** Prints request types instead of bytes. */
  readonly decode: boolean;
}

/** Prints the log up to the first error. Returns that error's message, or null. */
export function logDump(options: LogDumpOptions, out: Output): string | null {
  const error = readMemberLog(options, (entry) => {
    if (!out.gone) out.line(options.decode ? decodedLine(entry) : dumpLine(entry));
  });
  out.flush();
  return error;
}

/** Returns an error message if the arguments are invalid. */
export function readLogDump(args: readonly string[]): LogDumpOptions | string {
  const flags = readFlags(args, LOG_DUMP);
  if (typeof flags === 'string') return flags;
  if (flags.words.length > 0) return `unexpected argument: ${flags.words[0]}`;
  const dataDir = flags.given('data-dir');
  if (dataDir === undefined || dataDir === '') return '--data-dir is required';
  const from = readIndex(flags, 'from', 0);
  const to = readIndex(flags, 'to', Number.MAX_SAFE_INTEGER);
  if (from === null) return `--from must be a log index, got ${flags.given('from')}`;
  if (to === null) return `--to must be a log index, got ${flags.given('to')}`;
  if (from > to) return `--from ${from} is greater than --to ${to}`;
  const [decode, all] = [flags.bool('decode'), flags.bool('all')];
  return { dataDir, from, to, decode, all };
}

function readIndex(flags: Flags, name: 'from' | 'to', initial: number): number | null {
  const text = flags.given(name);
  if (text === undefined) return initial;
  const index = /^\d{1,16}$/.test(text) ? Number(text) : NaN;
  return Number.isSafeInteger(index) ? index : null;
}
