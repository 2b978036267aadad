/** The procedures of docs/guides/operators/kubeadm.md. Each scenario has its own cluster. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Load } from '../../bench/load.js';
import { log } from '../../command.js';
import { ApiClient } from '../../bench/control-plane/api-client.js';
import { until } from '../deploy/engine.js';
import {
  CONCLAVE_IMAGE,
  CTL,
  ETCD_IMAGE,
  type KubeadmCluster,
  type KubeadmNode,
  MANIFEST,
  NEWER_CONCLAVE_IMAGE,
  PAUSE_IMAGE,
} from './cluster.js';

type Scenario = (cluster: KubeadmCluster, megabytes: number) => Promise<void>;

export const SCENARIOS: Record<string, Scenario> = {
  lifecycle,
  mistakes,
  migrate,
  'migrate-three': migrateThree,
};

const OUTAGE_SECONDS_MAX = 30;
const OBJECT_BYTES = 20_000;
const CREATE = 'kubectl create configmap greeting';
const UID = 'kubectl get configmap greeting -o jsonpath={.metadata.uid}';
/** The nodes have neither a pod network nor add-ons. */
const UPGRADE = {
  imagePullPolicy: 'Never',
  ignorePreflightErrors: [
    'CreateJob',
    'CoreDNSUnsupportedPlugins',
    'CoreDNSMigration',
    'SystemVerification',
  ],
  skipPhases: ['addon'],
};

async function lifecycle(cluster: KubeadmCluster): Promise<void> {
  const [oldest, newest] = [cluster.images.releases[0]!, cluster.images.releases.at(-1)!];
  const first = await cluster.init(CONCLAVE_IMAGE, 3, oldest);
  const uid = await first.sh(`${CREATE} >/dev/null; ${UID}`);
  await assertVoters(first, 3);
  await first.sh(`kubectl -n kube-system exec etcd-node1 -- ${CTL.replace('conclavectl', 'etcdctl')} \\
    snapshot save /var/lib/etcd/backup
    kubectl -n kube-system exec etcd-node1 -- etcdutl snapshot status /var/lib/etcd/backup`);
  log(`init and join with ${oldest.version}`);

  for (const node of cluster.nodes) {
    await node.sh('kubeadm certs renew all');
    await until('the member serves the new certificate', 60, () =>
      node.sh(`cd /etc/kubernetes/pki/etcd
        served=$(openssl s_client -connect 127.0.0.1:2379 </dev/null | openssl x509)
        test "$served" = "$(cat server.crt)"`),
    );
  }
  log('certs renew');

  await configureImage(first, NEWER_CONCLAVE_IMAGE);
  for (const node of cluster.nodes) {
    await node.install(newest);
    await upgrade(node, node === first ? `apply ${newest.version} --yes` : 'node');
    await node.ready(NEWER_CONCLAVE_IMAGE);
  }
  log(`upgrade to ${newest.version}`);

  await cluster.nodes[2]!.sh('kubeadm reset --force; test ! -e /var/lib/etcd/member/identity');
  await assertVoters(first, 2);
  assert.equal(await first.sh(UID), uid);
}

/** Each step fails, and must leave the cluster with its data. */
async function mistakes(cluster: KubeadmCluster): Promise<void> {
  const node = await cluster.init(CONCLAVE_IMAGE, 1);
  const uid = await node.sh(`${CREATE} >/dev/null; ${UID}`);
  const fails = async (step: Promise<unknown>, error: RegExp): Promise<void> => {
    await assert.rejects(step, error);
    await node.ready(CONCLAVE_IMAGE);
    assert.equal(await node.sh(`test ! -e /var/lib/etcd/staging; ${UID}`), uid);
    log(`rejected: ${error.source}`);
  };
  const command = 'conclavectl migrate kubeadm';
  await fails(node.sh(`${command} ${NEWER_CONCLAVE_IMAGE}`), /already runs Conclave/);
  await fails(node.sh(`${command} localhost/missing/etcd:3.6.0`), /failed: \w*ImagePull/);
  const whilePaused = (action: string, whenStopping = ''): Promise<string> =>
    node.sh(`rm -f /output; mkfifo /output; ${command} ${ETCD_IMAGE} >/output &
      while read line; do
        case $line in paused*) ${action};; stopping*) ${whenStopping};; esac
      done </output
      wait $!`);
  await fails(whilePaused('kill $!'), /interrupted/);
  const killStaging = `kill -KILL $(pgrep -f '[-]-data-dir=/var/lib/etcd/staging')`;
  await fails(whilePaused(killStaging), /timed out comparing/);
  // While the kubelet is paused, the old pod keeps running after the command's last request.
  const writeLate = `${CTL} put late kept; kill -CONT $(pidof kubelet)`;
  await fails(whilePaused('kill -STOP $(pidof kubelet)', writeLate), /write after the comparison/);
  assert.equal(await node.sh(`${CTL} get late --print-value-only`), 'kept');

  // kubeadm copies the directory of the running member, and later copies it back over the newer files.
  await configureImage(node, ETCD_IMAGE);
  await fails(
    upgrade(node, `apply ${cluster.images.releases.at(-1)!.version} --yes`),
    /rolled the state back/,
  );
}

