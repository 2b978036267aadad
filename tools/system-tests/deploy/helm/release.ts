/** The Helm release under test, and the clients that use it. */
import * as assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as path from 'node:path';
import { Client } from '@conclave/sdk';
import { ClusterService, MaintenanceService, type Member } from '@conclave/wire';
import { ROOT, readText } from '../../../workspace/files.js';
import { until } from '../engine.js';
import { type ClientSecrets, Ledger } from '../ledger.js';
import type { Namespace, Pod } from './namespace.js';
import type { HelmOptions } from './options.js';
import { startRelay } from './relay.js';

export const NAME = 'conclave';
export const MEMBERS = 'app.kubernetes.io/component=member';
export const GATEWAYS = 'app.kubernetes.io/component=gateway';
/** For conditions whose time is not under test. */
export const WAIT_S = 300;

const CHART = path.join(ROOT, 'deploy/helm');
const LIMITED = { resources: { requests: { memory: '256Mi' }, limits: { memory: '256Mi' } } };
/** A user that does not exist in the image, as on OpenShift. */
const OTHER_UID = 1_000_650_000;
const PLAIN_VALUES = { tls: { enabled: false }, auth: { enabled: false } };
const SECURE_VALUES = {
  tls: { enabled: true },
  auth: { enabled: true, existingSecret: 'root-password' },
  access: {
    declaration: { users: { app: { passwordFile: 'password' } }, keys: { price: '$(5)' } },
    passwordSecret: 'root-password',
    prune: true,
  },
  discovery: { enabled: true },
  networkPolicy: { enabled: true },
  podSecurityContext: { runAsUser: OTHER_UID, runAsGroup: 0, fsGroup: OTHER_UID },
};

type Values = Readonly<Record<string, string | number | boolean | object>>;

export class Release {
  readonly isSecure: boolean;
  usesTls: boolean;
  /** Set by `connect`. */
  relay: Awaited<ReturnType<typeof startRelay>> | undefined;
  ledger!: Ledger;
  client!: Client;
  /** The location of the backup below `--backup-url`. */
  backupPath: string;
  /** The values that `apply` has set so far. */
  readonly #sets = new Map<string, Values[string]>();

  constructor(
    readonly namespace: Namespace,
    readonly profile: string,
    readonly options: HelmOptions,
  ) {
    this.isSecure = profile === 'secure';
    // The defaults of the previous release's chart are open, and an upgrade must keep that.
    this.usesTls = this.isSecure || (profile === 'default' && options.chart === '');
    this.backupPath = namespace.name;
  }

  /** Where this release stores its continuous backup, or ''. */
  get backupUrl(): string {
    if (this.options.backupUrl === '') return '';
    const url = new URL(this.options.backupUrl);
    url.pathname = path.posix.join('/', url.pathname, this.backupPath);
    return url.href;
  }

  async install(): Promise<void> {
    await this.#createSecrets();
    await this.apply(imageValues(this.options.image), this.options.chart || CHART);
  }

