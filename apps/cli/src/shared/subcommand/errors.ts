/** Errors and exit codes. The codes are etcdctl's, except for `EXIT_USAGE`. */

import type { CommandCall, CommandRunner } from '../command.js';
import { coloursFor, printHint } from '../terminal/output.js';

export const EXIT_ERROR = 1;
export const EXIT_BAD_CONNECTION = 2;
/** Invalid arguments to a subcommand that etcdctl does not have. */
export const EXIT_USAGE = 2;
export const EXIT_INVALID_INPUT = 3;
/** A flag has an unsupported value. */
export const EXIT_BAD_FEATURE = 4;
const EXIT_BAD_ARGS = 128;

/** An error with its own exit code. Any other error exits with `EXIT_ERROR`. */
export class ExitError extends Error {
  readonly exitCode: number;
  /** Advice that `withEtcdctlErrors` prints after the message. */
  readonly hint: string | null;

  constructor(message: string, exitCode: number, hint: string | null = null) {
    super(message);
    this.exitCode = exitCode;
    this.hint = hint;
  }
}

/** Invalid arguments to a subcommand that etcdctl also has. */
export class ArgumentError extends ExitError {
  constructor(message: string, hint: string | null = null) {
    super(message, EXIT_BAD_ARGS, hint);
  }
}

/** Invalid arguments to a subcommand that etcdctl does not have. */
export class UsageError extends ExitError {
  constructor(message: string) {
    super(message, EXIT_USAGE);
  }
}

/** Authentication failed. The message is the server's. */
export class LoginError extends ExitError {
  constructor(message: string) {
    super(message, EXIT_BAD_CONNECTION);
  }
}

export function failureText(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Returns a parser's result, or throws a `UsageError` if the result is an error message. */
export function orUsageError<T>(result: T | string): T {
  if (typeof result === 'string') throw new UsageError(result);
  return result;
}

/** Gives a failed request an exit code and, optionally, etcdctl's prefix for its message. */
export async function orElse<T>(response: Promise<T>, exitCode: number, prefix = ''): Promise<T> {
  try {
    return await response;
  } catch (error) {
    if (error instanceof ExitError) throw error;
    const text = failureText(error);
    throw new ExitError(prefix === '' ? text : `${prefix} (${text})`, exitCode);
  }
}

// The two formats in which a subcommand reports a failure.

/** Resolves with the exit code, or with nothing for 0. */
type Action = (call: CommandCall) => Promise<number | void>;

/** Reports a failure as etcdctl does. `failureCode` overrides the error's own exit code. */
export function withEtcdctlErrors(action: Action, failureCode?: number): CommandRunner {
  return async (call) => {
    try {
      return (await action(call)) ?? 0;
    } catch (error) {
      const { bad } = coloursFor(process.stderr.isTTY, process.env);
      call.err.print(`${bad('Error:')} ${describeFileError(error)}`);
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
  const message = failureText(error);
  const [, code, reason, operation, file] = FILE_ERROR.exec(message) ?? [];
  if (code === undefined) return message;
  const advice = code === 'ENOENT' ? '; check the path' : '';
  return `cannot ${operation} ${file}: ${reason}${advice}`;
}

/** The message for a value of `--write-out` that is not one of `formats`. */
export function formatAdvice(formats: readonly string[], given: string): string {
  const accepted = `${formats.slice(0, -1).join(', ')} or ${formats.at(-1)}`;
  return `--write-out must be ${accepted} for this command, got ${given}`;
}
