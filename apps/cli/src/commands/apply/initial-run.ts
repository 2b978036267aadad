/**
 * The record for `apply --initial`, which hosts run at every start with a file of unknown age.
 *
 * The auth revision shows whether users or roles have ever changed.
 * An empty role marks a first run that is unfinished. Unlike a key, only root can create or delete it.
 */
import { escapeText, shellWord } from '@conclave/base';
import { AuthService, EtcdError } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { EXIT_ERROR, ExitError, failureText } from '../../shared/subcommand/errors.js';
import type { NativeContext } from '../../shared/subcommand/native-command.js';
import { type Declaration, ROOT } from './declaration.js';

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

/**
 * Ends a run that must not change the cluster, and fails if that leaves the cluster open. A missing user or
 * role may have been withdrawn, so it is only a warning. `wanted` is the declaration, or its errors.
 */
export async function skipInitialRun(
  { endpoints, out, err }: NativeContext,
  file: string,
  wanted: Declaration | string[],
): Promise<void> {
  const { enabled } = await endpoints.request(AuthService.authStatus, {});
  const problem = enabled ? '' : openClusterProblem(file, wanted);
  if (problem !== '') {
    const hint = '--initial does not change a cluster that has ever had users or roles.';
    throw new ExitError(problem, EXIT_ERROR, hint);
  }
  if (Array.isArray(wanted)) err.print(`Warning: cannot check ${file}: ${wanted.join('; ')}`);
  else {
    const { users } = await endpoints.request(AuthService.userList, {});
    const { roles } = await endpoints.request(AuthService.roleList, {});
    for (const section of ['users', 'roles'] as const) {
      const existing = new Set({ users, roles }[section]);
      const missing = [...(wanted[section]?.keys() ?? [])].filter((name) => !existing.has(name));
      if (missing.length > 0)
        err.print(
          `Warning: ${file} declares ${section} that the cluster does not have: ${escapeText(missing.join(', '))}`,
        );
    }
  }
  out.print(
    'skipped: the users and roles of this cluster are already set up; to change them, run apply without --initial',
  );
}

/** For a cluster without authentication. Returns '' if the file does not enable it. */
export function openClusterProblem(file: string, wanted: Declaration | string[]): string {
  if (Array.isArray(wanted))
    return `authentication is disabled, and ${file} is invalid: ${wanted.join('; ')}`;
  if (wanted.authentication !== true) return '';
  return `authentication is disabled, although ${file} enables it; check that the file is current, and run \`conclavectl apply ${shellWord(file)}\`. To keep it disabled, set "authentication: false" in the file`;
}

function ignore(message: string): (error: unknown) => void {
  return (error) => {
    if (failureText(error) !== message) throw error;
  };
}
