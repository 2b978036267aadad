/** Reports an unknown subcommand, with a suggestion, and returns the exit code. */
import { EXIT_ERROR, EXIT_USAGE } from '../subcommand/errors.js';
import { printHint } from '../hints/print-hint.js';
import type { CommandCall } from './command.js';

export function unknownCommand(
  { program, err }: Pick<CommandCall, 'program' | 'err'>,
  { path, meant }: { readonly path: string; readonly meant: string | null },
): number {
  const isOwn = program === 'conclavectl';
  err.line(
    isOwn
      ? `${program}: unknown command: ${path}`
      : `Error: unknown command "${path}" for "${program}"`,
  );
  printHint(
    err,
    meant === null
      ? `run \`${program} help\` for a list of commands.`
      : `did you mean \`${program} ${meant}\`?`,
  );
  return isOwn ? EXIT_USAGE : EXIT_ERROR;
}
