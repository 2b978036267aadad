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
  readonly isInitial: boolean;
  readonly caller: string | undefined;
  /** The changes have been made, so a password that cannot be checked is not replaced again. */
  readonly isFinalCheck?: boolean;
}

interface PasswordPlan {
  readonly passwords: Map<string, PasswordAction>;
  readonly problems: string[];
}

export async function comparePasswords(
  connection: ConnectionSettings,
  wanted: Declaration,
  state: ClusterState,
  options: PasswordOptions,
): Promise<PasswordPlan> {
  const plan: PasswordPlan = { passwords: new Map(), problems: [] };
  // Root's password is never removed, so a file that does not mention it leaves nothing open.
  const managed = new Map(
    [...(wanted.users ?? [])].filter(
      ([name, { password, keepPassword }]) =>
        state.users.has(name) && (password !== undefined || !(keepPassword ?? name === ROOT)),
    ),
  );
  if (managed.has(ROOT) && managed.get(ROOT)?.password === undefined) {
    managed.delete(ROOT);
    plan.problems.push(
      "users.root.keepPassword: root's password cannot be removed; set passwordFile to replace it",
    );
  }
  if (state.authentication) {
    const anonymous = new Endpoints({ ...connection, login: null });
    await planByLogin(plan, managed, anonymous, options).finally(() => anonymous.close());
  } else if (!options.isFinalCheck) {
    // The file need not decide about a password until it enables authentication.
    const users = [...managed].filter(([, user]) => wanted.authentication || !isSilent(user));
    planWithoutLogin(plan, new Map(users), options);
  }
  return plan;
}

/** Until authentication is enabled, another run cannot check that the users of this one have no password. */
export function repetitionAdvice(
  { authentication, users }: Declaration,
  state: ClusterState,
  { isInitial }: PasswordOptions,
): string {
  const advice = 'run the command again for the rest';
  const silent = [...(users ?? [])].filter(([name, user]) => name !== ROOT && isSilent(user));
  if (!authentication || state.authentication || isInitial || silent.length === 0) return advice;
  const names = escapeText(silent.map(([name]) => name).join(', '));
  return `add "keepPassword: false" to these users in the file: ${names}. Then ${advice}`;
}

function isSilent({ password, keepPassword }: User): boolean {
  return password === undefined && keepPassword === undefined;
}

function silenceProblem(name: string, verb: 'has' | 'may have'): string {
  return `users.${escapeText(name)}: this user ${verb} a password that the file does not mention; add keepPassword: true to keep it, keepPassword: false to remove it, or passwordFile to replace it`;
}

async function planByLogin(
  { passwords, problems }: PasswordPlan,
  users: ReadonlyMap<string, User>,
  anonymous: Endpoints,
  { caller }: PasswordOptions,
): Promise<void> {
  for (const [name, user] of users) {
    const { password } = user;
    const stored = await tryPassword(anonymous, name, password ?? randomUUID());
    if (stored === (password === undefined ? 'none' : 'same')) continue;
    const at = `users.${escapeText(name)}`;
    if (isSilent(user)) problems.push(silenceProblem(name, 'has'));
    else if (stored === 'other' && password !== undefined) passwords.set(name, 'set');
    else if (name === ROOT)
      problems.push(
        `${at}.passwordFile: root was created without a password, and cannot get one while authentication is enabled`,
      );
    else if (name === caller)
      problems.push(
        `${at}: adding or removing a password would delete the user who runs this command; run it as root`,
      );
    else passwords.set(name, 'recreate');
  }
}

function planWithoutLogin(
  { passwords, problems }: PasswordPlan,
  users: ReadonlyMap<string, User>,
  { isInitial }: PasswordOptions,
): void {
  for (const [name, user] of users) {
    if (isInitial && name !== ROOT) {
      // The user comes from this file, possibly from a concurrent run that a deletion would disturb.
      if (user.password !== undefined) passwords.set(name, 'set');
    } else if (isSilent(user)) problems.push(silenceProblem(name, 'may have'));
    else passwords.set(name, 'recreate');
  }
}
