/**
 * A kubeadm cluster whose nodes are privileged containers, each with its own kubelet and containerd.
 * Their network has no route to other hosts.
 */
import { spawnSync } from 'node:child_process';
import * as path from 'node:path';
import { docker, run, until } from '../deploy/engine.js';
import { temporaryFolder } from '../../release/host.js';
import { NODE_VERSION } from '../../release/linux/pins.js';
import { ROOT } from '../../workspace/files.js';

export const CONCLAVE_IMAGE = 'localhost/conclave/etcd:0.0.1';
/** The same image. kubeadm replaces the pod only if the tag is a higher version. */
export const NEWER_CONCLAVE_IMAGE = 'localhost/conclave/etcd:0.0.2';
export const ETCD_IMAGE = 'localhost/upstream/etcd:3.6.0';
export const PAUSE_IMAGE = 'localhost/pause:test';
export const MANIFEST = '/etc/kubernetes/manifests/etcd.yaml';
export const CTL = `conclavectl --endpoints https://127.0.0.1:2379 --command-timeout 60s \\
  --cacert /etc/kubernetes/pki/etcd/ca.crt --cert /etc/kubernetes/pki/etcd/healthcheck-client.crt \\
  --key /etc/kubernetes/pki/etcd/healthcheck-client.key`;

const NODE_IMAGE = 'localhost/kubeadm-node:test';
const COMPONENTS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const KUBEADM_API = 'kubeadm.k8s.io/v1beta4';
const TOKEN = 'abcdef.0123456789abcdef';
const CERTIFICATE_KEY = '0'.repeat(64);
/** A container cannot read the kernel's configuration. */
const REGISTRATION = { imagePullPolicy: 'Never', ignorePreflightErrors: ['SystemVerification'] };
const KUBELET = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  cgroupDriver: 'cgroupfs',
  failSwapOn: false,
  protectKernelDefaults: true,
  oomScoreAdj: 0,
  imageGCHighThresholdPercent: 100,
  evictionHard: { 'nodefs.available': '200Mi' },
};

export interface KubernetesRelease {
  readonly folder: string;
  readonly version: string;
}

export interface Images {
  readonly archive: string;
  /** Oldest first. */
  readonly releases: readonly KubernetesRelease[];
}

/** The arguments are folders with programs. */
export async function buildImages(kubernetes: readonly string[], etcd: string): Promise<Images> {
  const saved: string[] = [];
  const build = (tags: string[], ...args: string[]): Promise<string> => {
    saved.push(...tags);
    return docker('build', ...tags.map((tag) => `--tag=${tag}`), ...args);
  };
  const context = [
    `--build-arg=NODE_TAG=${NODE_VERSION}-bookworm-slim`,
    path.join(ROOT, 'tools/system-tests/kubeadm'),
  ];
  await docker('build', `--tag=${NODE_IMAGE}`, '--target=node', ...context);
  await build([CONCLAVE_IMAGE, NEWER_CONCLAVE_IMAGE], '--target=etcd', ROOT);
  const releases: KubernetesRelease[] = [];
  for (const folder of kubernetes.map((one) => path.resolve(one))) {
    const version = await run(`${folder}/kubeadm`, ['version', '--output=short']);
    const tags = [
      ETCD_IMAGE,
      PAUSE_IMAGE,
      ...COMPONENTS.map((one) => `localhost/${one}:${version}`),
    ];
    await build(
      tags,
      `--build-context=kubernetes=${folder}`,
      `--build-context=etcd=${etcd}`,
      ...context,
    );
    releases.push({ folder, version });
  }
  const archive = path.join(temporaryFolder(), 'images.tar');
  await docker('save', `--output=${archive}`, ...new Set(saved));
  return { archive, releases };
}

export class KubeadmNode {
  constructor(
    readonly name: string,
    readonly container: string,
  ) {}

  sh(script: string): Promise<string> {
    return docker('exec', this.container, 'sh', '-ec', script);
  }

