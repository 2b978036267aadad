/** `conclavectl log dump`: reads the command line and does it. */
import { dumpLine } from '@conclave/log';
import { type MemberLogOptions, readMemberLog } from '@conclave/migration/offline';
import type { Run } from './commands/command.js';
import { EXIT_USAGE } from './commands/usage-fault.js';
import { decodedLine } from './entry-text.js';
import { LOG_DUMP } from './flag-table.js';
import type { Output } from './output.js';
import { type Flags, readFlags } from './verb-flags.js';

const EXIT_TROUBLE = 1;

export const logDumpCommand: Run = async ({ args, out, err }) => {
  const trouble = (text: string): void => {
    err.line(`conclavectl: ${text}`);
    err.flush();
  };
  const options = readLogDump(args.slice(2));
  if (typeof options === 'string') {
    trouble(`${options}; see \`conclavectl help log dump\``);
    return EXIT_USAGE;
  }
  const found = logDump(options, out);
  if (found === null) return 0;
  trouble(found);
  return EXIT_TROUBLE;
};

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

/** A text is wrong usage. */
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
