/** `help`, `options`, `completion` and `version`. */
import { CONCLAVE_VERSION, ETCD_VERSION } from '@conclave/process';
import { coloursFor } from '../terminal/colour.js';
import { EXIT_USAGE } from '../subcommand/errors.js';
import { SCRIPTS, completionScript } from '../completion/scripts.js';
import { CONNECTION, CONNECTION_SWITCHES } from '../flags/flag-table.js';
import { readFlags } from '../flags/parse-flags.js';
import type { CommandCall, CommandRunner } from './command.js';
import { findCommand } from './find-command.js';
import { Help } from './help.js';
import { unknownCommand } from './unknown-command.js';

/** etcdctl prints the API version without the patch number. */
const API_VERSION = ETCD_VERSION.replace(/\.\d+$/, '');

function print({ out }: CommandCall, text: string): number {
  out.print(text);
  return 0;
}

function helpFor({ program, commands }: CommandCall): Help {
  return new Help(program, commands, coloursFor(process.stdout.isTTY, process.env));
}

/**
 * Returns the positional arguments. Connection flags are ignored, but parsed so that their values
 * are skipped.
 */
function positionalArguments({ args }: CommandCall): readonly string[] {
  const flags = readFlags(args, CONNECTION);
  return typeof flags === 'string' ? args.filter((arg) => !arg.startsWith('-')) : flags.words;
}

/** Prints the general help, or the help of the named subcommand. */
export const runHelp: CommandRunner = async (call) => {
  const words = positionalArguments(call);
  const help = helpFor(call);
  if (words.length === 0) return print(call, help.all());
  const found = findCommand(words, call.commands, CONNECTION_SWITCHES);
  switch (found.type) {
    case 'command':
      return print(call, help.one(found.command));
    case 'family':
      return print(call, help.family(found.path));
    case 'unknown':
      return unknownCommand(call, found);
  }
};

export const runOptions: CommandRunner = async (call) => print(call, helpFor(call).options());

export const runCompletion: CommandRunner = async (call) => {
  const [shell = '', ...more] = call.args;
  const script = more.length > 0 ? null : completionScript(shell, call.program);
  if (script !== null) return print(call, script);
  const given = shell === '' ? '' : `, got ${[shell, ...more].join(' ')}`;
  call.err.print(
    `conclavectl: completion requires one of ${[...SCRIPTS.keys()].join(', ')}${given}`,
  );
  return EXIT_USAGE;
};

export const runVersion: CommandRunner = async (call) => {
  const [more] = positionalArguments(call);
  if (more !== undefined) {
    call.err.print(`conclavectl: unexpected argument: ${more}`);
    return EXIT_USAGE;
  }
  const { program } = call;
  const version = program === 'conclavectl' ? CONCLAVE_VERSION : ETCD_VERSION;
  return print(call, `${program} version: ${version}\nAPI version: ${API_VERSION}`);
};
