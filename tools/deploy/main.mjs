// Tests the life cycle of a deployment with the containers of docker-compose.yml, under constant writes:
// bootstrap through discovery, a lost volume, two-way and one-way partitions, a paused leader, a rolling
// restart with another image, and restoring from backups. No step may lose an acknowledged write.
//
//   npm run deploy:test [-- --keep]       --keep leaves the containers running at the end
//   npm run deploy:test -- --secure       uses deploy/secure.yml, which enables mutual TLS
//   npm run deploy:test -- --observe      tests the `observe` profile instead
//   npm run deploy:test -- --helm --help  tests the Helm chart instead
//   npm run deploy:test -- --only A,B     runs only these scenarios; see SCENARIOS
//   npm run deploy:test -- --image NAME   tests an existing image instead of building one
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import https from 'node:https';
import http from 'node:http';
import os from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

import { freePorts } from '../testing/ports.mjs';
import { engineProblem, Project, run, until } from './engine.mjs';
import { checkAnyUid, checkCodeCaches } from './image.mjs';
import { Ledger } from './ledger.mjs';
import { leaderOf, memberTable, metricOf, NODES, wipeMember } from './members.mjs';
import { Observed } from './observe.mjs';
import { threeMachines } from './three-machines.mjs';

const root = path.dirname(path.dirname(path.dirname(fileURLToPath(import.meta.url))));
if (process.argv.includes('--helm')) {
  const helmTest = ['tools/run.cjs', 'tools/deploy/helm/main.ts'].map((to) => path.join(root, to));
  const args = [...helmTest, ...process.argv.slice(2)];
  process.exit(spawnSync(process.execPath, args, { stdio: 'inherit' }).status ?? 1);
}

const { values: options } = parseArgs({
  options: {
    keep: { type: 'boolean' },
    secure: { type: 'boolean' },
    observe: { type: 'boolean' },
    only: { type: 'string' },
    image: { type: 'string' },
  },
});
const { keep, secure: isSecure } = options;
const scheme = isSecure ? 'https' : 'http';
const ctl = path.join(root, 'dist', 'conclavectl.js');
const results = [];

/** These need only the image. */
const IMAGE_SCENARIOS = {
  'code-cache': ['code caches are used', () => checkCodeCaches(project, `${name}:one`)],
  'any-uid': ['any uid, read-only root', () => checkAnyUid(project, `${name}:one`)],
  'three-machines': ['three machines', () => threeMachines(project, ctl, folder)],
};
/** These run in order on one cluster, and each leaves it healthy. */
const CLUSTER_SCENARIOS = {
  wipe: ['wipe a member', () => during(() => wipeMember(project, 'node3'))],
  replace: ['replace a member by hand', replaceMember],
  partition: ['partition one member', partition],
  'one-way': ['one-way partition', oneWay],
  pause: ['pause the leader', pauseLeader],
  crash: ['crash of each member', crashEach],
  upgrade: ['rolling restart, new image', rollingRestart],
  restart: ['down and up', downAndUp],
  snapshot: ['snapshot, destroy, restore', restoreSnapshot],
  backup: ['backup, destroy, restore', restoreBackup],
};
const SCENARIOS = Object.keys({ ...IMAGE_SCENARIOS, ...CLUSTER_SCENARIOS });
const selected = options.only?.split(',') ?? SCENARIOS;
const unknown = selected.find((id) => !SCENARIOS.includes(id));
if (unknown !== undefined) {
  console.error(`unknown scenario "${unknown}"; --only accepts ${SCENARIOS.join(', ')}`);
  process.exit(2);
}

const problem = engineProblem();
if (problem !== null) {
  console.error(`cannot run containers: ${problem}`);
  process.exit(1);
}

