/**
 * Reports arguments that a subcommand has no use for. etcdctl ignores them, and
 * scripts rely on that, so they cause a warning. The exception is `put motd hello world`, which would
 * store a truncated value. It fails, except in compatibility mode.
 */
import type { Command, CommandCall } from '../command.js';
import type { CliFlag } from '../flags/flag-table.js';
import type { Flags } from '../flags/parse-flags.js';
import { goQuote } from '../print/go-format.js';
import { printHint } from '../terminal/output.js';
import { ArgumentError } from './errors.js';

export const QUOTE_ADVICE = 'Put quotes around an argument that contains spaces.';

type Word = string | Uint8Array;

/** Reports the arguments in `unused`, if there are any. `followsValue` is true for `put`. */
export type UnusedHandler = (
  unused: readonly Word[],
  advice: string,
  followsValue?: boolean,
) => void;

export function unusedHandler(call: Pick<CommandCall, 'program' | 'err'>): UnusedHandler {
  return (unused, advice, followsValue = false) => {
    if (unused.length === 0) return;
    const what = argumentsText(unused);
    if (call.program !== 'conclavectl') {
      return printHint(call.err, `ignored the ${what}, as ${call.program} does. ${advice}`);
    }
    if (followsValue && continuesValue(unused)) throw unexpectedArguments(unused, advice);
    call.err.print(`Warning: ignored the ${what}. ${advice}`);
  };
}

export function unexpectedArguments(unused: readonly Word[], advice: string): ArgumentError {
  return new ArgumentError(`unexpected ${argumentsText(unused)}`, advice);
}

function argumentsText(words: readonly Word[]): string {
  return `argument${words.length === 1 ? '' : 's'} ${words.map(goQuote).join(' ')}`;
}

/** False for an empty shell variable, the `true` of `--prev-kv true`, and a comment. */
function continuesValue(words: readonly Word[]): boolean {
  return !/^(\s|true)*(#|$)/.test(words.map((word) => Buffer.from(word).toString()).join(' '));
}

/**
 * Compares a command line with the subcommand's row in the command table. `parsed` are the flags
 * that the subcommand parses. Those of its siblings have always been accepted, so they only warn.
 */
export function checkUnused(call: CommandCall, flags: Flags, parsed: readonly CliFlag[]): void {
  const row = rowOf(call);
  if (row === undefined) return;
  const max = argumentsMax(row.usage);
  const usage = `${call.program} ${row.path} ${row.usage}`.trimEnd();
  const advice = max > 0 ? QUOTE_ADVICE : 'To select members, use --endpoints.';
  unusedHandler(call)(flags.words.slice(max), `${advice} Usage: ${usage}`, row.path === 'put');
  for (const { name } of parsed) {
    if (flags.all(name as never).length === 0 || row.flags?.some((own) => own.name === name))
      continue;
    call.err.print(`Warning: ${row.path} ignores --${name}`);
  }
}

/** Returns the row of the running subcommand in the command table. */
export function rowOf(call: CommandCall): Command | undefined {
  return call.commands.find(({ path }) => path === call.path.join(' '));
}

/** Counts the positional arguments in a usage such as `NAME [END] --peer-urls URLS`. */
export function argumentsMax(usage: string): number {
  if (usage.includes('...')) return Infinity;
  return usage.replace(/\[?--[\w-]+( [A-Z]+)?\]*| \| /g, ' ').match(/\S+/g)?.length ?? 0;
}
