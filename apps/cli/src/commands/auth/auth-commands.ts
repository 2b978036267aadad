/** The `user`, `role` and `auth` subcommands. */
import { EMPTY_BYTES, decodeUtf8, encodeUtf8, fileText, prefixRangeEnd } from '@conclave/base';
import {
  AuthService,
  EtcdError,
  type MethodDescriptor,
  PASSWORD_NOT_CHANGEABLE,
  PermissionType,
} from '@conclave/wire';
import type { CommandCall, CommandRunner } from '../../shared/command.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import type { Flags } from '../../shared/flags/parse-flags.js';
import { formatsOf, readFormat } from '../../shared/print/printer.js';
import { ArgumentError, failureText } from '../../shared/subcommand/errors.js';
import {
  type CommandArguments,
  type EtcdctlContext,
  etcdctlCommand,
  rpcCommand,
} from '../../shared/subcommand/etcdctl-command.js';
import { ALL_KEYS, type KeyRange, ZERO } from '../../shared/subcommand/key-selection.js';
import { unusedHandler } from '../../shared/subcommand/unused-arguments.js';
import { promptSecret, readLine } from '../../shared/terminal/standard-input.js';
import { ROLE, USER } from './flags.js';
import { tryPassword } from './try-password.js';

const FLAGS = [...USER, ...ROLE];

const PERMISSIONS: Readonly<Record<string, PermissionType>> = {
  READ: PermissionType.READ,
  WRITE: PermissionType.WRITE,
  READWRITE: PermissionType.READWRITE,
};

function noArguments({ words }: CommandArguments, command: string): void {
  if (words.length === 0) return;
  const reason = command.startsWith('auth') ? 'does not accept any' : 'requires no';
  throw new ArgumentError(`${command} command ${reason} arguments`);
}

function nameArgument({ flags }: CommandArguments, kind: 'user' | 'role', action: string): string {
  const [name, ...more] = flags.words;
  if (name !== undefined && more.length === 0) return name;
  throw new ArgumentError(`${kind} ${action} command requires ${kind} name as its argument`);
}

function userAndRole({ flags }: CommandArguments, command: string): { user: string; role: string } {
  const [user, role, ...more] = flags.words;
  if (user !== undefined && role !== undefined && more.length === 0) return { user, role };
  throw new ArgumentError(`${command} requires user name and role name as its argument`);
}

export const authEnable = etcdctlCommand({
  flags: FLAGS,

  read: (line) => noArguments(line, 'auth enable'),
  run: async (_options, context) => {
    await enable(context);
    context.out.print('Authentication Enabled');
  },
});

export const authDisable = etcdctlCommand({
  flags: FLAGS,

  read: (line) => noArguments(line, 'auth disable'),
  run: async (_options, { endpoints, out }) => {
    await endpoints.request(AuthService.authDisable, {});
    out.print('Authentication Disabled');
  },
});

export const authStatus = listCommand(AuthService.authStatus, 'auth status');
export const userList = listCommand(AuthService.userList, 'user list');
export const roleList = listCommand(AuthService.roleList, 'role list');

function listCommand<Q, R extends object>(
  method: MethodDescriptor<Q, R>,
  command: string,
): CommandRunner {
  return rpcCommand(method, FLAGS, (line) => {
    noArguments(line, command);
    return [{}];
  });
}

export const userAdd = etcdctlCommand({
  flags: FLAGS,
  responseType: AuthService.userAdd.response,
  read: (line, call) => {
    const { flags } = line;
    if (flags.bool('no-password') && flags.text('new-user-password') !== '') {
      unusedHandler(call)(['--new-user-password'], 'It cannot be combined with --no-password.');
    }
    return readNewUser(nameArgument(line, 'user', 'add'), flags);
  },
  run: async ({ name, password }, { endpoints, printer }) => {
    const options = { noPassword: password.from === 'none' };
    const request = { name, password: passwordOf(name, password), options };
    const response = await endpoints.request(AuthService.userAdd, request);
    printer.show(AuthService.userAdd.response, response, { user: name });
  },
});

export const userPasswd = etcdctlCommand({
  flags: FLAGS,
  responseType: AuthService.userChangePassword.response,
  read: (line) => ({
    name: nameArgument(line, 'user', 'passwd'),
    password: passwordInput(line.flags),
  }),
  run: async ({ name, password }, { endpoints, printer, err }) => {
    const method = AuthService.userChangePassword;
    const request = { name, password: passwordOf(name, password) };
    const response = await endpoints.request(method, request);
    if (request.password === '')
      err.print('Warning: the password is empty, which disables password login for this user');
    else if (await lacksPassword(endpoints, request)) throw new Error(PASSWORD_NOT_CHANGEABLE);
    printer.show(method.response, response);
  },
});

/**
 * etcd accepts a password for a user that was created without one, and ignores it.
 * Other errors do not show that: for example, authentication may be disabled.
 */
async function lacksPassword(
  { connection }: Endpoints,
  { name, password }: { name: string; password: string },
): Promise<boolean> {
  const { token: _, ...settings } = connection;
  const anonymous = new Endpoints({ ...settings, login: null });
  const stored = await tryPassword(anonymous, name, password).catch(() => null);
  anonymous.close();
  return stored === 'none';
}

