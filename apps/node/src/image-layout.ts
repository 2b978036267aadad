/**
 * Lets the container image replace two images of etcd. etcd's own has the working directory /var/lib/etcd.
 * Bitnami's has its data in /bitnami/etcd/data, listens on all addresses, and enables authentication for
 * `ETCD_ROOT_PASSWORD`.
 *
 * Invariant: a member that was created without these rules keeps its directory, and logs a warning. They
 * never enable authentication there; it exits if a variable asks for authentication that is off.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { NodeConfig } from '@conclave/node';
import {
  type ConfigResult,
  type Environment,
  configError,
  isRemovedWithContainer,
  mountSource,
} from '@conclave/process';
import { holdsMember } from '@conclave/storage';
import { makeDirectoryDurablySync, writeFileDurablySync } from '@conclave/storage/files';

const ETCD_DIRECTORY = '/var/lib/etcd';
const BITNAMI_VOLUME = '/bitnami/etcd';
/** In the data directory of a member that was created with Bitnami's addresses, but not its directory. */
const ADDRESSES_MARK = '.listens-on-all-addresses';
/**
 * In the data directory of a member that was created with the password, which may crash before it has set it.
 */
const PASSWORD_MARK = '.uses-root-password';

/** A member's start in the image. The functions below change `env` and `warnings`. */
interface Start {
  readonly root: string;
  readonly mountinfo: string;
  readonly args: readonly string[];
  readonly env: Record<string, string | undefined>;
  readonly warnings: string[];
}

/** `root` is the root directory of the container. Outside the image, this only calls `load`. */
export function loadInImage<Config extends NodeConfig>(
  args: readonly string[],
  given: Environment,
  load: (environment: Environment) => ConfigResult<Config>,
  root = '/',
): ConfigResult<Config> {
  if (!fs.existsSync(path.join(root, 'opt/conclave/start-node.sh'))) return load(given);
  const { ETCD_ROOT_PASSWORD: password = '', ...env }: Start['env'] = given;
  const plain = load(env);
  if (plain.type !== 'run') return plain;
  const mounts = path.join(root, 'proc/self/mountinfo');
  const mountinfo = fs.existsSync(mounts) ? fs.readFileSync(mounts, 'utf8') : '';
  const start: Start = { root, mountinfo, args, env, warnings: [] };
  const hasVolume =
    ['/bitnami', BITNAMI_VOLUME].some((target) => mountSource(target, mountinfo) !== null) ||
    fs.existsSync(path.join(root, BITNAMI_VOLUME, 'data'));
  const isForEtcd = !hasVolume && useEtcdDirectory(start, plain.config);
  const isForBitnami = hasVolume || password !== '' || Boolean(env['ALLOW_NONE_AUTHENTICATION']);
  if (isForBitnami) {
    const hasMoved = isForEtcd || useBitnamiDirectory(start, plain.config, hasVolume);
    useBitnamiAddresses(start, plain.config, hasMoved);
  }
  const result = isForEtcd || isForBitnami ? load(env) : plain;
  if (result.type !== 'run') return result;
  const started = { ...result, warnings: [...result.warnings, ...start.warnings] };
  if (result.config.rootPasswordFile !== '') return started;
  return password === '' ? withoutPassword(started, env) : withPassword(started, password);
}

function isSet({ args, env }: Start, flag: string): boolean {
  const name = flag.toUpperCase().replaceAll('-', '_');
  const isDefault = flag === 'data-dir' && env['IMAGE_DATA_DIR'];
  const variable = env[`CONCLAVE_${name}`] || (!isDefault && env[`ETCD_${name}`]);
  return Boolean(variable) || args.some((arg) => RegExp(`^--?${flag}(=|$)`).test(arg));
}

/**
 * Changes to etcd's working directory if that puts the data in a volume, and reports whether it did. A
 * `WORKDIR` would also move the relative paths of existing members.
 */
function useEtcdDirectory(start: Start, { dataDir, name }: NodeConfig): boolean {
  const { root, mountinfo, env } = start;
  const isDefault = dataDir === env['ETCD_DATA_DIR'] && !isSet(start, 'data-dir');
  if (!isDefault && path.isAbsolute(dataDir)) return false;
  const target = path.join(ETCD_DIRECTORY, isDefault ? `${name}.etcd` : dataDir);
  const current = path.join('/', path.relative(root, path.resolve(dataDir)));
  const isKept = (directory: string): boolean =>
    !isRemovedWithContainer(`${directory}/`, mountinfo);
  const hasData = (directory: string): boolean =>
    fs.existsSync(path.join(root, directory, 'member'));
  const hasVolume = isKept(target) || mountSource(ETCD_DIRECTORY, mountinfo) !== null;
  if (!hasVolume || current === target) return false;
  if (hasData(current)) {
    if (!isKept(current)) start.warnings.push(outsideVolume(current, ETCD_DIRECTORY));
    return false;
  }
  if (isKept(current) && !hasData(target)) return false;
  if (isDefault) env['ETCD_DATA_DIR'] = path.join(root, target);
  else process.chdir(path.join(root, ETCD_DIRECTORY));
  return true;
}