const ports = await freePorts(6);
const name = `conclave-test-${process.pid}`;
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-deploy-'));
const PASSWORD = 'deployment-test';
for (const secret of ['nats-token', 'grafana-password']) {
  fs.writeFileSync(path.join(folder, secret), `${PASSWORD}\n`);
}
fs.chmodSync(folder, 0o755);
const certs = path.join(folder, 'certs');
/** The form that `etcdctl` and `conclavectl` accept. */
const clientEnv = {
  ...process.env,
  ETCDCTL_API: '3',
  ...(isSecure && {
    ETCDCTL_CACERT: path.join(certs, 'ca.crt'),
    ETCDCTL_CERT: path.join(certs, 'user-root.crt'),
    ETCDCTL_KEY: path.join(certs, 'user-root.key'),
  }),
};
const project = new Project(name, root, {
  COMPOSE_FILE: `docker-compose.yml${isSecure ? ':deploy/secure.yml' : ''}`,
  CONCLAVE_IMAGE: `${name}:one`,
  // The caller's own backup must not be used.
  ...{ CONCLAVE_BACKUP_URL: '', CONCLAVE_RESTORE_FROM: '' },
  ...{ CONCLAVE_BACKUP_KEY_FILE: '', CONCLAVE_BACKUP_VOLUME: '' },
  ...{ AWS_ACCESS_KEY_ID: 'unused', AWS_SECRET_ACCESS_KEY: 'unused' },
  AWS_EC2_METADATA_DISABLED: 'true',
  GATEWAY1_PORT: String(ports[0]),
  GATEWAY2_PORT: String(ports[1]),
  DISCOVERY_PORT: String(ports[2]),
  NATS_PORT: String(ports[3]),
  PROMETHEUS_PORT: String(ports[4]),
  GRAFANA_PORT: String(ports[5]),
  NATS_TOKEN_FILE: path.join(folder, 'nats-token'),
  GRAFANA_PASSWORD_FILE: path.join(folder, 'grafana-password'),
});
const gateways = [`${scheme}://127.0.0.1:${ports[0]}`, `${scheme}://127.0.0.1:${ports[1]}`];
const initialCluster = NODES.map((node) => `${node}=${scheme}://${node}:2380`).join(',');
let ledger = null;

try {
  await (options.observe ? observed() : scenario());
} catch (error) {
  results.push(['FAILED', error.message]);
  console.error(`FAILED: ${error.message}`);
  fs.writeFileSync(path.join(folder, 'logs.txt'), await project.compose('logs', '--no-color'));
  console.error(`logs of all containers: ${path.join(folder, 'logs.txt')}`);
  process.exitCode = 1;
} finally {
  await ledger?.stop();
  ledger?.close();
  if (!keep) {
    await project.destroy();
    for (const tag of ['one', 'two']) spawnSync('docker', ['image', 'rm', '-f', `${name}:${tag}`]);
  }
}
console.log(`\n${results.map(([step, text]) => `${step.padEnd(28)} ${text}`).join('\n')}`);
const failed = results.filter(([step]) => step === 'FAILED').length;
console.log(`${results.length - failed} passed, ${failed} failed`);

async function step(title, body) {
  const from = Date.now();
  console.log(`* ${title}`);
  const text = await body();
  const seconds = ((Date.now() - from) / 1000).toFixed(1);
  results.push([title, `${seconds} s${text === undefined ? '' : `, ${text}`}`]);
}

function etcdctl(gateway, ...args) {
  return run('etcdctl', [`--endpoints=${gateways[gateway]}`, ...args], { env: clientEnv });
}

function secretsOf(user) {
  const read = (file) => fs.readFileSync(path.join(certs, file));
  return { ca: read('ca.crt'), cert: read(`${user}.crt`), key: read(`${user}.key`) };
}

function build() {
  const { image } = options;
  const command =
    image === undefined
      ? project.compose('build', '--quiet')
      : project.docker('tag', image, `${name}:one`);
  return command.then(() => undefined);
}

async function runSelected(scenarios) {
  for (const [id, [title, body]] of Object.entries(scenarios)) {
    if (selected.includes(id)) await step(title, body);
  }
}

async function scenario() {
  await step('build', build);
  await runSelected(IMAGE_SCENARIOS);
  if (!selected.some((id) => id in CLUSTER_SCENARIOS)) return;
  await step('up, healthy', () => project.compose('up', '-d', '--wait').then(() => undefined));
  if (isSecure) await step('certificates', certificates);
  await step('bootstrap by discovery', bootstrap);
  ledger = new Ledger(gateways, isSecure ? secretsOf('user-root') : null);
  ledger.start();
  await step('writes through both gateways', async () => {
    await ledger.more(500, 60);
    return stockEtcdctl();
  });
  await runSelected(CLUSTER_SCENARIOS);
}

/** Runs the cluster with telemetry, and checks the services of the `observe` profile. */
async function observed() {
  project.env = {
    ...project.env,
    OTEL_SDK_DISABLED: 'false',
    OTEL_TRACES_SAMPLER_ARG: '0.2',
    OTEL_METRIC_EXPORT_INTERVAL: '5000',
  };
  const observers = { prometheus: ports[4], grafana: ports[5] };
  const profile = new Observed(project, root, observers, PASSWORD);
  await step('build', build);
  await step('up, healthy', () => project.compose('up', '-d', '--wait').then(() => undefined));
  await step('profile observe', () => profile.up());
  ledger = new Ledger(gateways);
  ledger.start();
  await step('writes through both gateways', () => ledger.more(500, 60));
  await step('collector', () => profile.collector());
  await step('Prometheus', () => profile.prometheus());
  await step('Grafana', () => profile.grafana());
  await ledger.stop();
  await step('nothing is missing', () => ledger.check('at the end'));
}

