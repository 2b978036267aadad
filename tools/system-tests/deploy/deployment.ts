/** The deployment of docker-compose.yml under continuous writes, and the scenarios that disturb it. */
import * as assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { bundle, httpGet } from '../../../apps/e2e/src/testing/process.js';
import { reportSkipped } from '../../ci/skipped.js';
import { NODES, Project, docker, run, until } from './engine.js';
import { type ClientSecrets, Ledger } from './ledger.js';
import { PASSWORD } from './observe.js';

/** A scenario may return a note for the summary. */
export type Scenarios = Record<string, (deployment: Deployment) => Promise<string | void>>;

export const BACKUP_URL = 'file:///backup';

export const PORT_VARIABLES = [
  'GATEWAY1',
  'GATEWAY2',
  'DISCOVERY',
  'NATS',
  'PROMETHEUS',
  'GRAFANA',
];

export class Deployment {
  readonly folder = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-deploy-'));
  readonly name = `conclave-test-${process.pid}`;
  readonly image = `${this.name}:one`;
  readonly upgradeImage = `${this.name}:two`;
  readonly project: Project;
  readonly gateways: readonly string[];
  readonly ledger: Ledger;
  /** The files of the root user, as etcdctl and conclavectl read them from the environment. */
  #clientFiles: Record<string, string> = {};
  #secrets: ClientSecrets | null = null;

  /** `ports` has an entry for each of `PORT_VARIABLES`. */
  constructor(
    readonly isSecure: boolean,
    ports: readonly number[],
  ) {
    const passwordFile = path.join(this.folder, 'password');
    fs.writeFileSync(passwordFile, `${PASSWORD}\n`);
    fs.chmodSync(this.folder, 0o755);
    this.project = new Project(this.name, {
      COMPOSE_FILE: `docker-compose.yml${isSecure ? ':deploy/secure.yml' : ''}`,
      CONCLAVE_IMAGE: this.image,
      // The caller's own backup must not be used.
      CONCLAVE_BACKUP_URL: '',
      CONCLAVE_RESTORE_FROM: '',
      CONCLAVE_BACKUP_KEY_FILE: '',
      CONCLAVE_BACKUP_VOLUME: '',
      AWS_ACCESS_KEY_ID: 'unused',
      AWS_SECRET_ACCESS_KEY: 'unused',
      AWS_EC2_METADATA_DISABLED: 'true',
      NATS_TOKEN_FILE: passwordFile,
      GRAFANA_PASSWORD_FILE: passwordFile,
      ...Object.fromEntries(PORT_VARIABLES.map((name, i) => [`${name}_PORT`, `${ports[i]}`])),
    });
    this.gateways = ports.slice(0, 2).map((port) => this.url('127.0.0.1', port));
    this.ledger = new Ledger(this.gateways, this.gateways.length);
  }

  get initialCluster(): string {
    return NODES.map((node) => `${node}=${this.url(node)}`).join();
  }

  /** The default is the peer port. */
  url(host: string, port = 2380): string {
    return `${this.isSecure ? 'https' : 'http'}://${host}:${port}`;
  }

