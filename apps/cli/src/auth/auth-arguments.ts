/** Parses the arguments of `user` and `role`. The error messages are etcdctl's. */
import { EMPTY_BYTES, decodeUtf8, encodeUtf8, prefixRangeEnd } from '@conclave/base';
import { ArgumentError } from '../subcommand/errors.js';
import { ALL_KEYS, type KeyRange, ZERO } from '../keys/key-range.js';
import type { Flags } from '../flags/parse-flags.js';

/** The source of a new password. */
export type NewPassword =
  | { readonly from: 'arguments'; readonly text: string }
  | { readonly from: 'prompt' | 'stdin' | 'none' };

export interface NewUser {
  readonly name: string;
  readonly password: NewPassword;
}

export function passwordInput(flags: Flags): NewPassword {
  return { from: flags.bool('interactive') ? 'prompt' : 'stdin' };
}

/** Parses `NAME[:PASSWORD]`. If a flag determines the password, the whole argument is the name. */
export function readNewUser(argument: string, flags: Flags): NewUser {
  if (flags.bool('no-password')) return { name: argument, password: { from: 'none' } };
  const text = flags.text('new-user-password');
  if (text !== '') return { name: argument, password: { from: 'arguments', text } };
  const colon = argument.indexOf(':');
  if (colon < 0) return { name: argument, password: passwordInput(flags) };
  if (colon === 0) throw new ArgumentError('empty user name is not allowed');
  const password = { from: 'arguments', text: argument.slice(colon + 1) } as const;
  return { name: argument.slice(0, colon), password };
}

/** An empty key means the lowest key, or all keys with `--prefix` or `--from-key`. */
export function readPermissionRange(
  keyText: string,
  end: string | undefined,
  flags: Flags,
): KeyRange {
  const isPrefix = flags.bool('prefix');
  const isFromKey = flags.bool('from-key');
  if (isPrefix && isFromKey && (end === undefined || keyText === '')) {
    throw new ArgumentError('--from-key and --prefix flags are mutually exclusive');
  }
  if (keyText === '')
    return isPrefix || isFromKey ? ALL_KEYS : { key: ZERO, rangeEnd: EMPTY_BYTES };
  const key = encodeUtf8(keyText);
  if (end !== undefined) {
    if (isPrefix) throw new ArgumentError('unexpected endkey argument with --prefix flag');
    if (isFromKey) throw new ArgumentError('unexpected endkey argument with --from-key flag');
    return { key, rangeEnd: encodeUtf8(end) };
  }
  if (isFromKey) return { key, rangeEnd: ZERO };
  return { key, rangeEnd: isPrefix ? prefixRangeEnd(key) : EMPTY_BYTES };
}

/** Describes a revoked permission as etcdctl does. `given` is the key as the user typed it. */
export function revokedKeysText(given: string, { rangeEnd }: KeyRange): string {
  if (rangeEnd.length === 0) return `key ${given}`;
  const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
  return `range [${given}, ${isOpen ? '<open ended>' : `${decodeUtf8(rangeEnd)})`}`;
}
