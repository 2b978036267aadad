/**
 * The record for `apply --initial`, which hosts run at every start with a file of unknown age.
 *
 * The auth revision shows whether users or roles have ever changed, also under an earlier release.
 * An empty role marks a first run that is unfinished. Unlike a key, only root can create or delete it.
 */
import { AuthService, EtcdError } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { failureText } from '../../shared/subcommand/errors.js';
import { ROOT } from './declaration.js';

export const INITIAL_ROLE = '_conclave/initial-apply';
const NEW_REVISION = 1;
/** `--root-password-file` adds a user, adds a role, and grants it. */
const ROOT_ONLY_REVISION = NEW_REVISION + 3;

export async function needsInitialRun(endpoints: Endpoints): Promise<boolean> {
  const { users } = await endpoints.request(AuthService.userList, {});
  const { authRevision } = await endpoints.request(AuthService.authStatus, {});
  // The roles are read last, so that they show a run that another host has begun in the meantime.
  const { roles } = await endpoints.request(AuthService.roleList, {});
  if (roles.includes(INITIAL_ROLE)) return true;
  if ([...users, ...roles].some((name) => name !== ROOT)) return false;
  return authRevision <= (users.length > 0 && roles.length > 0 ? ROOT_ONLY_REVISION : NEW_REVISION);
}

export async function isInitializing(endpoints: Endpoints): Promise<boolean> {
  return (await endpoints.request(AuthService.roleList, {})).roles.includes(INITIAL_ROLE);
}

/** Does nothing if another run has finished since the caller's own check. */
export async function beginInitialRun(endpoints: Endpoints): Promise<void> {
  if (!(await needsInitialRun(endpoints))) return;
  await endpoints
    .request(AuthService.roleAdd, { name: INITIAL_ROLE })
    .catch(ignore(EtcdError.ROLE_EXISTS));
}

export async function endInitialRun(endpoints: Endpoints): Promise<void> {
  if (!(await isInitializing(endpoints))) return;
  await endpoints
    .request(AuthService.roleDelete, { role: INITIAL_ROLE })
    .catch(ignore(EtcdError.ROLE_NOT_FOUND));
}

function ignore(message: string): (error: unknown) => void {
  return (error) => {
    if (failureText(error) !== message) throw error;
  };
}