/** Reports whether it has changed the data directory. */
function useBitnamiDirectory(start: Start, { dataDir }: NodeConfig, hasVolume: boolean): boolean {
  const { root, env, warnings } = start;
  const ownDirectory = path.join(root, BITNAMI_VOLUME, 'data');
  // Without the volume, the default command keeps /data, which is a volume too.
  const mayMove = !isSet(start, 'data-dir') && (hasVolume || !env['IMAGE_DATA_DIR']);
  const moves = mayMove && !holdsMember(dataDir);
  if (moves) env['ETCD_DATA_DIR'] = ownDirectory;
  else if (mayMove && hasVolume) warnings.push(outsideVolume(dataDir, BITNAMI_VOLUME));
  return moves;
}

function useBitnamiAddresses(start: Start, config: NodeConfig, hasMoved: boolean): void {
  const { env, warnings } = start;
  if (isSet(start, 'listen-client-urls') || isSet(start, 'config-file')) return;
  if (hasMoved || ensureAddressesMark(config)) {
    env['ETCD_LISTEN_CLIENT_URLS'] = 'http://0.0.0.0:2379';
    if (!isSet(start, 'advertise-client-urls')) {
      env['ETCD_ADVERTISE_CLIENT_URLS'] = 'http://127.0.0.1:2379';
    }
  } else {
    warnings.push(
      'the member listens only on localhost; to accept other clients, set ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379',
    );
  }
}

/** Marks a new member first. */
function ensureAddressesMark({ dataDir, dryRun }: NodeConfig): boolean {
  if (holdsMember(dataDir)) return fs.existsSync(path.join(dataDir, ADDRESSES_MARK));
  return dryRun || writeMark(dataDir, ADDRESSES_MARK) === null;
}

/** Returns the error message, or null. */
function writeMark(dataDir: string, name: string): string | null {
  try {
    makeDirectoryDurablySync(dataDir, 0o700);
    writeFileDurablySync(path.join(dataDir, name), '');
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

function outsideVolume(dataDir: string, volume: string): string {
  return (
    `the member's data is in ${dataDir}, not in the volume at ${volume}, and may be deleted with this container; ` +
    `save a snapshot, and restore it to a directory in ${volume} that ETCD_DATA_DIR names`
  );
}

type Loaded<Config> = Extract<ConfigResult<Config>, { type: 'run' }>;

const USE_PASSWORD_FILE =
  'to enable authentication, put the password in a file, and set ETCD_ROOT_PASSWORD_FILE';

/** Bitnami's image does not start without a password unless this variable is true. */
function withoutPassword<Config extends NodeConfig>(
  result: Loaded<Config>,
  env: Environment,
): ConfigResult<Config> {
  const { config } = result;
  const isForbidden = /^(no|false|0)$/i.test(env['ALLOW_NONE_AUTHENTICATION'] ?? '');
  if (!isForbidden || config.clientTls?.trustedCaFile) return result;
  const refusal = `ALLOW_NONE_AUTHENTICATION forbids a member without authentication; remove the variable, or ${USE_PASSWORD_FILE}`;
  const isNewCluster =
    !holdsMember(config.dataDir) && config.initialClusterState === 'new' && !config.autoJoin;
  if (isNewCluster) return configError(refusal, 1);
  return { ...result, config: { ...config, authenticationRefusal: refusal } };
}

function withPassword<Config extends NodeConfig>(
  result: Loaded<Config>,
  rootPassword: string,
): ConfigResult<Config> {
  const { config } = result;
  if (!fs.existsSync(path.join(config.dataDir, PASSWORD_MARK))) {
    const remedy = `remove the variable, or ${USE_PASSWORD_FILE}`;
    if (holdsMember(config.dataDir)) {
      const refusal = `ETCD_ROOT_PASSWORD could lock out the clients of this existing member; ${remedy}`;
      return { ...result, config: { ...config, authenticationRefusal: refusal } };
    }
    if (config.initialClusterState !== 'new' || config.autoJoin) {
      const reason =
        'ETCD_ROOT_PASSWORD could lock out the clients of the cluster that this member joins';
      return configError(`${reason}; ${remedy}`, 1);
    }
    const error = config.dryRun ? null : writeMark(config.dataDir, PASSWORD_MARK);
    if (error !== null) return configError(`cannot apply ETCD_ROOT_PASSWORD: ${error}`, 1);
  }
  return { ...result, config: { ...config, rootPassword } };
}
