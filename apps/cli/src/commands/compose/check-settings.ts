/**
 * Validates `.env` with each server's own parser. `docker compose up` replaces the containers before it runs
 * `setup`, so only a separate command can reject a setting while the servers still run.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { readBackupKey } from '@conclave/backup';
import { CHECK_SETTINGS_VARIABLE } from '@conclave/process';
import type { Environment } from '../../shared/command.js';
import { SERVER_UID, readIfExists } from './files.js';

/** The member also has flags that begin with `discovery-`. */
const SHARED_PREFIX = 'CONCLAVE_DISCOVERY_';

/** `programs` is the directory of the servers' bundles. Returns the errors. */
export function checkSettings(environment: Environment, programs: string): string[] {
  const env = { ...environment, [CHECK_SETTINGS_VARIABLE]: 'true' };
  const errors: string[] = [];
  const unknown = ['node', 'gateway', 'discovery'].flatMap((server) => {
    const program = join(programs, `conclave-${server}.js`);
    const { status, stdout, stderr } = spawnSync(process.execPath, [program], {
      env,
      encoding: 'utf8',
    });
    if (status !== 0) errors.push(`conclave-${server}: ${stderr.trim()}`);
    return stdout.match(/(?<=^unrecognized environment variable )\S+/gm) ?? [];
  });
  for (const [at, name] of unknown.entries()) {
    if (!name.startsWith(SHARED_PREFIX) || unknown.indexOf(name) < at)
      errors.push(`${name} is not a setting of any server`);
  }
  const address = environment['PUBLISH_ADDRESS']?.replaceAll(/[[\]]/g, '') ?? '';
  const isLocal = Object.values(networkInterfaces()).some((all) =>
    all?.some((one) => one.address === address),
  );
  if (!isLocal && !/^(|0\.0\.0\.0|::|127\..*)$/.test(address)) {
    errors.push(`PUBLISH_ADDRESS=${address} is not an address of this host`);
  }
  return errors;
}

/**
 * Throws if the member or the gateway would refuse to start. `volumes` has the files that `setUpHost`
 * would give them. A member that would wait is no error, because it may need the other hosts to start too.
 */
export function checkStart(environment: Environment, programs: string, volumes: string): void {
  for (const [server, volume] of [
    ['node', 'member'],
    ['gateway', 'gateway'],
  ] as const) {
    const moved = Object.entries(environment).map(([name, value]) => [
      name,
      value?.replace(/^\/secrets\//, `${join(volumes, volume)}/`),
    ]);
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [join(programs, `conclave-${server}.js`), '--dry-run'],
      { env: Object.fromEntries(moved), encoding: 'utf8', ...asServer() },
    );
    if (status === 0 || stdout.startsWith('plan: wait')) continue;
    throw new Error(`the ${volume} would not start, and nothing was changed:\n${stderr}${stdout}`);
  }
}

function asServer(): { uid?: number; gid?: number } {
  return process.getuid?.() === 0 ? { uid: SERVER_UID, gid: SERVER_UID } : {};
}

/**
 * Throws if the member could not use the key that its flag names. Returns a warning if this container may
 * lack one of the member's mounts.
 */
export function checkBackupKey(environment: Environment, project: string): string | null {
  const mounted = environment['CONCLAVE_BACKUP_KEY_FILE'];
  const file = mounted || environment['ETCD_BACKUP_KEY_FILE'];
  // `setUpHost` validates this key, and gives it to the member.
  if (!file || (file === '/secrets/backup-key' && environment['BACKUP_KEY'])) return null;
  const advice = 'put the key in this directory, and set BACKUP_KEY to its relative path instead';
  if (!existsSync(file)) {
    const hasOverride = /^\s+member:/m.test(readIfExists(join(project, 'compose.override.yml')));
    if (mounted || hasOverride || environment['COMPOSE_FILE'] || file.startsWith('/backup/')) {
      return `cannot check the backup key ${file}; the member does not start unless uid ${SERVER_UID} can read it`;
    }
    throw new Error(`the backup key ${file} is not in the member's container; ${advice}`);
  }
  readBackupKey(file);
  if (spawnSync('test', ['-r', file], asServer()).status !== 1) return null;
  throw new Error(`the member (uid ${SERVER_UID}) cannot read the backup key ${file}; ${advice}`);
}