async function migrate(cluster: KubeadmCluster, megabytes: number): Promise<void> {
  const node = await cluster.init(ETCD_IMAGE, 1);
  await fill(node, megabytes);
  const spec = JSON.stringify({ spec: { nodeName: node.name, hostNetwork: true } });
  await until('creating a pod', 60, () =>
    node.sh(`kubectl run workload --image ${PAUSE_IMAGE} --overrides '${spec}'`),
  );
  await node.sh('kubectl wait pod/workload --for condition=Ready --timeout 2m');
  const containers = `ctr -n k8s.io tasks list | grep "$(kubectl get pod workload -o jsonpath={..containerID} | cut -d/ -f3).*RUNNING" | xargs`;
  const before = await node.sh(containers);
  assert.match(before, /^\w+ \d+ RUNNING$/);
  const outages: number[] = [];
  for (const image of [CONCLAVE_IMAGE, ETCD_IMAGE]) {
    log(await node.sh(`${CTL} endpoint status`));
    outages.push(await migrateWhileWriting(node, image));
    assert.equal(await node.sh(containers), before);
  }
  await node.sh(
    'cd /var/lib/etcd; test -f etcd-*/member/snap/db; test -f conclave-*/member/identity',
  );
  assert.ok(
    Math.max(...outages) <= OUTAGE_SECONDS_MAX,
    `an outage exceeds ${OUTAGE_SECONDS_MAX} s`,
  );
}

async function migrateThree(cluster: KubeadmCluster): Promise<void> {
  const first = await cluster.init(ETCD_IMAGE, 3);
  const others = cluster.nodes.slice(1);
  for (const image of [CONCLAVE_IMAGE, ETCD_IMAGE]) {
    await assert.rejects(first.sh(`conclavectl migrate kubeadm ${image}`), /has 3 members/);
    const stopApiServer = `mv /etc/kubernetes/manifests/kube-apiserver.yaml /etc/kubernetes
      timeout 120 pidwait -x kube-apiserver || test $? = 1`;
    await Promise.all(others.map((node) => node.sh(stopApiServer)));
    for (const node of others) {
      await until(`removing ${node.name}`, 60, () =>
        first.sh(`${CTL} member remove --ignore-missing ${node.name}`),
      );
      await node.sh(`old=$(mktemp -d /var/lib/etcd/removed-XXXX); mv ${MANIFEST} $old
        timeout 120 pidwait -f '[-]-data-dir=/var/lib/etcd' || test $? = 1
        mv /var/lib/etcd/member $old`);
    }
    await migrateWhileWriting(first, image);
    for (const node of others) {
      await node.sh(`kubeadm join phase etcd-join --control-plane
        mv /etc/kubernetes/kube-apiserver.yaml /etc/kubernetes/manifests`);
    }
    for (const node of others) await node.ready(image);
    await assertVoters(first, 3);
  }
}

/** Returns the most seconds between two successful writes, and checks that none is lost. */
async function migrateWhileWriting(node: KubeadmNode, image: string): Promise<number> {
  const written: string[] = [];
  let [lastMs, outageMs, isDone] = [Date.now(), 0, false];
  const write = async (): Promise<boolean> => {
    const isLast = isDone;
    written.push(await node.sh(`kubectl -n kube-public create configmap w${Date.now()} -o name`));
    outageMs = Math.max(outageMs, Date.now() - lastMs);
    lastMs = Date.now();
    return isLast;
  };
  const [output] = await Promise.all([
    node.sh(`conclavectl migrate kubeadm ${image}`).finally(() => (isDone = true)),
    until('writing', 900, write),
  ]);
  log(`${output}\nthe API was unavailable for ${(outageMs / 1000).toFixed(1)} s`);
  await node.ready(image);
  const stored = (await node.sh('kubectl -n kube-public get configmaps -o name')).split('\n');
  assert.deepEqual(
    written.filter((name) => !stored.includes(name)),
    [],
  );
  return outageMs / 1000;
}

/** Stores ConfigMaps with incompressible data. */
async function fill(node: KubeadmNode, megabytes: number): Promise<void> {
  const kubeconfig = await node.sh('cat /etc/kubernetes/admin.conf');
  const pem = (name: string): Buffer =>
    Buffer.from(new RegExp(`${name}-data: (.+)`).exec(kubeconfig)![1]!, 'base64');
  const tls = { ca: pem('authority'), cert: pem('certificate'), key: pem('key') };
  const api = new ApiClient(`https://${await node.sh('hostname -i')}:6443`, tls);
  await new Load({ clients: 16, total: (megabytes * 1e6) / OBJECT_BYTES }, (_, index) =>
    api.send('POST', '/api/v1/namespaces/default/configmaps', {
      metadata: { name: `data-${index}` },
      binaryData: { data: randomBytes(OBJECT_BYTES).toString('base64') },
    }),
  ).checked();
  api.close();
}

function upgrade(node: KubeadmNode, command: string): Promise<string> {
  const timeouts = { upgradeManifests: '2m', etcdAPICall: '5s' };
  return node.kubeadm(`upgrade ${command}`, {
    kind: 'UpgradeConfiguration',
    apply: UPGRADE,
    node: UPGRADE,
    timeouts,
  });
}

async function configureImage(node: KubeadmNode, image: string): Promise<void> {
  const [repository, tag] = image.split('/etcd:');
  await node.sh(`kubectl -n kube-system get configmap kubeadm-config -o yaml |
    sed 's|localhost/conclave|${repository}|; s|imageTag: .*|imageTag: ${tag}|' | kubectl replace -f -`);
}

async function assertVoters(node: KubeadmNode, count: number): Promise<void> {
  const members = await node.sh(`${CTL} member list`);
  assert.equal(members.match(/, started, .*:2380, .*:2379, false$/gm)?.length, count, members);
}
