/** The rows of `auth`, `user` and `role`. */
import { type CliFlag, ROLE, USER } from '../../flags/flag-table.js';
import { type Command, type ArgumentKind, loaderFor } from '../command.js';

const auth = loaderFor(() => import('../../auth/auth-commands.js'));

function access(
  path: string,
  load: Command['load'],
  usage: string,
  summary: string,
  words: readonly ArgumentKind[] = ['none'],
  flags: readonly CliFlag[] = [],
  about?: string,
): Command {
  return {
    ...{ path, usage, summary, group: 'access', flags, connects: true, words, load },
    ...(about === undefined ? {} : { about }),
  };
}

const flags = (...names: string[]): readonly CliFlag[] =>
  USER.filter(({ name }) => names.includes(name));
const PERMISSIONS = ['read', 'write', 'readwrite'];

export const AUTH_COMMANDS: readonly Command[] = [
  access(
    'auth enable',
    auth('authEnable'),
    '',
    'Enables authentication',
    ['none'],
    [],
    'The user root must exist. If it lacks the root role, this command grants it.',
  ),
  access('auth disable', auth('authDisable'), '', 'Disables authentication'),
  access('auth status', auth('authStatus'), '', 'Shows whether authentication is enabled'),
  access(
    'user add',
    auth('userAdd'),
    'NAME[:PASSWORD]',
    'Adds a new user',
    ['none'],
    flags('new-user-password', 'no-password', 'interactive'),
    'Prompts for the password if it is not given on the command line.',
  ),
  access('user delete', auth('userDelete'), 'NAME', 'Deletes a user', ['user', 'none']),
  access(
    'user get',
    auth('userGet'),
    'NAME',
    'Shows the roles of a user',
    ['user', 'none'],
    flags('detail'),
  ),
  access('user list', auth('userList'), '', 'Lists all users'),
  access(
    'user passwd',
    auth('userPasswd'),
    'NAME',
    'Changes the password of a user',
    ['user', 'none'],
    flags('interactive'),
  ),
  access('user grant-role', auth('userGrantRole'), 'NAME ROLE', 'Grants a role to a user', [
    'user',
    'role',
    'none',
  ]),
  access('user revoke-role', auth('userRevokeRole'), 'NAME ROLE', 'Revokes a role from a user', [
    'user',
    'role',
    'none',
  ]),
  access('role add', auth('roleAdd'), 'ROLE', 'Adds a new role'),
  access('role delete', auth('roleDelete'), 'ROLE', 'Deletes a role', ['role', 'none']),
  access('role get', auth('roleGet'), 'ROLE', 'Shows the permissions of a role', ['role', 'none']),
  access('role list', auth('roleList'), '', 'Lists all roles'),
  access(
    'role grant-permission',
    auth('roleGrantPermission'),
    'ROLE read|write|readwrite KEY [END]',
    'Grants a role permission on a key or range',
    ['role', PERMISSIONS, 'key'],
    ROLE,
  ),
  access(
    'role revoke-permission',
    auth('roleRevokePermission'),
    'ROLE KEY [END]',
    "Revokes a role's permission on a key or range",
    ['role', 'key'],
    ROLE,
  ),
];