/** Copies the client certificates from the first container, and checks that they are required. */
async function certificates() {
  fs.rmSync(certs, { recursive: true, force: true });
  await project.compose('cp', 'certs:/certs/clients/.', certs);
  const { ca } = secretsOf('user-root');
  for (const gateway of gateways) {
    const response = await get(`${gateway}/version`, { ca }).catch((error) => error.code);
    if (typeof response !== 'string')
      throw new Error(`${gateway} accepted a client without a certificate`);
  }
  return 'clients without a certificate are rejected';
}

async function get(url, secrets = {}) {
  const { get: request } = isSecure ? https : http;
  const response = await new Promise((resolve, reject) => {
    request(url, { ...secrets, agent: false, timeout: 5_000 }, resolve).once('error', reject);
  });
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) text += chunk;
  return JSON.parse(text);
}

async function bootstrap() {
  const secrets = isSecure ? { ca: secretsOf('user-root').ca } : {};
  const url = `${scheme}://127.0.0.1:${ports[2]}/v1/clusters/conclave-compose`;
  const cluster = await get(url, secrets);
  const members = await memberTable(project, 'node1');
  if (members.length !== NODES.length) throw new Error(`${members.length} members`);
  return `${cluster.members.length} of ${cluster.size} registered`;
}

async function stockEtcdctl() {
  if (spawnSync('etcdctl', ['version']).status !== 0) return 'no etcdctl here: npm etcd3 only';
  for (const gateway of [0, 1]) {
    await etcdctl(gateway, 'put', `deploy-ctl/${gateway}`, 'by etcdctl');
    const read = await etcdctl(1 - gateway, 'get', '--print-value-only', `deploy-ctl/${gateway}`);
    if (read !== 'by etcdctl') throw new Error(`etcdctl read ${JSON.stringify(read)}`);
  }
  return 'etcdctl and etcd3';
}

/** Writes must continue during each fault, and none may be missing afterwards. */
async function during(body) {
  ledger.mark();
  const text = await body();
  const gap = ledger.longestGap;
  await ledger.check('after it');
  return `${text === undefined ? '' : `${text}, `}longest time without a response ${gap} ms`;
}

/** Uses the NODEn_* variables, which predate --auto-join. */
async function replaceMember() {
  return during(async () => {
    const dead = (await memberTable(project, 'node1')).find((row) => row.name === 'node2');
    await project.removeWithVolume('node2');
    await ledger.more(100, 60);
    const replacing = project.compose(
      ...['exec', '-T', 'node1', 'conclavectl', 'member', 'replace', dead.id],
      ...['--name=node2', `--peer-urls=${scheme}://node2:2380`],
    );
    let problem = null;
    replacing.catch((error) => (problem = error));
    const joining = new Project(name, root, {
      ...project.env,
      NODE2_DISCOVERY: '',
      NODE2_INITIAL_CLUSTER: initialCluster,
      NODE2_INITIAL_CLUSTER_STATE: 'existing',
    });
    await until('the new member is known', 60, async () => {
      if (problem !== null) throw problem;
      const now = await memberTable(project, 'node1');
      return now.some((row) => row.id !== dead.id && row.peerUrls === `${scheme}://node2:2380`);
    });
    await joining.compose('up', '-d', '--wait', 'node2');
    await replacing;
    const after = await memberTable(project, 'node1');
    if (after.length !== 3 || after.some((row) => row.id === dead.id || row.isLearner)) {
      throw new Error(`members after the replacement: ${JSON.stringify(after)}`);
    }
    return 'new id, same address';
  });
}

async function partition() {
  return during(async () => {
    const victim = await leaderOf(project);
    const container = await project.container(victim);
    await project.docker('network', 'disconnect', `${name}_default`, container);
    await ledger.more(200, 60);
    await project.docker('network', 'connect', '--alias', victim, `${name}_default`, container);
    await until('healthy again', 60, async () => (await project.health(victim)) === 'healthy');
    return `${victim}, the leader`;
  });
}

async function oneWay() {
  const probe = spawnSync('iptables', ['-n', '-L', 'DOCKER-USER']);
  if (probe.status !== 0) return 'skipped: iptables is not available';
  return during(async () => {
    const leader = await leaderOf(project);
    const others = NODES.filter((node) => node !== leader);
    const from = await project.address(leader);
    const rules = [];
    for (const other of others) {
      const rule = ['-s', await project.address(other), '-d', from, '-j', 'DROP'];
      await run('iptables', ['-I', 'DOCKER-USER', ...rule]);
      rules.push(rule);
    }
    try {
      await ledger.more(200, 60);
    } finally {
      for (const rule of rules) await run('iptables', ['-D', 'DOCKER-USER', ...rule]);
    }
    return `${leader}, the leader, received nothing`;
  });
}

