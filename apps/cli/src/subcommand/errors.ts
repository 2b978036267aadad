/** Errors and exit codes. The codes are etcdctl's, except for `EXIT_USAGE`. */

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
