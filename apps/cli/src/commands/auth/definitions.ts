/** The rows of `auth`, `user` and `role` in the command table. */
import { clusterCommands, loaderFor } from '../../shared/command.js';
import { type CliFlag } from '../../shared/flags/flag-table.js';
import { ROLE, USER } from './flags.js';

const auth = loaderFor(() => import('./auth-commands.js'));

const flags = (...names: string[]): readonly CliFlag[] =>
  USER.filter(({ name }) => names.includes(name));

export const AUTH_COMMANDS = clusterCommands('access', {
  'auth enable': {
    summary: 'Enables authentication',
    about: 'The user root must exist. If it lacks the root role, this command grants it.',
    load: auth('authEnable'),
  },
  'auth disable': { summary: 'Disables authentication', load: auth('authDisable') },
  'auth status': { summary: 'Shows whether authentication is enabled', load: auth('authStatus') },
  'user add NAME[:PASSWORD]': {
    summary: 'Adds a new user',
    flags: flags('new-user-password', 'no-password', 'interactive'),
    about: 'Prompts for the password if it is not given on the command line.',
    load: auth('userAdd'),
  },
  'user delete NAME': {
    summary: 'Deletes a user',
    words: ['user', 'none'],
    load: auth('userDelete'),
  },
  'user get NAME': {
    summary: 'Shows the roles of a user',
    flags: flags('detail'),
    words: ['user', 'none'],
    load: auth('userGet'),
  },
  'user list': { summary: 'Lists all users', load: auth('userList') },
  'user passwd NAME': {
    summary: 'Changes the password of a user',
    flags: flags('interactive'),
    words: ['user', 'none'],
    load: auth('userPasswd'),
  },
  'user grant-role NAME ROLE': {
    summary: 'Grants a role to a user',
    words: ['user', 'role', 'none'],
    load: auth('userGrantRole'),
  },
  'user revoke-role NAME ROLE': {
    summary: 'Revokes a role from a user',
    words: ['user', 'role', 'none'],
    load: auth('userRevokeRole'),
  },
  'role add ROLE': { summary: 'Adds a new role', load: auth('roleAdd') },
  'role delete ROLE': {
    summary: 'Deletes a role',
    words: ['role', 'none'],
    load: auth('roleDelete'),
  },
  'role get ROLE': {
    summary: 'Shows the permissions of a role',
    words: ['role', 'none'],
    load: auth('roleGet'),
  },
  'role list': { summary: 'Lists all roles', load: auth('roleList') },
  'role grant-permission ROLE read|write|readwrite KEY [END]': {
    summary: 'Grants a role permission on a key or range',
    flags: ROLE,
    words: ['role', ['read', 'write', 'readwrite'], 'key', 'key', 'none'],
    load: auth('roleGrantPermission'),
  },
  'role revoke-permission ROLE KEY [END]': {
    summary: "Revokes a role's permission on a key or range",
    flags: ROLE,
    words: ['role', 'key', 'key', 'none'],
    load: auth('roleRevokePermission'),
  },
});
