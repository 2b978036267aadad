/**
 * `compose setup-stack`, which runs before every start of docker-compose.yml. It maintains these files in the
 * `stack` volume:
 *
 *     nats-token, grafana-password   The secrets in use: the operator's or the generated ones.
 *     discovery-token                The generated discovery token.
 *     generated/                     The secrets that apply unless the operator provides others.
 *     tls                            The stack has run with secure.yml, and without allow-plaintext.yml.
 *     nats-tls                       NATS requires TLS.
 *     compacts                       The stack was created with automatic compaction.
 *
 * Only a new stack gets a generated NATS token, `discovery-token`, `nats-tls` or `compacts` by default. One
 * that has data but lacks these files keeps its clients and its history.
 */
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { publicationRefusal } from '@conclave/process';
import { readSettingFile } from '@conclave/sockets';
import { makeDirectoryDurablySync } from '@conclave/storage/files';
import type { Environment } from '../../shared/command.js';
import { failureText } from '../../shared/subcommand/errors.js';
import { SERVER_UID, newSecret, readSecret, writeFor } from './files.js';

/** The contents of the files in deploy/secrets. It is never installed. */
const PLACEHOLDER = 'change-me';
const PROJECT_RECORD = '.conclave-project';

export interface StackPaths {
  readonly stack: string;
  /** A volume for the gateways and the discovery service, which must not read `stack`. */
  readonly gatewayDefaults: string;
  readonly discoveryData: string;
  readonly secrets: string;
  /** The directory of docker-compose.yml. */
  readonly project: string;
  /** The paths that `project` may have on the host. */
  readonly hostPaths: readonly string[];
}

/** Returns warnings. `securesFeed` generates a new NATS token, and requires TLS if the stack has it. */
export function setUpStack(paths: StackPaths, env: Environment, securesFeed: boolean): string[] {
  const has = (name: string): boolean => fs.existsSync(join(paths.stack, name));
  const write = (name: string, text = '', mode?: number): void =>
    writeFor(SERVER_UID, join(paths.stack, name), text, mode);
  const generate = (name: string): void => {
    const directory = join(paths.stack, 'generated');
    makeDirectoryDurablySync(directory);
    if (process.getuid?.() === 0) fs.chownSync(directory, SERVER_UID, SERVER_UID);
    write(join('generated', name), newSecret());
  };
  const install = (name: string, given: string, mode: number): void => {
    if (given === PLACEHOLDER && !has(join('generated', name))) generate(name);
    const secret = given === PLACEHOLDER ? readSecret(join(paths.stack, 'generated', name)) : given;
    write(name, `${secret}\n`, mode);
  };

  const token = readSecret(join(paths.secrets, 'nats-token'));
  const password = readSecret(join(paths.secrets, 'grafana-password'));
  const warnings = checkProjectName(paths, env['PROJECT_NAME'] ?? '');
  const hasTls = Boolean(env['IS_SECURE']);
  const isNew = !has('nats-token') && fs.readdirSync(paths.discoveryData).length === 0;
  const secureFeed = 'run: sh deploy/stack.sh secure-feed';
  if (has('tls') && !hasTls) {
    throw new Error(
      'this stack uses TLS; set COMPOSE_FILE=docker-compose.yml:deploy/secure.yml in .env, and start it again',
    );
  }
  // A new token would cut off the feed's consumers, so the operator chooses the time.
  if (!isNew && !securesFeed && token === PLACEHOLDER && !has('generated/nats-token')) {
    throw new Error(
      `NATS would accept the publicly known token change-me, which reads every key; to replace it and print the new token for the feed's consumers, ${secureFeed}`,
    );
  }
  if (isNew) refuseOpenPublication(env);
  if (env['IS_SECURE'] === 'true') write('tls');
  if (isNew) write('compacts');
  // The servers of a Compose file without this variable would not all use the generated token.
  if (isNew && env['STACK_TOKEN_FILE']) write('discovery-token', `${newSecret()}\n`);
  shareWithGateways(paths, isNew);
  // The consumers of a stack with its own token may not have the CA.
  if (securesFeed || (isNew && token === PLACEHOLDER)) {
    generate('nats-token');
    if (hasTls) write('nats-tls');
  }
  if (securesFeed && token !== PLACEHOLDER) {
    warnings.push('the token is from NATS_TOKEN_FILE; to replace it, change that file');
  }
  // Grafana runs as another user. The NATS token comes last, because it shows that the stack is set up.
  install('grafana-password', password, 0o644);
  install('nats-token', token, 0o600);
  if (hasTls && !has('nats-tls'))
    warnings.push(`NATS does not use TLS; to require it, ${secureFeed}`);
  return [...warnings, ...checkCompaction(env, has('compacts')), ...checkVariables(paths, env)];
}

