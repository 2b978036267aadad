/**
 * Returns true if an argument may be a password or token, which must be hidden from the process
 * list. It matches flag names only, so that it can run before any table is loaded. Prefixed flags
 * such as `--dest-user` match too.
 */
export function mayHoldPassword(args: readonly string[]): boolean {
  return args.some((arg) => /^(user$|--?([a-z]+-)*(user|password|jwt-token)(=|$))/.test(arg));
}