  /** Starts the containers and the writers, and checks the writes that were acknowledged earlier. */
  async start(): Promise<void> {
    await this.project.up();
    if (this.isSecure) await this.#copyCertificates();
    this.ledger.start(this.#secrets);
    await this.ledger.check();
    await this.ledger.more(500);
  }

  /** Also checks that the gateways require them. */
  async #copyCertificates(): Promise<void> {
    const certs = fs.mkdtempSync(path.join(this.folder, 'certs-'));
    await this.project.compose('cp', 'certs:/certs/clients/.', certs);
    const files = ['ca.crt', 'user-root.crt', 'user-root.key'].map((name) =>
      path.join(certs, name),
    );
    const [ca, cert, key] = files.map((file) => fs.readFileSync(file)) as [Buffer, Buffer, Buffer];
    this.#secrets = { ca, cert, key };
    this.#clientFiles = {
      ETCDCTL_CACERT: files[0]!,
      ETCDCTL_CERT: files[1]!,
      ETCDCTL_KEY: files[2]!,
    };
    for (const gateway of this.gateways) {
      const { status } = await httpGet(`${gateway}/version`, { ca });
      assert.equal(status, 0, `${gateway} accepted a client without a certificate`);
    }
  }

  /** The previous release generates no token. */
  async checkBootstrap(isPrevious: boolean): Promise<string> {
    const discovery = this.url('127.0.0.1', Number(this.project.env['DISCOVERY_PORT']));
    const trust = this.#secrets ? { ca: this.#secrets.ca } : undefined;
    const { status } = await httpGet(`${discovery}/v1/clusters/conclave-compose`, trust);
    assert.equal((await this.project.members('node1')).length, NODES.length);
    if (isPrevious && status === 200) return 'with the default token';
    assert.equal(status, 404);
    const token = await this.project.compose(
      'exec',
      '-T',
      'node1',
      'cat',
      '/stack/discovery-token',
    );
    const { body } = await httpGet(`${discovery}/v1/clusters/${token}`, trust);
    const { members, size } = JSON.parse(body) as { members: unknown[]; size: number };
    return `${members.length} of ${size} registered`;
  }

  /** Runs etcdctl, or conclavectl, on this machine against a gateway. */
  client(file: string, gateway: number, ...args: string[]): Promise<string> {
    const env = { ...process.env, ETCDCTL_API: '3', ...this.#clientFiles };
    return run(file, [`--endpoints=${this.gateways[gateway]}`, ...args], { env });
  }

  async checkEtcdctl(): Promise<string | void> {
    if ((await run('etcdctl', ['version']).catch(() => null)) === null)
      return reportSkipped('etcdctl', 'not installed');
    for (const gateway of [0, 1]) {
      const key = `deploy-ctl/${gateway}`;
      await this.client('etcdctl', gateway, 'put', key, 'a');
      assert.equal(
        await this.client('etcdctl', 1 - gateway, 'get', '--print-value-only', key),
        'a',
      );
    }
  }

  /** Sets variables, and recreates one container after another. No write may fail. */
  async restartWith(variables: Record<string, string>): Promise<void> {
    Object.assign(this.project.env, variables);
    const { failures } = this.ledger;
    await this.project.rollingUpdate();
    assert.equal(this.ledger.failures, failures, `a write failed: ${this.ledger.lastFailure}`);
    const containers = await this.project.compose('ps', '-q');
    await this.project.up();
    assert.equal(await this.project.compose('ps', '-q'), containers, '`up` recreated containers');
  }

  /** Enables encrypted continuous backup if necessary, stops the writers, and waits for the upload. */
  async backUp(): Promise<void> {
    const { folder, ledger } = this;
    const [directory, keyFile] = [path.join(folder, 'archive'), path.join(folder, 'backup.key')];
    if (!fs.existsSync(directory)) {
      fs.mkdirSync(directory);
      fs.writeFileSync(keyFile, randomBytes(32).toString('base64'));
      fs.chmodSync(directory, 0o777);
      fs.chmodSync(keyFile, 0o644);
      await this.restartWith({
        CONCLAVE_BACKUP_URL: BACKUP_URL,
        CONCLAVE_BACKUP_VOLUME: directory,
        CONCLAVE_BACKUP_KEY_FILE: keyFile,
      });
    }
    await ledger.more(500);
    await ledger.stop();
    await this.uploaded();
  }

  async uploaded(): Promise<void> {
    const { project } = this;
    await until('the backup has the latest revision', 60, async () => {
      const leader = await project.leader();
      const revision = await project.metric(leader, 'etcd_debugging_mvcc_current_revision');
      return (await project.metric(leader, 'conclave_archive_revision')) >= revision;
    });
  }
}

/**
 * These run in order on one cluster, and each leaves it healthy. The caller checks that no acknowledged
 * write is lost.
 */
export const CLUSTER_SCENARIOS: Scenarios = {
  wipe: ({ project }) => project.wipe('node3'),
  replace,
  partition,
  'one-way': oneWayPartition,
  pause: pauseLeader,
  crash: crashEach,
  upgrade,
  restart: downAndUp,
  snapshot: restoreSnapshot,
  backup: restoreBackup,
};

/** Replaces a member by hand with the NODEn_* variables. */
async function replace(deployment: Deployment): Promise<void> {
  const { project, ledger, initialCluster } = deployment;
  const removed = await project.removeWithVolume('node2');
  await ledger.more(100);
  const url = deployment.url('node2');
  const join = async (): Promise<void> => {
    await until('the new member is known', 60, async () =>
      (await project.members('node1')).some(
        ({ id, peerUrls }) => id !== removed && peerUrls === url,
      ),
    );
    await new Project(project.name, {
      ...project.env,
      NODE2_DISCOVERY: '',
      NODE2_INITIAL_CLUSTER: initialCluster,
      NODE2_INITIAL_CLUSTER_STATE: 'existing',
    }).up('node2');
  };
  const command = ['member', 'replace', removed, '--name=node2', `--peer-urls=${url}`];
  await Promise.all([project.conclavectl('node1', ...command), join()]);
  await project.checkReplaced('node1', removed);
}

