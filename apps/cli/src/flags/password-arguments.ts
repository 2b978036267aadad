/** Which command lines everybody on the machine must not read, in its list of processes. */

/**
 * True: a word may be a password, or the token of a user. By names alone, so that it is known before any
 * table is loaded; flags of another cluster (`--dest-user`) have the same words behind theirs.
 */
export function mayHoldPassword(args: readonly string[]): boolean {
  return args.some((arg) => /^(user$|--?([a-z]+-)*(user|password|jwt-token)(=|$))/.test(arg));
}
