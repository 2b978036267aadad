/** `compose init`: creates the directory that every host of a three-host deployment gets a copy of. */
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { isIPv6 } from 'node:net';
import { join, resolve } from 'node:path';
import { isRemovedWithContainer } from '@conclave/process';
import { readSettingFile } from '@conclave/sockets';
import {
  makeDirectoryDurablySync,
  renameDurablySync,
  writeFileDurablySync,
} from '@conclave/storage/files';
import { readFlags } from '../../shared/flags/parse-flags.js';
import { UsageError, orUsageError, withFileErrors } from '../../shared/subcommand/errors.js';
import { initCertificates, validateHost } from '../certs/certificate-directory.js';
import { COMPOSE_INIT } from './flags.js';
import { deployDirectory, newSecret } from './files.js';

const HOST_COUNT = 3;
const CERTIFICATE_DAYS = 365;
/** The names of the gateway and of NATS in the services' network. */
const SERVICE_NAMES = ['conclave', 'nats'];
const SECRETS = ['root-password', 'nats-feed', 'nats-system', 'grafana-password'];
const IMAGE_DEPLOY_DIRECTORY = '/opt/conclave/deploy';
/** Docker and Podman create one of these files in every container. */
const CONTAINER_MARKERS = ['/.dockerenv', '/run/.containerenv'];

export interface InitOptions {
  readonly directory: string;
  readonly hosts: readonly string[];
  readonly image: string;
}

export const composeInit = withFileErrors('compose init', async ({ args, out }) => {
  const options = readInit(args);
  const deploy = deployDirectory();
  if (deploy === IMAGE_DEPLOY_DIRECTORY && CONTAINER_MARKERS.some((file) => fs.existsSync(file))) {
    checkMounted(resolve(options.directory), fs.readFileSync('/proc/self/mountinfo', 'utf8'));
  }
  await initDeployment(options, deploy);
  out.line(`Wrote ${options.directory}. Declare your users in its access.yml.`);
  out.line('Then copy the directory to each host, and run there: docker compose up -d');
  out.line("Keep a private copy: it has the cluster's secrets, and the CA's key in pki/ca.key.");
});

export function checkMounted(directory: string, mountinfo: string): void {
  if (!isRemovedWithContainer(directory, mountinfo)) return;
  throw new Error(
    `${directory} would be removed with this container; add -v "$PWD:/data" to docker run, and name a directory in /data`,
  );
}

export function readInit(args: readonly string[]): InitOptions {
  const flags = orUsageError(readFlags(args, COMPOSE_INIT));
  const [directory = '', surplus] = flags.words;
  if (directory === '' || surplus !== undefined) {
    throw new UsageError('compose init requires one DIR argument');
  }
  const hosts = [...new Set(flags.text('hosts').split(/\s*,\s*/))];
  if (hosts.length !== HOST_COUNT) {
    throw new UsageError(
      `--hosts must list ${HOST_COUNT} different hosts, got "${flags.text('hosts')}"; more can join later`,
    );
  }
  for (const host of hosts) {
    const isUnusable = isIPv6(host) || /^(\*|localhost$|127\.|0\.0\.0\.0$)/.test(host);
    const error = isUnusable
      ? `${host} is not an IPv4 address or DNS name that other hosts can reach`
      : validateHost(host);
    if (error !== null) throw new UsageError(`--hosts: ${error}`);
  }
  const image = flags.text('image');
  if (!/^\w[\w.:/@-]*$/.test(image)) {
    throw new UsageError(`--image must be the name of the Conclave image, got "${image}"`);
  }
  return { directory, hosts, image };
}

/** The directory appears only when it is complete. `deploy` has the templates. */
export async function initDeployment(options: InitOptions, deploy: string): Promise<void> {
  const target = resolve(options.directory);
  if (fs.existsSync(target)) {
    throw new Error(`${options.directory} already exists; name a new directory`);
  }
  const directory = fs.mkdtempSync(`${target}.`);
  try {
    await writeFiles({ ...options, directory }, deploy);
    renameDurablySync(directory, target);
  } finally {
    fs.rmSync(directory, { recursive: true, force: true });
  }
}

function copyDurably(from: string, to: string): void {
  const source = fs.statSync(from);
  const mode = source.mode & 0o777;
  if (!source.isDirectory()) return writeFileDurablySync(to, readSettingFile(from), { mode });
  makeDirectoryDurablySync(to);
  for (const name of fs.readdirSync(from)) copyDurably(join(from, name), join(to, name));
  fs.chmodSync(to, mode);
}

async function writeFiles({ directory, hosts, image }: InitOptions, deploy: string): Promise<void> {
  const write = (name: string, lines: readonly string[], mode: number): void =>
    writeFileDurablySync(join(directory, name), `${lines.join('\n')}\n`, { mode });
  for (const name of ['compose.yml', 'compose.override.yml', 'access.yml']) {
    copyDurably(join(deploy, 'three-hosts', name), join(directory, name));
  }
  const urls = hosts.map((host) => `https://${host}:8087/\${CONCLAVE_TOKEN}`);
  write(
    '.env',
    [
      '# The same on every host. The servers receive all variables of this file.',
      `CONCLAVE_IMAGE=${image}`,
      `CONCLAVE_TOKEN=${newSecret()}`,
      `CONCLAVE_DISCOVERY=${urls.join()}`,
      `CONCLAVE_GATEWAY_ADVERTISE_CLIENT_URLS=auto,${hosts.map((host) => `https://${host}:2379`).join()}`,
      '# Encrypts the backup, once CONCLAVE_BACKUP_URL enables it.',
      'BACKUP_KEY=secrets/backup-key',
      '# Keeps 100 MB of logs for each container. An empty value selects the default of your Docker engine.',
      'LOG_DRIVER=local',
    ],
    0o600,
  );
  makeDirectoryDurablySync(join(directory, 'secrets'), 0o700);
  for (const name of SECRETS) write(join('secrets', name), [newSecret()], 0o600);
  write(join('secrets', 'backup-key'), [randomBytes(32).toString('base64')], 0o600);
  await initCertificates({
    directory: join(directory, 'pki'),
    hosts: [...hosts, ...SERVICE_NAMES],
    users: ['root'],
    days: CERTIFICATE_DAYS,
  });
  makeDirectoryDurablySync(join(directory, 'observe'));
  for (const name of ['alerts.yml', 'grafana']) {
    copyDurably(join(deploy, 'observe', name), join(directory, 'observe', name));
  }
  const job = (name: string, port: number): string[] => [
    `  - job_name: ${name}`,
    `    static_configs: [{ targets: [${hosts.map((host) => `'${host}:${port}'`).join(', ')}] }]`,
  ];
  write(
    join('observe', 'prometheus.yml'),
    [
      'global: { scrape_interval: 10s, evaluation_interval: 10s }',
      'rule_files: [alerts.yml]',
      'scrape_configs:',
      ...job('conclave-etcd', 2381),
      ...job('conclave-gateway', 2383),
    ],
    0o644,
  );
}
