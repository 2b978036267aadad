/**
 * `compose setup-host`, which runs before every start of deploy/three-hosts/compose.yml. It reads the copied
 * directory as root, and gives each server only its own certificate and secrets, in its own volume.
 */
import { existsSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { readBackupKey } from '@conclave/backup';
import { splitDiscoveryUrls } from '@conclave/process';
import { readSettingFile } from '@conclave/sockets';
import { makeDirectoryDurablySync } from '@conclave/storage/files';
import { writeFiles } from '@conclave/certs';
import type { Environment } from '../../shared/command.js';
import { parseDeclaration } from '../apply/declaration-file.js';
import { type Server, filesOf } from '../certs/certificate-directory.js';
import { readMemberConfig } from '../recover/member-config.js';
import { SERVER_UID, readSecret, accessFor } from './files.js';
import { serverPair, userPair } from './issue.js';
import { installRevocations } from './revocations.js';

/** Each volume's certificate, and the user that reads it. NATS has no access to the peer ports. */
const VOLUMES: Readonly<Record<string, readonly [Server, number]>> = {
  member: ['member', SERVER_UID],
  gateway: ['gateway', SERVER_UID],
  discovery: ['discovery', SERVER_UID],
  nats: ['discovery', 0],
};

type VolumeFile = [uid: number, file: string, text: string | Buffer, mode?: number];

/** Where `initial-access.ts` runs. */
const ACCESS_DIRECTORY = 'member/access';

/** Returns the directories that have certificates. */
export function hostVolumes(volumes: string): string[] {
  const all = [...Object.keys(VOLUMES), `${ACCESS_DIRECTORY}/pki`].map((name) =>
    join(volumes, name),
  );
  return all.filter((directory) => existsSync(directory));
}

/** `volumes` has a mount point for each service. Returns the line to print. */
export async function setUpHost(
  environment: Environment,
  project: string,
  volumes: string,
): Promise<string> {
  const config = readMemberConfig(null, environment);
  if (config.backupUrl.startsWith('file:') && !environment['CONCLAVE_BACKUP_VOLUME']) {
    throw new Error(
      `the backup at ${config.backupUrl} would be split among the hosts; use an s3:// URL, or set ` +
        'CONCLAVE_BACKUP_VOLUME to a directory that all hosts share',
    );
  }
  const address = new URL(config.advertisePeerURLs[0] ?? '').hostname;
  const pki = join(project, 'pki');
  const secret = (name: string): string => readSecret(join(project, 'secrets', name));
  const [feed, system] = [secret('nats-feed'), secret('nats-system')];
  const files = await accessFiles(project);
  for (const [volume, [server, uid]] of Object.entries(VOLUMES)) {
    const { certificate, key } = await serverPair(pki, server, address);
    files.push(
      [uid, `${volume}/ca.crt`, readSettingFile(filesOf(pki, 'ca').certFile)],
      [uid, `${volume}/own.key`, key],
      [uid, `${volume}/own.crt`, certificate],
    );
  }
  const urls = config.bootstrap.type === 'v2' ? splitDiscoveryUrls(config.bootstrap.url) : [];
  const hosts = urls.map((url) => new URL(url).hostname);
  files.push(
    [SERVER_UID, 'member/root-password', secret('root-password')],
    [SERVER_UID, 'member/nats-user', `feed:${feed}`],
    [0, 'nats/nats.conf', natsConfig(config.name, address, hosts, feed, system)],
    [0, 'grafana/password', secret('grafana-password'), 0o644],
  );
  if (environment['BACKUP_KEY']) {
    const file = join(project, environment['BACKUP_KEY']);
    readBackupKey(file);
    files.push([SERVER_UID, 'member/backup-key', readSettingFile(file)]);
  }
  for (const [, file] of files) makeDirectoryDurablySync(join(volumes, file, '..'));
  writeFiles(
    files.map(([uid, file, content, mode]) => ({
      file: join(volumes, file),
      content,
      access: accessFor(uid, mode),
    })),
  );
  await installRevocations(pki, hostVolumes(volumes));
  return `This host runs ${config.name} at ${address}`;
}

/** The copies are readable by uid 1000. Root gets a separate certificate if possible. */
async function accessFiles(project: string): Promise<VolumeFile[]> {
  const { certificate, key } = await userPair(join(project, 'pki'), 'root');
  const files: VolumeFile[] = [
    [SERVER_UID, `${ACCESS_DIRECTORY}/pki/user-root.key`, key],
    [SERVER_UID, `${ACCESS_DIRECTORY}/pki/user-root.crt`, certificate],
  ];
  const copy = (name: string): Buffer => {
    const file = resolve(project, name);
    const [inProject, bytes] = [relative(project, file), readSettingFile(file)];
    if (!inProject.startsWith('..'))
      files.push([SERVER_UID, join(ACCESS_DIRECTORY, inProject), bytes]);
    return bytes;
  };
  copy('pki/ca.crt');
  // The parser reads the password files. An error in the file must not stop the servers, so `doctor`
  // reports it.
  if (existsSync(join(project, 'access.yml'))) parseDeclaration(copy('access.yml'), copy);
  return files;
}

/** Routes need a password too, because the CA also signs the certificates of users. */
function natsConfig(
  name: string,
  address: string,
  hosts: readonly string[],
  feed: string,
  system: string,
): string {
  const tls = { cert_file: '/secrets/own.crt', key_file: '/secrets/own.key' };
  const config = {
    server_name: name,
    listen: '0.0.0.0:4222',
    client_advertise: `${address}:4222`,
    http: '127.0.0.1:8222',
    tls,
    jetstream: {
      store_dir: '/data',
      max_memory_store: 64 * 2 ** 20,
      max_file_store: 10 * 2 ** 30,
      sync_interval: 'always',
    },
    accounts: {
      FEED: { jetstream: 'enabled', users: [{ user: 'feed', password: feed }] },
      SYSTEM: { users: [{ user: 'system', password: system }] },
    },
    system_account: 'SYSTEM',
    cluster: {
      name: 'conclave',
      listen: '0.0.0.0:6222',
      advertise: `${address}:6222`,
      authorization: { user: 'route', password: system },
      tls: { ...tls, ca_file: '/secrets/ca.crt' },
      routes: hosts.map((host) => `nats://route:${encodeURIComponent(system)}@${host}:6222`),
    },
  };
  return `${JSON.stringify(config, null, 2)}\n`;
}
