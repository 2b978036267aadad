/**
 * Lets the container image replace Bitnami's image of etcd, which has its data in /bitnami/etcd/data,
 * listens on all addresses, and enables authentication for `ETCD_ROOT_PASSWORD`.
 *
 * Invariant: a member that was created without these rules keeps its directory and its access, and logs a
 * warning.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { NodeConfig } from '@conclave/node';
import { type ConfigResult, type Environment, configError } from '@conclave/process';
import { holdsMember } from '@conclave/storage';
import { makeDirectoryDurablySync, writeFileDurablySync } from '@conclave/storage/files';

const VOLUME = '/bitnami/etcd';
/**
 * In the data directory of a member that was created with the password, which may crash before it has set it.
 */
const PASSWORD_MARK = '.uses-root-password';

/** `root` is the root directory of the container. Outside the image, this only calls `load`. */
export function loadInImage<Config extends NodeConfig>(
  args: readonly string[],
  given: Environment,
  load: (environment: Environment) => ConfigResult<Config>,
  root = '/',
): ConfigResult<Config> {
  if (!fs.existsSync(path.join(root, 'opt/conclave/start-node.sh'))) return load(given);
  const { ETCD_ROOT_PASSWORD: password = '', ...env }: Record<string, string | undefined> = given;
  const plain = load(env);
  const volume = path.join(root, VOLUME);
  const hasVolume = isMounted(root) || fs.existsSync(path.join(volume, 'data'));
  if (!hasVolume && password === '' && !env['ALLOW_NONE_AUTHENTICATION']) return plain;
  if (plain.type !== 'run') return plain;
  const isSet = (flag: string): boolean => {
    const name = flag.toUpperCase().replaceAll('-', '_');
    const isDefault = flag === 'data-dir' && env['IMAGE_DATA_DIR'];
    const variable = env[`CONCLAVE_${name}`] || (!isDefault && env[`ETCD_${name}`]);
    return Boolean(variable) || args.some((arg) => RegExp(`^--?${flag}(=|$)`).test(arg));
  };
  const { dataDir } = plain.config;
  const warnings: string[] = [];
  // Without the volume, the default command keeps /data, which is a volume too.
  const moves = !isSet('data-dir') && (hasVolume || !env['IMAGE_DATA_DIR']);
  if (moves && !holdsMember(dataDir)) {
    const defaults = {
      'listen-client-urls': 'http://0.0.0.0:2379',
      'advertise-client-urls': 'http://127.0.0.1:2379',
      'data-dir': path.join(volume, 'data'),
    };
    for (const [flag, value] of Object.entries(defaults)) {
      if (!isSet(flag)) env[`ETCD_${flag.toUpperCase().replaceAll('-', '_')}`] = value;
    }
  } else if (moves && hasVolume) {
    warnings.push(
      `the member's data is in ${dataDir}, not in the volume at ${VOLUME}, and may be deleted with this container; ` +
        `save a snapshot, and restore it to a directory in ${VOLUME} that ETCD_DATA_DIR names`,
    );
  }
  const result = load(env);
  if (result.type !== 'run') return result;
  return withPassword({ ...result, warnings: [...result.warnings, ...warnings] }, password);
}

function withPassword<Config extends NodeConfig>(
  result: Extract<ConfigResult<Config>, { type: 'run' }>,
  rootPassword: string,
): ConfigResult<Config> {
  const { config } = result;
  if (rootPassword === '' || config.rootPasswordFile !== '' || config.dryRun) return result;
  const mark = path.join(config.dataDir, PASSWORD_MARK);
  const advice =
    'to enable authentication, put the password in a file, and set ETCD_ROOT_PASSWORD_FILE';
  if (!fs.existsSync(mark)) {
    if (holdsMember(config.dataDir)) {
      const warning = `ETCD_ROOT_PASSWORD has no effect, because the member already has data; ${advice}`;
      return { ...result, warnings: [...result.warnings, warning] };
    }
    if (config.initialClusterState !== 'new' || config.autoJoin) {
      const reason =
        'ETCD_ROOT_PASSWORD could lock out the clients of the cluster that this member joins';
      return configError(`${reason}; remove the variable, or ${advice}`, 1);
    }
    try {
      makeDirectoryDurablySync(config.dataDir, 0o700);
      writeFileDurablySync(mark, '');
    } catch (error) {
      return configError(`cannot apply ETCD_ROOT_PASSWORD: ${(error as Error).message}`, 1);
    }
  }
  return { ...result, config: { ...config, rootPassword } };
}

function isMounted(root: string): boolean {
  const file = path.join(root, 'proc/self/mountinfo');
  return (
    fs.existsSync(file) && /^(\S+ ){4}\/bitnami(\/etcd)? /m.test(fs.readFileSync(file, 'utf8'))
  );
}