/** Reports at once what the gateways of a new stack would refuse when its members have started. */
function refuseOpenPublication(env: Environment): void {
  const refusal = publicationRefusal(env);
  const mayBeClosed =
    env['IS_SECURE'] === 'true' ||
    Object.keys(env).some((name) => /_(ROOT_PASSWORD_FILE|RESTORE_FROM)$/.test(name) && env[name]);
  if (refusal !== null && !mayBeClosed) throw new Error(refusal);
}

function shareWithGateways({ stack, gatewayDefaults }: StackPaths, isNew: boolean): void {
  if (!fs.existsSync(gatewayDefaults)) return;
  if (isNew) writeFor(SERVER_UID, join(gatewayDefaults, 'advertises'), '');
  const [token, copy] = [join(stack, 'discovery-token'), join(gatewayDefaults, 'discovery-token')];
  // Either volume restores the other's token, so that all servers use the same one.
  const [from, to] = fs.existsSync(token) ? [token, copy] : [copy, token];
  if (fs.existsSync(from)) writeFor(SERVER_UID, to, readSettingFile(from));
}

/**
 * Compose names the volumes after the directory, so a renamed directory would start an empty cluster. A
 * container cannot list volumes, so the name is recorded in the directory. A name that the operator chose is
 * not checked.
 */
function checkProjectName({ project, hostPaths }: StackPaths, name: string): string[] {
  const nameOf = (path: string): string =>
    basename(path)
      .toLowerCase()
      .replaceAll(/[^a-z0-9_-]/g, '')
      .replace(/^[_-]+/, '');
  if (name === '' || !hostPaths.some((path) => nameOf(path) === name)) return [];
  const file = join(project, PROJECT_RECORD);
  const recorded = fs.existsSync(file) ? readSettingFile(file).toString().trim() : '';
  if (recorded === name) return [];
  if (recorded !== '') {
    throw new Error(
      `this directory was renamed or copied, and its data is in the volumes of the project "${recorded}". ` +
        `To use that data, run \`docker compose down\`, add COMPOSE_PROJECT_NAME=${recorded} to .env, and ` +
        `start again. To run the separate project "${name}" instead, delete ${PROJECT_RECORD}`,
    );
  }
  try {
    writeFor(fs.statSync(project).uid, file, `${name}\n`, 0o644);
    return [];
  } catch (error) {
    return [
      `set COMPOSE_PROJECT_NAME=${name} in .env before you rename this directory (${failureText(error)})`,
    ];
  }
}

function checkCompaction(env: Environment, compactsByDefault: boolean): string[] {
  const setting = (name: string) => env[`CONCLAVE_${name}`] || env[`ETCD_${name}`];
  const isByRevision = setting('AUTO_COMPACTION_MODE') === 'revision';
  if (setting('AUTO_COMPACTION_RETENTION') || (compactsByDefault && !isByRevision)) return [];
  return [
    'the history is never compacted, so the database grows until it rejects writes; set ' +
      `CONCLAVE_AUTO_COMPACTION_RETENTION in .env to ${isByRevision ? 'a number of revisions' : '1h'}, or to 0 to keep all history`,
  ];
}

/** Reports the variables that a Compose file sets without referring to the operator's value. */
function checkVariables({ project }: StackPaths, env: Environment): string[] {
  const lines = [
    'docker-compose.yml',
    'deploy/compose/base.yml',
    ...(env['IS_SECURE'] ? ['deploy/secure.yml'] : []),
  ]
    .map((name) => join(project, name))
    .flatMap((file) => (fs.existsSync(file) ? readSettingFile(file).toString().split('\n') : []))
    .map((line) => line.trim());
  return Object.keys(env).flatMap((variable) => {
    if (!/^(CONCLAVE|ETCD)_/.test(variable)) return [];
    const name = variable.replace(/^ETCD_/, 'CONCLAVE_');
    const isFixed = lines.some(
      (line) => line.startsWith(`${name}: `) && !line.includes(`\${${name}`),
    );
    return isFixed
      ? [
          `${variable} in .env has no effect, because the Compose files set ${name}; use an override file instead`,
        ]
      : [];
  });
}
