/**
 * Decides what happens to the passwords of existing users.
 *
 * Only a login can check a password, and only while authentication is enabled. Whether a user has
 * one is fixed at its creation.
 */
import { randomUUID } from 'node:crypto';
import { escapeText } from '@conclave/base';
import type { ConnectionSettings } from '../../shared/connection/connection-settings.js';
import { Endpoints } from '../../shared/connection/endpoints.js';
import { tryPassword } from '../auth/try-password.js';
import { type ClusterState, type Declaration, ROOT, type User } from './declaration.js';

export type PasswordAction = 'set' | 'recreate';

export interface PasswordOptions {
  readonly prunes: boolean;
  readonly isInitial: boolean;
  readonly caller: string | undefined;
}

interface PasswordPlan {
  readonly passwords: Map<string, PasswordAction>;
  readonly problems: string[];
  readonly warnings: string[];
}

export async function comparePasswords(
  connection: ConnectionSettings,
  wanted: Declaration,
  state: ClusterState,
  options: PasswordOptions,
): Promise<PasswordPlan> {
  const plan: PasswordPlan = { passwords: new Map(), problems: [], warnings: [] };
  const managed = new Map(
    [...(wanted.users ?? [])].filter(
      ([name, user]) =>
        state.users.has(name) &&
        (user.password !== undefined || (options.prunes && !user.keepPassword)),
    ),
  );
  if (managed.has(ROOT) && managed.get(ROOT)?.password === undefined) {
    managed.delete(ROOT);
    plan.warnings.push(
      '--prune never removes a password of root; set passwordFile to replace it, or keepPassword: true',
    );
  }
  if (state.authentication) {
    const anonymous = new Endpoints({ ...connection, login: null });
    await planByLogin(plan, managed, anonymous, options).finally(() => anonymous.close());
  } else if (wanted.authentication === true) planWithoutLogin(plan, managed, state, options);
  else if (managed.size > 0)
    plan.warnings.push(
      'the passwords of existing users are unchanged, because authentication is disabled; apply the file again once it is enabled',
    );
  if (options.prunes && wanted.isLegacyExport)
    plan.warnings.push(
      'this export is in a format without keepPassword, so --prune keeps the passwords that it omits; to remove one, set keepPassword: false',
    );
  for (const name of plan.passwords.keys()) {
    if (managed.get(name)?.password !== undefined) continue;
    plan.warnings.push(
      `--prune removes ${state.authentication ? 'the' : 'any'} password of user ${escapeText(name)}, because the file has neither passwordFile nor keepPassword: true for it. To undo that, set users.${escapeText(name)}.passwordFile and run apply --prune again`,
    );
  }
  return plan;
}

async function planByLogin(
  { passwords, problems }: PasswordPlan,
  users: ReadonlyMap<string, User>,
  anonymous: Endpoints,
  { prunes, caller }: PasswordOptions,
): Promise<void> {
  for (const [name, { password }] of users) {
    const stored = await tryPassword(anonymous, name, password ?? randomUUID());
    if (stored === (password === undefined ? 'none' : 'same')) continue;
    const at = `users.${escapeText(name)}`;
    if (stored === 'other' && password !== undefined) passwords.set(name, 'set');
    else if (name === ROOT)
      problems.push(
        `${at}.passwordFile: root was created without a password, and cannot get one while authentication is enabled`,
      );
    else if (!prunes)
      problems.push(
        `${at}.passwordFile: this user was created without a password, and cannot get one; delete the user first, or add --prune`,
      );
    else if (name === caller)
      problems.push(
        `${at}: adding or removing a password would delete the user who runs this command; run it as root`,
      );
    else passwords.set(name, 'recreate');
  }
}

function planWithoutLogin(
  { passwords, warnings }: PasswordPlan,
  users: ReadonlyMap<string, User>,
  state: ClusterState,
  { prunes, isInitial }: PasswordOptions,
): void {
  for (const [name, { roles, password }] of users) {
    if (name === ROOT) passwords.set(name, 'recreate');
    else if (isInitial) {
      // The user comes from this file, possibly from a concurrent run that a deletion would disturb.
      if (password !== undefined) passwords.set(name, 'set');
    } else if (prunes || state.users.get(name)?.roles.every((role) => roles.includes(role))) {
      passwords.set(name, 'recreate');
    } else {
      // An interruption after the deletion would lose the roles that the file omits.
      passwords.set(name, 'set');
      warnings.push(
        `the command will fail if user ${escapeText(name)} was created without a password; to avoid that, list all of its roles`,
      );
    }
  }
}
