/** One run on one store. README.md describes the phases. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  ApiServer,
  TOKEN,
  type Workspace,
} from '../../../apps/e2e/src/testing/kubernetes/control-plane.js';
import { type Cluster, peakMib } from '../cluster.js';
import { Load, elapsedMs } from '../load.js';
import { cpuMeter, diskMb } from '../resource-usage.js';
import type { Figures } from '../results.js';
import { log } from '../../command.js';
import { until } from '../../system-tests/deploy/engine.js';
import { ApiClient } from './api-client.js';
import { PODS, SimulatedNodes } from './simulated-nodes.js';

export interface Size {
  readonly nodes: number;
  readonly pods: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
}

const REPLICAS = 100;
const GETS_PER_SECOND = 20;
const REPLACEMENTS_PER_SECOND = 5;
/** Longer than the 10 s after which a controller that cannot renew its lease exits. */
const FAILOVER_SECONDS = 12;

export async function runTrial(store: Cluster, size: Size): Promise<Figures> {
  const workspace: Workspace = { directory: store.harness.directory, started: [] };
  const stopAll = () => Promise.all(workspace.started.map((one) => one.stop()));
  process.once('exit', () => void stopAll());
  try {
    const { server, api } = await startApiServer(store, workspace);
    const nodes = new SimulatedNodes(api, size.nodes);
    await nodes.register();
    server.startControllers(workspace, '--kube-api-qps=200');
    server.startScheduler(workspace);
    const figures = await Promise.race([nodes.runPods(), runLoad(store, nodes, size)]);
    for (const { exit, output } of workspace.started) assert.equal(exit, null, output.slice(-2000));

    await stopAll();
    const startMs = await elapsedMs(async () => {
      const { api } = await startApiServer(store, workspace);
      // The API server rejects a list with a selector until its watch cache is filled.
      await until('listing pods', 300, () =>
        api.send('GET', `${PODS}?resourceVersion=0&labelSelector=none`),
      );
    });
    return {
      ...figures,
      'API server start, s': startMs / 1000,
      'Peak memory of a member, MiB': Math.max(...store.members.map(peakMib)),
      'Disk use of a member, MB': Math.max(...store.members.map(({ dataDir }) => diskMb(dataDir))),
    };
  } finally {
    await stopAll();
  }
}

async function startApiServer(store: Cluster, workspace: Workspace) {
  const { directory } = workspace;
  const server = await ApiServer.startWith(workspace, 'kube-apiserver', [
    `--etcd-servers=${store.urls.join()}`,
    `--etcd-cafile=${directory}/ca.crt`,
    `--etcd-certfile=${directory}/shared.crt`,
    `--etcd-keyfile=${directory}/shared.key`,
    '--etcd-compaction-interval=30s',
  ]);
  const headers = { authorization: `Bearer ${TOKEN}` };
  return { server, api: new ApiClient(server.url, { rejectUnauthorized: false }, headers) };
}

async function runLoad(store: Cluster, nodes: SimulatedNodes, size: Size): Promise<Figures> {
  const pids = store.members.map(({ process }) => process.pid);
  const allRunning = () =>
    until('running all pods', 60 + size.pods / 10, () => nodes.running.size === size.pods);
  const renewals = nodes.renewLeases();
  await until('starting the controllers', 120, () =>
    nodes.api.send('GET', '/api/v1/namespaces/default/serviceaccounts/default'),
  );
  const rolloutCpu = cpuMeter(pids);
  const rolloutMs = await elapsedMs(async () => {
    for (let made = 0; made < size.pods; made += REPLICAS) {
      const body = deployment(`app-${made}`, Math.min(REPLICAS, size.pods - made));
      await nodes.api.send('POST', '/apis/apps/v1/namespaces/default/deployments', body);
    }
    await allRunning();
  });
  const rollout = { 'Rollout, s': rolloutMs / 1000, 'Rollout: store CPU, s': rolloutCpu() };
  await renewals.finish();
  log(`${size.pods} pods are running`);

  await steadyLoad(nodes, size.warmUpSeconds);
  await allRunning();
  const steadyCpu = cpuMeter(pids);
  const steady = await steadyLoad(nodes, size.seconds);
  const cpuPercent = (100 * steadyCpu()) / steady.renewals.seconds;

  const { leader } = await store.leadership();
  const [failover] = await Promise.all([
    steadyLoad(nodes, 1 + FAILOVER_SECONDS),
    sleep(1000).then(() => store.kill(leader)),
  ]);
  await store.restart(leader);
  await allRunning();
  return {
    ...rollout,
    'Lease renewal p50, ms': steady.renewals.latencyMs(50),
    'Lease renewal p99, ms': steady.renewals.latencyMs(99),
    'Get p50, ms': steady.gets.latencyMs(50),
    'Get p99, ms': steady.gets.latencyMs(99),
    'Consistent list p50, ms': steady.lists.latencyMs(50),
    'Failed requests': steady.failed,
    'Store CPU, % of a core': cpuPercent,
    'Leader killed: slowest successful renewal, ms': failover.renewals.latencyMs(100),
    'Leader killed: failed requests': failover.failed,
  };
}

async function steadyLoad(nodes: SimulatedNodes, seconds: number) {
  const { api, count } = nodes;
  const pods = [...nodes.running];
  const load = (rate: number, method: string, path: (index: number) => string): Load =>
    new Load({ clients: 50, rate, seconds }, (_, index) => api.send(method, path(index)));
  const renewals = nodes.renewLeases();
  const gets = load(GETS_PER_SECOND, 'GET', (index) => `/api/v1/nodes/node-${index % count}`);
  const lists = load(
    2,
    'GET',
    (index) => `${PODS}?fieldSelector=spec.nodeName=node-${index % count}`,
  );
  const deletes = load(REPLACEMENTS_PER_SECOND, 'DELETE', (index) => `${PODS}/${pods[index]}`);
  await sleep(1000 * seconds);
  let failed = 0;
  for (const one of await Promise.all(
    [renewals, gets, lists, deletes].map((one) => one.finish()),
  )) {
    if (one.failed > 0) log(`${one.failed} requests failed: ${one.lastError.trim()}`);
    failed += one.failed;
  }
  return { renewals, gets, lists, failed };
}

function deployment(name: string, replicas: number): object {
  const labels = { app: name };
  const resources = { requests: { cpu: '100m', memory: '128Mi' } };
  const template = {
    metadata: { labels },
    spec: { containers: [{ name, image: name, resources }] },
  };
  return { metadata: { name }, spec: { replicas, selector: { matchLabels: labels }, template } };
}
