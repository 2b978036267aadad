/** kubeadm's static pod for etcd, and the manifests that a migration derives from it. */
import { parse, parseDocument, stringify } from 'yaml';

interface Container {
  readonly image: string;
  readonly command?: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly { readonly name: string }[];
  readonly volumeMounts?: readonly { readonly name: string; readonly mountPath: string }[];
}

interface PodSpec {
  readonly containers?: readonly Container[];
  readonly volumes?: readonly { readonly name: string; readonly hostPath?: { path: string } }[];
}

export interface Staging {
  readonly image: string;
  readonly dataDir: string;
  readonly clientUrl: string;
  readonly listenPeerUrl: string;
  /** A snapshot that the image's etcdutl restores first. If null, the member starts empty. */
  readonly snapshot: string | null;
}

export const STAGING_POD = 'etcd-staging';

/** With these settings, both pods would use the same files. */
const UNSUPPORTED = /^(--|ETCD_|CONCLAVE_)(wal.dir|config.file)(=|$)/i;
const REPLACED_IN_STAGING = /^--(data-dir|listen-.*|advertise-.*|initial-cluster(-state)?)=/;

export class EtcdPod {
  readonly dataDir: string;
  readonly #text: string;
  readonly #spec: PodSpec;
  readonly #container: Container;
  readonly #command: readonly string[];

  /** Throws if the manifest differs from kubeadm's in a way that prevents a migration. */
  constructor(text: string) {
    this.#text = text;
    this.#spec = (parse(text) as { spec?: PodSpec } | null)?.spec ?? {};
    const [container, ...others] = this.#spec.containers ?? [];
    if (container?.command === undefined || container.args !== undefined || others.length > 0) {
      throw new Error('the etcd pod must have one container, with all flags in its command');
    }
    this.#container = container;
    this.#command = container.command;
    const settings = [...this.#command, ...(container.env ?? []).map(({ name }) => name)];
    const unsupported = settings.find((setting) => UNSUPPORTED.test(setting));
    if (unsupported !== undefined) {
      throw new Error(`the etcd pod sets ${unsupported}, which this command does not support`);
    }
    this.dataDir = this.flag('data-dir');
    const mount = container.volumeMounts?.find(({ mountPath }) => mountPath === this.dataDir);
    const volume = this.#spec.volumes?.find(({ name }) => name === mount?.name);
    if (volume?.hostPath?.path !== this.dataDir) {
      throw new Error(`the etcd pod must mount ${this.dataDir} from the same path on the host`);
    }
  }

  hasFlag(name: string): boolean {
    return this.#command.some((word) => word.split('=')[0] === `--${name}`);
  }

  flag(name: string): string {
    const found = this.#command.findLast((word) => word.startsWith(`--${name}=`));
    if (found === undefined) throw new Error(`the etcd pod does not set --${name}=VALUE`);
    return found.slice(name.length + 3);
  }

  /** Returns the manifest with only the image changed. */
  withImage(image: string): string {
    const manifest = parseDocument(this.#text);
    manifest.setIn(['spec', 'containers', 0, 'image'], image);
    return manifest.toString({ indentSeq: false, lineWidth: 0 });
  }

  /**
   * Returns the manifest of a single-member cluster that runs next to this pod. It advertises this
   * pod's name and peer URL, by which kubeadm finds a member. It has none of the labels by which
   * kubeadm finds endpoints.
   */
  staging({ image, dataDir, clientUrl, listenPeerUrl, snapshot }: Staging): string {
    const [name, peerUrls] = [this.flag('name'), this.flag('initial-advertise-peer-urls')];
    const cluster = peerUrls.split(',').map((url) => `${name}=${url}`);
    const member = [`--data-dir=${dataDir}`, `--initial-cluster=${cluster.join()}`];
    const inherited = Object.entries(this.#container).filter(([key]) => !/^ports|Probe$/.test(key));
    const container = (name: string, command: readonly string[]): object => {
      return { ...Object.fromEntries(inherited), name, image, command };
    };
    const restore = (file: string): object =>
      container('restore', [
        ...['etcdutl', 'snapshot', 'restore', file, ...member],
        ...[`--name=${name}`, `--initial-advertise-peer-urls=${peerUrls}`],
      ]);
    const server = container('etcd', [
      ...this.#command.filter((word) => !REPLACED_IN_STAGING.test(word)),
      ...member,
      `--listen-client-urls=${clientUrl}`,
      `--advertise-client-urls=${clientUrl}`,
      `--listen-peer-urls=${listenPeerUrl}`,
    ]);
    const initContainers = snapshot === null ? [] : [restore(snapshot)];
    const spec = { ...this.#spec, restartPolicy: 'Never', initContainers, containers: [server] };
    const metadata = {
      name: STAGING_POD,
      namespace: 'kube-system',
      labels: { component: STAGING_POD },
    };
    // Kubernetes parses YAML 1.1, in which more strings need quotes.
    return stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec }, { version: '1.1' });
  }
}
