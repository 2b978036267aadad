/**
 * Validates `.env` with each server's own parser. `docker compose up` replaces the containers before it runs
 * `setup`, so only a separate command can reject a setting while the servers still run.
 */
import { spawnSync } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { CHECK_SETTINGS_VARIABLE } from '@conclave/process';
import type { Environment } from '../../shared/command.js';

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