async function pauseLeader() {
  return during(async () => {
    const leader = await leaderOf(project);
    await project.docker('pause', await project.container(leader));
    await ledger.more(200, 60);
    await project.docker('unpause', await project.container(leader));
    await until('healthy again', 60, async () => (await project.health(leader)) === 'healthy');
    return leader;
  });
}

async function crashEach() {
  return during(async () => {
    for (const node of NODES) {
      const restarts = Number(await project.inspect(node, '{{.RestartCount}}'));
      await project.crash(node);
      await until(`${node} is back`, 60, async () => {
        const now = Number(await project.inspect(node, '{{.RestartCount}}'));
        return now > restarts && (await project.health(node)) === 'healthy';
      });
      await ledger.more(50, 60);
    }
    return 'restarted by its policy';
  });
}

async function rollingRestart() {
  return during(async () => {
    const failures = ledger.failures;
    const context = fs.mkdtempSync(path.join(folder, 'image-'));
    fs.writeFileSync(path.join(context, 'Dockerfile'), `FROM ${name}:one\nLABEL rebuilt=1\n`);
    await project.docker('build', '-q', '-t', `${name}:two`, context);
    project.env = { ...project.env, CONCLAVE_IMAGE: `${name}:two` };
    for (const node of NODES) await project.compose('up', '-d', '--no-deps', '--wait', node);
    return `${ledger.failures - failures} failed writes`;
  });
}

async function downAndUp() {
  await ledger.stop();
  await project.compose('down', '--timeout', '15');
  await project.compose('up', '-d', '--wait');
  await ledger.check('after down and up');
  ledger.start();
  await ledger.more(100, 60);
}

async function restoreSnapshot() {
  await ledger.stop();
  const file = path.join(folder, 'backup.snapshot');
  const save = [ctl, `--endpoints=${gateways[1]}`, 'snapshot', 'save', file];
  await run(process.execPath, save, { env: clientEnv });
  await project.destroy();
  fs.chmodSync(folder, 0o755);
  fs.chmodSync(file, 0o644);
  for (const node of NODES) {
    await project.compose(
      ...['run', '--rm', '--no-deps', '-v', `${folder}:/backup:ro`, node],
      ...['conclavectl', 'snapshot', 'restore', '/backup/backup.snapshot', '--data-dir=/data'],
      ...[
        `--name=${node}`,
        `--initial-cluster=${initialCluster}`,
        '--initial-cluster-token=restored',
      ],
      `--initial-advertise-peer-urls=${scheme}://${node}:2380`,
    );
  }
  return `${(fs.statSync(file).size / 1024).toFixed(0)} KiB, ${await startRestored()}`;
}

/** Enables encrypted continuous backup on the running cluster, and starts a new cluster from it. */
async function restoreBackup() {
  const [directory, keyFile] = [path.join(folder, 'archive'), path.join(folder, 'backup.key')];
  fs.mkdirSync(directory);
  fs.writeFileSync(keyFile, randomBytes(32).toString('base64'));
  fs.chmodSync(directory, 0o777);
  fs.chmodSync(keyFile, 0o644);
  project.env = {
    ...project.env,
    CONCLAVE_BACKUP_URL: 'file:///backup',
    CONCLAVE_BACKUP_VOLUME: directory,
    CONCLAVE_BACKUP_KEY_FILE: keyFile,
  };
  for (const node of NODES) await project.compose('up', '-d', '--no-deps', '--wait', node);
  await ledger.more(500, 60);
  await ledger.stop();
  await until('the backup has the latest revision', 60, async () => {
    const leader = await leaderOf(project);
    const revision = await metricOf(project, leader, 'etcd_debugging_mvcc_current_revision');
    return (await metricOf(project, leader, 'conclave_archive_revision')) >= revision;
  });
  await project.destroy();
  project.env = { ...project.env, CONCLAVE_RESTORE_FROM: 'file:///backup' };
  return startRestored();
}

/** Also checks that an empty member joins the restored cluster, instead of starting another one. */
async function startRestored() {
  await project.compose('up', '-d', '--wait');
  if (isSecure) {
    // The CA was destroyed too.
    await certificates();
    ledger.connect(secretsOf('user-root'));
  }
  await ledger.check('after the restore');
  ledger.start();
  await ledger.more(100, 60);
  return during(() => wipeMember(project, 'node1'));
}
