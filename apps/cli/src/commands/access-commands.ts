/** Who may do what: the rows of `auth`, `user` and `role`. */
import { type CliFlag, ROLE, USER } from '../flag-table.js';
import type { Command, Run, WordKind } from './command.js';

const load = async (): Promise<Run> => (await import('./access-run.js')).runAccess;

function access(
  path: string,
  usage: string,
  summary: string,
  words: readonly WordKind[] = ['none'],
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

export const ACCESS_COMMANDS: readonly Command[] = [
  access(
    'auth enable',
    '',
    'Enables authentication',
    ['none'],
    [],
    'The user root must exist. If it lacks the root role, this command grants it.',
  ),
  access('auth disable', '', 'Disables authentication'),
  access('auth status', '', 'Shows whether authentication is enabled'),
  access(
    'user add',
    'NAME[:PASSWORD]',
    'Adds a new user',
    ['none'],
    flags('new-user-password', 'no-password', 'interactive'),
    'Prompts for the password if it is not given on the command line.',
  ),
  access('user delete', 'NAME', 'Deletes a user', ['user', 'none']),
  access('user get', 'NAME', 'Shows the roles of a user', ['user', 'none'], flags('detail')),
  access('user list', '', 'Lists all users'),
  access(
    'user passwd',
    'NAME',
    'Changes the password of a user',
    ['user', 'none'],
    flags('interactive'),
  ),
  access('user grant-role', 'NAME ROLE', 'Grants a role to a user', ['user', 'role', 'none']),
  access('user revoke-role', 'NAME ROLE', 'Revokes a role from a user', ['user', 'role', 'none']),
  access('role add', 'ROLE', 'Adds a new role'),
  access('role delete', 'ROLE', 'Deletes a role', ['role', 'none']),
  access('role get', 'ROLE', 'Shows the permissions of a role', ['role', 'none']),
  access('role list', '', 'Lists all roles'),
  access(
    'role grant-permission',
    'ROLE read|write|readwrite KEY [END]',
    'Grants a role permission on a key or range',
    ['role', PERMISSIONS, 'key'],
    ROLE,
  ),
  access(
    'role revoke-permission',
    'ROLE KEY [END]',
    "Revokes a role's permission on a key or range",
    ['role', 'key'],
    ROLE,
  ),
];