  /** Runs a kubeadm command with a configuration file. */
  kubeadm(command: string, ...documents: object[]): Promise<string> {
    const texts = documents.map((one) => JSON.stringify({ apiVersion: KUBEADM_API, ...one }));
    return this.sh(`echo '${texts.join('\n---\n')}' >/kubeadm.yaml
      kubeadm ${command} --config /kubeadm.yaml`);
  }

  /** Selects the version of kubeadm and kubectl, and of the kubelet at its next start. */
  async install({ version }: KubernetesRelease): Promise<void> {
    await this.sh(`ln -sfn /opt/${version} /opt/kubernetes`);
  }

  /** Waits until the etcd pod passes its probes with `image`, and the node's own API server is ready. */
  async ready(image: string): Promise<void> {
    const fields = '{.spec.containers[0].image} {.status.containerStatuses[0].ready}';
    const script = `kubectl --server https://${this.name}:6443 get --raw /readyz >/dev/null
      kubectl -n kube-system get pod etcd-${this.name} -o jsonpath='${fields}'`;
    await until(
      `${this.name} runs ${image}`,
      240,
      async () => (await this.sh(script)) === `${image} true`,
    );
  }
}

export class KubeadmCluster {
  readonly nodes: KubeadmNode[] = [];
  readonly #network = `conclave-kubeadm-${process.pid}`;

  constructor(readonly images: Images) {}

  /** Returns the first node. */
  async init(image: string, nodes: number, release = this.images.releases.at(-1)!) {
    await docker('network', 'create', '--internal', this.#network);
    const first = await this.#startNode(release);
    const [imageRepository, imageTag] = image.split('/etcd:');
    const endpoint = `${first.name}:6443`;
    await first.kubeadm(
      'init --upload-certs --skip-phases addon',
      {
        kind: 'InitConfiguration',
        nodeRegistration: REGISTRATION,
        bootstrapTokens: [{ token: TOKEN }],
        certificateKey: CERTIFICATE_KEY,
      },
      {
        kind: 'ClusterConfiguration',
        kubernetesVersion: release.version,
        controlPlaneEndpoint: endpoint,
        imageRepository: 'localhost',
        etcd: { local: { imageRepository, imageTag } },
      },
      KUBELET,
    );
    await first.ready(image);
    while (this.nodes.length < nodes) {
      const node = await this.#startNode(release);
      const bootstrapToken = {
        apiServerEndpoint: endpoint,
        token: TOKEN,
        unsafeSkipCAVerification: true,
      };
      await node.kubeadm('join', {
        kind: 'JoinConfiguration',
        nodeRegistration: REGISTRATION,
        discovery: { bootstrapToken },
        controlPlane: { certificateKey: CERTIFICATE_KEY },
      });
      await node.ready(image);
    }
    return first;
  }

  /** Synchronous, so that it can run when the process exits. */
  readonly remove = (): void => {
    const containers = this.nodes.splice(0).map(({ container }) => container);
    spawnSync('docker', ['rm', '--force', '--volumes', ...containers]);
    spawnSync('docker', ['network', 'rm', this.#network]);
  };

  async #startNode(release: KubernetesRelease): Promise<KubeadmNode> {
    const name = `node${this.nodes.length + 1}`;
    const node = new KubeadmNode(name, `${this.#network}-${name}`);
    this.nodes.push(node);
    const mounts = [
      `${ROOT}:/conclave`,
      `${this.images.archive}:/images.tar`,
      ...this.images.releases.map(({ folder, version }) => `${folder}:/opt/${version}`),
    ];
    await docker(
      ...['run', '--detach', '--privileged', '--cgroupns=private', '--tmpfs=/run:exec'],
      ...[`--name=${node.container}`, `--hostname=${name}`, `--network=${this.#network}`],
      ...mounts.map((mount) => `--volume=${mount}:ro`),
      NODE_IMAGE,
    );
    await node.install(release);
    await until('importing the images', 60, () =>
      node.sh('ctr -n k8s.io images import /images.tar'),
    );
    return node;
  }
}