export const userGet = etcdctlCommand({
  flags: FLAGS,
  // With --detail it prints roles, which have more formats than users.
  responseType: AuthService.roleGet.response,
  read: (line) => ({ name: nameArgument(line, 'user', 'get'), detail: line.flags.bool('detail') }),
  run: async ({ name, detail }, { endpoints, printer, out }) => {
    const { userGet, roleGet } = AuthService;
    if (!detail) readFormat(printer.format, formatsOf(userGet.response));
    const response = await endpoints.request(userGet, { name });
    if (!detail) return printer.show(userGet.response, response, { user: name });
    out.print(`User: ${name}`);
    for (const role of response.roles) {
      out.line('');
      printer.show(roleGet.response, await endpoints.request(roleGet, { role }), { role });
    }
  },
});

export const userDelete = rpcCommand(AuthService.userDelete, FLAGS, (line) => {
  const name = nameArgument(line, 'user', 'delete');
  return [{ name }, { user: name }];
});

export const userGrantRole = rpcCommand(AuthService.userGrantRole, FLAGS, (line) => {
  const names = userAndRole(line, 'user grant command');
  return [names, names];
});

export const userRevokeRole = rpcCommand(AuthService.userRevokeRole, FLAGS, (line) => {
  const names = userAndRole(line, 'user revoke-role');
  return [{ name: names.user, role: names.role }, names];
});

export const roleAdd = rpcCommand(AuthService.roleAdd, FLAGS, (line) => {
  const role = nameArgument(line, 'role', 'add');
  return [{ name: role }, { role }];
});

export const roleDelete = rpcCommand(AuthService.roleDelete, FLAGS, (line) => {
  const role = nameArgument(line, 'role', 'delete');
  return [{ role }, { role }];
});

export const roleGet = rpcCommand(AuthService.roleGet, FLAGS, (line) => {
  const role = nameArgument(line, 'role', 'get');
  return [{ role }, { role }];
});

export const roleGrantPermission = rpcCommand(
  AuthService.roleGrantPermission,
  FLAGS,
  ({ flags }, call) => {
    const [role, type, key, end] = flags.words;
    if (role === undefined || type === undefined || key === undefined) {
      throw new ArgumentError(
        'role grant command requires role name, permission type, and key [endkey] as its argument',
      );
    }
    const permType = PERMISSIONS[type.toUpperCase()];
    if (permType === undefined) throw new ArgumentError(`invalid permission type: ${type}`);
    checkRangeEnd(key, end, call);
    return [{ name: role, perm: { permType, ...readPermissionRange(key, end, flags) } }, { role }];
  },
);

export const roleRevokePermission = rpcCommand(
  AuthService.roleRevokePermission,
  FLAGS,
  ({ flags }, call) => {
    const [role, key, end] = flags.words;
    if (role === undefined || key === undefined) {
      throw new ArgumentError(
        'role revoke-permission command requires role name and key [endkey] as its argument',
      );
    }
    checkRangeEnd(key, end, call);
    const range = readPermissionRange(key, end, flags);
    return [
      { role, ...range },
      { role, keys: revokedKeysText(key, range) },
    ];
  },
);

/**
 * Enables authentication. If the user root lacks the root role, grants it first, as etcdctl does.
 */
async function enable({ endpoints }: EtcdctlContext): Promise<void> {
  try {
    await endpoints.request(AuthService.authEnable, {});
  } catch (error) {
    if (failureText(error) !== EtcdError.ROOT_ROLE_MISSING) throw error;
    await endpoints.request(AuthService.roleAdd, { name: 'root' }).catch((failure: unknown) => {
      if (failureText(failure) !== EtcdError.ROLE_EXISTS) throw failure;
    });
    await endpoints.request(AuthService.userGrantRole, { user: 'root', role: 'root' });
    await endpoints.request(AuthService.authEnable, {});
  }
}

function passwordOf(name: string, password: NewPassword): string {
  switch (password.from) {
    case 'arguments':
      return password.text;
    case 'none':
      return '';
    case 'stdin':
      return decoded(readLine());
    case 'prompt': {
      const first = promptSecret(`Password of ${name}: `);
      if (first === '') throw new ArgumentError('empty password');
      const again = promptSecret(`Type password of ${name} again for confirmation: `);
      if (first !== again) throw new ArgumentError('given passwords are different');
      return decoded(first);
    }
  }
}

/** Standard input may be a file from an editor, or a pipe from Windows PowerShell. */
function decoded(line: string): string {
  const password = fileText(encodeUtf8(line));
  if (password.ok) return password.text;
  throw new ArgumentError(
    'the password contains NUL bytes, as UTF-16 does; save the file as UTF-8',
  );
}

// Parses the arguments of `user` and `role`. The error messages are etcdctl's.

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

function checkRangeEnd(key: string, end: string | undefined, call: CommandCall): void {
  if (key !== '' || end === undefined) return;
  unusedHandler(call)([end], 'An empty KEY cannot have an END. For all keys, use --prefix.');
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
