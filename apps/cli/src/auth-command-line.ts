/** `user ...`, `role ...` and `auth ...`, read into a value; words and texts of faults are etcdctl's. */
import { encodeUtf8, prefixRangeEnd } from '@conclave/base';
import { PermissionType } from '@conclave/wire';
import { TypedFault } from './command-fault.js';
import type { Flags } from './verb-flags.js';

/** Where a new password comes from: this command, two questions, a line of input; or there is none. */
export type NewPassword =
  | { readonly from: 'line'; readonly text: string }
  | { readonly from: 'questions' | 'input' | 'nowhere' };

/** Keys as a permission names them; no end: one key. */
export interface PermittedKeys {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

export type AuthVerb =
  | { readonly verb: 'user add'; readonly name: string; readonly password: NewPassword }
  | { readonly verb: 'user passwd'; readonly name: string; readonly password: NewPassword }
  | { readonly verb: 'user get'; readonly name: string; readonly detail: boolean }
  | { readonly verb: 'user delete'; readonly name: string }
  | { readonly verb: 'user grant-role'; readonly name: string; readonly role: string }
  | { readonly verb: 'user revoke-role'; readonly name: string; readonly role: string }
  | { readonly verb: 'role add' | 'role delete' | 'role get'; readonly role: string }
  | {
      readonly verb: 'role grant-permission';
      readonly role: string;
      readonly permType: PermissionType;
      readonly keys: PermittedKeys;
    }
  | {
      readonly verb: 'role revoke-permission';
      readonly role: string;
      /** As it was written: it is told so. */
      readonly given: string;
      readonly keys: PermittedKeys;
    }
  | { readonly verb: 'user list' | 'role list' | 'auth enable' | 'auth disable' | 'auth status' };

/** Told by the first two words. Throws a `TypedFault`. */
export function readAccess(flags: Flags): AuthVerb {
  const verb = readVerb(flags);
  if (typeof verb === 'string') throw new TypedFault(verb);
  return verb;
}

function readVerb(flags: Flags): AuthVerb | string {
  const [noun, verb, ...words] = flags.words;
  const command = `${noun} ${verb ?? ''}`.trimEnd();
  switch (command) {
    case 'user list':
    case 'role list':
      return words.length === 0 ? { verb: command } : `${command} command requires no arguments`;
    case 'auth enable':
    case 'auth disable':
    case 'auth status':
      if (words.length === 0) return { verb: command };
      return `${command} command does not accept any arguments`;
    case 'user add':
    case 'user passwd':
    case 'user get':
    case 'user delete': {
      const [name, ...more] = words;
      if (name === undefined || more.length > 0) {
        return `${command} command requires user name as its argument`;
      }
      if (command === 'user add') return readNewUser(name, flags);
      if (command === 'user passwd') return { verb: command, name, password: typed(flags) };
      if (command === 'user get') return { verb: command, name, detail: flags.bool('detail') };
      return { verb: command, name };
    }
    case 'user grant-role':
    case 'user revoke-role': {
      const [name, role, ...more] = words;
      if (name !== undefined && role !== undefined && more.length === 0) {
        return { verb: command, name, role };
      }
      const said = command === 'user grant-role' ? 'user grant command' : command;
      return `${said} requires user name and role name as its argument`;
    }
    case 'role add':
    case 'role delete':
    case 'role get': {
      const [role, ...more] = words;
      if (role !== undefined && more.length === 0) return { verb: command, role };
      return `${command} command requires role name as its argument`;
    }
    case 'role grant-permission':
      return readGrant(words, flags);
    case 'role revoke-permission':
      return readRevocation(words, flags);
    default:
      return `unknown command: ${command}`;
  }
}

function typed(flags: Flags): NewPassword {
  return { from: flags.bool('interactive') ? 'questions' : 'input' };
}

function readNewUser(given: string, flags: Flags): AuthVerb | string {
  const verb = 'user add';
  if (flags.bool('no-password')) return { verb, name: given, password: { from: 'nowhere' } };
  const said = flags.text('new-user-password');
  if (said !== '') return { verb, name: given, password: { from: 'line', text: said } };
  const colon = given.indexOf(':');
  if (colon < 0) return { verb, name: given, password: typed(flags) };
  if (colon === 0) return 'empty user name is not allowed';
  const password = { from: 'line', text: given.slice(colon + 1) } as const;
  return { verb, name: given.slice(0, colon), password };
}

const PERMISSIONS: Readonly<Record<string, PermissionType>> = {
  READ: PermissionType.READ,
  WRITE: PermissionType.WRITE,
  READWRITE: PermissionType.READWRITE,
};

function readGrant(words: readonly string[], flags: Flags): AuthVerb | string {
  const [role, type, key, end] = words;
  if (role === undefined || type === undefined || key === undefined) {
    return 'role grant command requires role name, permission type, and key [endkey] as its argument';
  }
  const permType = PERMISSIONS[type.toUpperCase()];
  if (permType === undefined) return `invalid permission type: ${type}`;
  const keys = readKeys(key, end, flags);
  if (typeof keys === 'string') return keys;
  return { verb: 'role grant-permission', role, permType, keys };
}

function readRevocation(words: readonly string[], flags: Flags): AuthVerb | string {
  const [role, key, end] = words;
  if (role === undefined || key === undefined) {
    return 'role revoke-permission command requires role name and key [endkey] as its argument';
  }
  const keys = readKeys(key, end, flags);
  return typeof keys === 'string'
    ? keys
    : { verb: 'role revoke-permission', role, given: key, keys };
}

/** As an end: there is none. As a key: the first there can be. */
const ZERO = Uint8Array.of(0);

/** An empty key stands for the first one, and with a flag for all keys. */
function readKeys(given: string, end: string | undefined, flags: Flags): PermittedKeys | string {
  const isPrefix = flags.bool('prefix');
  const isOpen = flags.bool('from-key');
  if (isPrefix && isOpen && (end === undefined || given === '')) {
    return '--from-key and --prefix flags are mutually exclusive';
  }
  if (given === '') return { key: ZERO, rangeEnd: isPrefix || isOpen ? ZERO : encodeUtf8('') };
  const key = encodeUtf8(given);
  if (end !== undefined) {
    if (isPrefix) return 'unexpected endkey argument with --prefix flag';
    if (isOpen) return 'unexpected endkey argument with --from-key flag';
    return { key, rangeEnd: encodeUtf8(end) };
  }
  if (isOpen) return { key, rangeEnd: ZERO };
  return { key, rangeEnd: isPrefix ? prefixRangeEnd(key) : encodeUtf8('') };
}