  async #createSecrets(): Promise<void> {
    const create = (name: string, stringData: object): Promise<void> =>
      this.namespace.createObject('Secret', name, { stringData });
    if (this.isSecure) await create('root-password', { password: randomBytes(16).toString('hex') });
    if (this.backupUrl === '') return;
    const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION } = process.env;
    assert.ok(AWS_ACCESS_KEY_ID && AWS_SECRET_ACCESS_KEY, '--backup-url requires AWS credentials');
    const credentials = { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION };
    await create('s3', { ...credentials, AWS_EC2_METADATA_DISABLED: 'true' });
    await create('backup-key', { key: randomBytes(32).toString('base64') });
  }

  /** Installs or upgrades the release with these additional values, and waits until it is ready. */
  apply(changes: Values, chart = CHART): Promise<void> {
    return this.submit(changes, chart, ['--wait', `--timeout=${2 * WAIT_S}s`]);
  }

  /** Sets values for all later upgrades. */
  remember(changes: Values): void {
    for (const [key, value] of Object.entries(changes)) this.#sets.set(key, value);
  }

  /** Like `apply`, but does not wait. It skips the hooks, because the access Job waits for the members. */
  async submit(changes: Values, chart = CHART, flags = ['--no-hooks']): Promise<void> {
    this.remember(changes);
    const secrets = { credentialsSecret: 's3', encryptionSecret: 'backup-key' };
    const file = this.namespace.writeJson('values', {
      // A chart that cannot see a StatefulSet needs the retention.
      members: {
        ...LIMITED,
        ...(this.profile !== 'default' && { flags: { 'auto-compaction-retention': 0 } }),
      },
      ...(this.profile === 'plain' && PLAIN_VALUES),
      ...(this.isSecure && SECURE_VALUES),
      ...(this.backupUrl !== '' && { backup: { url: this.backupUrl, ...secrets } }),
    });
    const sets = [
      ...[...this.#sets].map(([key, value]) => `--set-json=${key}=${JSON.stringify(value)}`),
      ...this.options.set.map((set) => `--set=${set}`),
    ];
    await this.namespace.helm('upgrade', '--install', NAME, chart, '-f', file, ...sets, ...flags);
  }

  /** Connects with the current client certificate, and starts or restarts the writers. */
  async connect(): Promise<void> {
    await this.disconnect();
    this.relay ??= await startRelay(this.namespace, NAME, `${NAME}-0`);
    const secrets = this.usesTls ? await this.clientSecrets(`${NAME}-client-tls`) : null;
    // gRPC does not accept an IP address as a TLS server name.
    const url = `${this.usesTls ? 'https://localhost' : 'http://127.0.0.1'}:${this.relay.port}`;
    this.client = new Client({ endpoints: [url], ...(secrets && { tls: secrets }) });
    // Each entry is one connection, which the Service routes to any gateway.
    this.ledger ??= new Ledger(Array(2).fill(`localhost:${this.relay.port}`), 1);
    this.ledger.start(secrets);
  }

  async disconnect(): Promise<void> {
    await this.ledger?.stop();
    this.client?.close();
  }

  async clientSecrets(secretName: string): Promise<ClientSecrets> {
    const secret = await this.namespace.secret(secretName);
    const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((name) => secret.get(name));
    assert.ok(ca && cert && key, 'the client Secret is incomplete');
    return { ca, cert, key };
  }

  async members(): Promise<readonly Member[]> {
    return (await this.client.request(ClusterService.memberList, { linearizable: true })).members;
  }

  async leader(): Promise<Member> {
    const status = await this.client.request(MaintenanceService.status, {});
    const found = (await this.members()).find(({ ID }) => ID === status.leader);
    assert.ok(found, 'the cluster has no leader');
    return found;
  }

  /** Runs conclavectl in the first member's pod, which has the credentials of root. */
  conclavectl(...args: string[]): Promise<string> {
    const timeouts = ['--dial-timeout=30s', '--command-timeout=60s'];
    return this.namespace.kubectl('exec', `${NAME}-0`, '--', 'conclavectl', ...args, ...timeouts);
  }

  /** Waits until the cluster has `size` voting members and as many ready pods, and nothing else. */
  async whole(size = 3): Promise<void> {
    const expected = Array.from({ length: size }, (_, i) => `${NAME}-${i}`);
    await until(`the cluster has ${size} members`, WAIT_S, async () => {
      const names = (await this.members()).map((m) => (m.isLearner ? 'a learner' : m.name));
      assert.deepEqual(names.sort(), expected);
      const pods = await this.namespace.pods(MEMBERS);
      return pods.length === size && pods.every(isReady);
    });
  }

  /** Waits until the pod's preStop hook would return. DNS may still have the old address of a peer. */
  async mayStop(pod: string): Promise<void> {
    const peerUrl = `${this.usesTls ? 'https' : 'http'}://127.0.0.1:2380`;
    const hook = ['node', '-e', readText(ROOT, 'deploy/wait-for-quorum.js'), pod, peerUrl];
    await this.namespace.kubectl('exec', pod, '--', 'timeout', `${WAIT_S}`, ...hook);
  }

  /** Throws if a container has exited, for example because it exceeded its memory limit. */
  async checkNoRestarts(): Promise<void> {
    for (const { metadata, status } of await this.namespace.pods('')) {
      const exit = status.containerStatuses?.[0]?.lastState.terminated;
      if (exit) throw new Error(`${metadata.name} exited: ${exit.reason}, code ${exit.exitCode}`);
    }
  }
}

export function imageValues(image: string): Record<string, string> {
  const colon = image.lastIndexOf(':');
  return { 'image.repository': image.slice(0, colon), 'image.tag': image.slice(colon + 1) };
}

export function isReady({ metadata, status }: Pod): boolean {
  return metadata.deletionTimestamp === undefined && status.containerStatuses?.[0]?.ready === true;
}
