/** The two formats in which a subcommand reports a failure. */
import { printHint } from '../hints/print-hint.js';
import { coloursFor } from '../terminal/colour.js';
import { EXIT_ERROR, EXIT_USAGE, ExitError, UsageError, failureText } from './errors.js';
import type { CommandCall, CommandRunner } from '../commands/command.js';

/** Resolves with the exit code, or with nothing for 0. */
type Action = (call: CommandCall) => Promise<number | void>;

/** Reports a failure as etcdctl does. `failureCode` overrides the error's own exit code. */
export function withEtcdctlErrors(action: Action, failureCode?: number): CommandRunner {
  return async (call) => {
    try {
      return (await action(call)) ?? 0;
    } catch (error) {
      const { bad } = coloursFor(process.stderr.isTTY, process.env);
      call.err.print(`${bad('Error:')} ${failureText(error)}`);
      if (error instanceof ExitError && error.hint !== null) printHint(call.err, error.hint);
      return failureCode ?? (error instanceof ExitError ? error.exitCode : EXIT_ERROR);
    }
  };
}

/** Reports a failure after the program's name. A `UsageError` refers to the help on `topic`. */
export function withFileErrors(
  topic: string,
  action: Action,
  describe = describeFileError,
): CommandRunner {
  return async (call) => {
    try {
      return (await action(call)) ?? 0;
    } catch (error) {
      const isUsage = error instanceof UsageError;
      const text = isUsage
        ? `${error.message}; see \`conclavectl help ${topic}\``
        : describe(error);
      call.err.line(`conclavectl: ${text}`);
      return isUsage ? EXIT_USAGE : EXIT_ERROR;
    } finally {
      call.out.flush();
      call.err.flush();
    }
  };
}

/** Node's format for file system errors. Libraries pass such messages on in their own errors. */
const FILE_ERROR = /^([A-Z]+): ([^,]+), (\w+) '([^']+)'/;

/**
 * Rewords a file system error to name the operation, the file and the reason. Other messages are
 * unchanged.
 */
export function describeFileError(error: unknown): string {
  const { message } = error as Error;
  const [, code, reason, operation, file] = FILE_ERROR.exec(message) ?? [];
  if (code === undefined) return message;
  const advice = code === 'ENOENT' ? '; check the path' : '';
  return `cannot ${operation} ${file}: ${reason}${advice}`;
}
