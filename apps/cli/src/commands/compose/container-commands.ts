/** The subcommands that run in a service of a Compose file, with the paths of its volumes. */
import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, existsSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { mountSource } from '@conclave/process';
import { readSettingFile } from '@conclave/sockets';
import type { Environment } from '../../shared/command.js';
import { UsageError, withFileErrors } from '../../shared/subcommand/errors.js';
import { argumentsMax, rowOf } from '../../shared/subcommand/unused-arguments.js';
import { certsRotateCa } from '../certs/ca-rotation.js';
import { withDirectoryLock } from '../certs/directory-lock.js';
import { readMemberConfig } from '../recover/member-config.js';
import { checkBackupKey, checkSettings, checkStart } from './check-settings.js';
import { writeCredentials } from './credentials.js';
import { PROJECT_DIRECTORY, SERVER_UID, deployDirectory } from './files.js';
import { setUpHost } from './host-setup.js';
import { STATE_DIRECTORY } from './host-state.js';
import { initializeAccess } from './initial-access.js';
import { runRenewal } from './renewal-service.js';
import { beginStage, renewStackCertificates } from './stack-certs.js';
import { setUpStack } from './stack-setup.js';

const PKI = join(PROJECT_DIRECTORY, 'pki');
const NO_BACKUP = Object.fromEntries(
  ['CONCLAVE', 'ETCD'].flatMap((prefix) =>
    ['BACKUP_KEY_FILE', 'BACKUP_URL', 'RESTORE_FROM'].map((name) => [`${prefix}_${name}`, '']),
  ),
);

/** Rejects more arguments than the command's usage has, before the command touches a volume. */
function containerCommand(action: Parameters<typeof withFileErrors>[1]) {
  return withFileErrors('compose', (call) => {
    const surplus = call.args[argumentsMax(rowOf(call)?.usage ?? '')];
    if (surplus !== undefined) throw new UsageError(`unexpected argument "${surplus}"`);
    return action(call);
  });
}

export const composeCredentials = withFileErrors(
  'compose credentials',
  async ({ args, environment, out }) => {
    const { PKI_DIR: pki = 'pki', NATS_SECRET_FILE: natsSecret = 'secrets/nats-feed' } =
      environment;
    const paths = {
      pki,
      natsSecret,
      target: '/credentials',
      access: 'access.yml',
      state: STATE_DIRECTORY,
    };
    out.line(await withDirectoryLock(pki, () => writeCredentials(args, paths)));
  },
);

function waitForQuorum(environment: Environment): number {
  const { name, advertisePeerURLs } = readMemberConfig(null, environment);
  const script = readSettingFile(join(deployDirectory(), 'wait-for-quorum.js')).toString();
  const args = ['-e', script, name, advertisePeerURLs[0] ?? ''];
  return spawnSync(process.execPath, args, { stdio: 'inherit' }).status ?? 1;
}

export const composeWaitForQuorum = containerCommand(async ({ environment }) =>
  waitForQuorum(environment),
);

export const composeCheckHost = containerCommand(async ({ environment, out }) => {
  const programs = join(deployDirectory(), '..', 'dist');
  const errors = checkSettings(environment, programs);
  if (errors.length > 0) {
    throw new Error(`.env is not valid, and nothing was changed:\n  ${errors.join('\n  ')}`);
  }
  const scratch = mkdtempSync('/tmp/volumes-');
  const summary = await setUpHost(environment, PROJECT_DIRECTORY, scratch);
  const keyWarning = checkBackupKey(environment, PROJECT_DIRECTORY);
  chmodSync(scratch, 0o755);
  // This container may lack the member's mount of the key.
  checkStart(
    keyWarning === null ? environment : { ...environment, ...NO_BACKUP },
    programs,
    scratch,
  );
  out.print(`${summary}, and its settings are valid`);
  if (keyWarning !== null) out.print(`warning: ${keyWarning}`);
  if (environment['LOG_DRIVER'] === undefined) {
    out.print(
      'warning: by default, Docker keeps all logs; set LOG_DRIVER=local in .env, or LOG_DRIVER= to keep its setting',
    );
  }
  const { backupUrl } = readMemberConfig(null, environment);
  // This is not an error, because an override file can mount another directory.
  if (/^file:\/+(?!\/|backup(\/|$))/.test(backupUrl)) {
    out.print(
      `warning: ${backupUrl} is a path in the member's container, where CONCLAVE_BACKUP_VOLUME is mounted at /backup; use file:///backup`,
    );
  }
  // The installed certificate may have expired, and a new host has none.
  const files = { CACERT: 'ca.crt', CERT: 'own.crt', KEY: 'own.key' };
  for (const [name, file] of Object.entries(files))
    process.env[`CONCLAVECTL_${name}`] = join(scratch, 'member', file);
  return waitForQuorum(environment);
});

export const composeSetupHost = containerCommand(async ({ environment, out }) => {
  // With other mounts, certificates would not be renewed, or access.yml would not be applied.
  if (!existsSync(STATE_DIRECTORY) || existsSync('/volumes/access')) {
    throw new Error(
      'compose.yml is too old for this image; replace it with /opt/conclave/deploy/three-hosts/compose.yml from the image',
    );
  }
  chownSync(STATE_DIRECTORY, SERVER_UID, SERVER_UID);
  out.print(
    await withDirectoryLock(PKI, () => setUpHost(environment, PROJECT_DIRECTORY, '/volumes')),
  );
});

export const composeInitAccess = containerCommand(initializeAccess);

export const composeRunRenewal = containerCommand(runRenewal);

export const composeSetupStack = containerCommand(async ({ args, environment, err }) => {
  const mounted = mountSource(PROJECT_DIRECTORY, readFileSync('/proc/self/mountinfo', 'utf8'));
  const paths = {
    stack: '/backup',
    gatewayDefaults: '/gateway-defaults',
    discoveryData: '/data',
    secrets: '/run/secrets',
    project: PROJECT_DIRECTORY,
    // Compose does not resolve a symbolic link to the directory, but the mount does.
    hostPaths: [mounted ?? '', environment['HOST_DIRECTORY'] ?? ''],
  };
  for (const warning of setUpStack(paths, environment, args[0] === 'secure-feed')) {
    err.line(`warning: ${warning}`);
  }
});

export const composeStackCerts = containerCommand(async (call) => {
  const [stage] = call.args;
  if (stage === undefined)
    return withDirectoryLock('/certs/authority', () =>
      renewStackCertificates('/certs', call.environment),
    );
  const args = ['/certs/authority', '--stage', stage];
  return beginStage('/certs/authority', stage, () => certsRotateCa({ ...call, args }));
});