async function partition({ project, ledger }: Deployment): Promise<void> {
  const leader = await project.leader();
  const target = [`${project.name}_default`, await project.container(leader)];
  await docker('network', 'disconnect', ...target);
  await ledger.more(200);
  await docker('network', 'connect', '--alias', leader, ...target);
  await project.healthy(leader);
}

/** The leader receives nothing from the other members. */
async function oneWayPartition({ project, ledger }: Deployment): Promise<string | void> {
  const iptables = (action: string, ...rule: string[]) =>
    run('iptables', [action, 'DOCKER-USER', ...rule]);
  if ((await iptables('-nL').catch(() => null)) === null)
    return reportSkipped('one-way', 'iptables is not available');
  const address = (node: string): Promise<string> =>
    project.inspect(node, '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}');
  const leader = await project.leader();
  const others = await Promise.all(NODES.filter((node) => node !== leader).map(address));
  const rule = ['-s', others.join(), '-d', await address(leader), '-j', 'DROP'];
  await iptables('-I', ...rule);
  try {
    await ledger.more(200);
  } finally {
    await iptables('-D', ...rule);
  }
}

async function pauseLeader({ project, ledger }: Deployment): Promise<void> {
  const leader = await project.leader();
  await docker('pause', await project.container(leader));
  await ledger.more(200);
  await docker('unpause', await project.container(leader));
  await project.healthy(leader);
}

/** The restart policy must start each member again. */
async function crashEach({ project, ledger }: Deployment): Promise<void> {
  for (const node of NODES) {
    const restarts = async () => Number(await project.inspect(node, '{{.RestartCount}}'));
    const before = await restarts();
    await project.crash(node);
    await until(`${node} is restarted`, 60, async () => (await restarts()) > before);
    await project.healthy(node);
    await ledger.more(50);
  }
}

/** Changes the image, changes it back while a member is down, and changes it again. */
async function upgrade(deployment: Deployment): Promise<string> {
  const { project, image, upgradeImage } = deployment;
  const change = async (CONCLAVE_IMAGE: string): Promise<void> => {
    await deployment.restartWith({ CONCLAVE_IMAGE, CONCLAVE_AUTO_FINALIZE_AFTER: 'never' });
    for (const service of [...NODES, 'gateway1', 'gateway2', 'discovery']) {
      assert.equal(await project.inspect(service, '{{.Config.Image}}'), CONCLAVE_IMAGE);
    }
  };
  await change(upgradeImage);
  const status = await project.conclavectl('node1', 'upgrade', 'status');
  console.log(status.replaceAll(/^(?=.)/gm, '  '));
  // The cluster is already finalized if both images support the same feature number.
  const state = /^Upgrade: +(none in progress|not finalized)$/m.exec(status)?.[1];
  assert.ok(state, 'the rollout is incomplete');
  if (state === 'not finalized') assert.match(status, /^Downgrade: +possible, /m);
  await project.compose('stop', 'node2');
  await change(image);
  await change(upgradeImage);
  return `upgrade status before the downgrade: ${state}`;
}

async function downAndUp(deployment: Deployment): Promise<void> {
  await deployment.ledger.stop();
  await deployment.project.compose('down', '--timeout', '15');
  await deployment.start();
}

async function restoreSnapshot(deployment: Deployment): Promise<string> {
  const { project, folder, initialCluster } = deployment;
  await deployment.ledger.stop();
  const file = path.join(folder, 'backup.snapshot');
  await deployment.client(bundle('cli'), 1, 'snapshot', 'save', file);
  await project.destroy();
  fs.chmodSync(file, 0o644);
  const container = ['run', '--rm', '--no-deps', '-v', `${folder}:/backup:ro`];
  const restore = [
    'conclavectl',
    'snapshot',
    'restore',
    '/backup/backup.snapshot',
    '--data-dir=/data',
  ];
  const cluster = [`--initial-cluster=${initialCluster}`, '--initial-cluster-token=restored'];
  for (const node of NODES) {
    const member = [`--name=${node}`, `--initial-advertise-peer-urls=${deployment.url(node)}`];
    await project.compose(...container, node, ...restore, ...cluster, ...member);
  }
  return startRestored(deployment);
}

/** Starts a new cluster from the continuous backup. */
async function restoreBackup(deployment: Deployment): Promise<string> {
  await deployment.backUp();
  await deployment.project.destroy();
  deployment.project.env['CONCLAVE_RESTORE_FROM'] = BACKUP_URL;
  return startRestored(deployment);
}

/** Also checks that an empty member joins the restored cluster, instead of starting another one. */
async function startRestored(deployment: Deployment): Promise<string> {
  await deployment.start();
  return deployment.project.wipe('node1');
}
