/**
 * Simulates the kubelets of a large cluster. Each renews its Lease object periodically by
 * compare-and-swap, regardless of failures.
 */
import type { KubeStore, Stored } from './kube-store.js';

export const NODE_LEASES = '/registry/leases/kube-node-lease/';

const CREATORS = 64;
/** Maximum concurrent renewals. Further renewals are skipped. */
const UNDER_WAY_MAX = 50;
const TICK_MS = 10;
const FAULTS_MAX = 20;

interface Node {
  readonly key: string;
  revision: number;
  /** The sequence number of the last acknowledged renewal. */
  renewal: number;
  /** The sequence number of the last renewal sent. */
  asked: number;
  isBusy: boolean;
}

export class KubeNodes {
  readonly faults: string[] = [];
  renewed = 0;
  failed = 0;
  readonly #stores: readonly KubeStore[];
  readonly #nodes: readonly Node[];
  #next = 0;
  #underWay = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(stores: readonly KubeStore[], count: number) {
    this.#stores = stores;
    this.#nodes = Array.from({ length: count }, (_, i) => ({
      key: `${NODE_LEASES}node-${String(i).padStart(5, '0')}`,
      revision: 0,
      renewal: 0,
      asked: 0,
      isBusy: false,
    }));
  }

  /** The number of nodes that have renewed at least once. */
  get alive(): number {
    return this.#nodes.reduce((sum, { renewal }) => sum + (renewal > 0 ? 1 : 0), 0);
  }

  async create(): Promise<void> {
    let next = 0;
    const creator = async (_: unknown, i: number): Promise<void> => {
      for (;;) {
        const node = this.#nodes[next++];
        if (node === undefined) return;
        const made = await this.#store(i).create(node.key, leaseOf(node.key, 0));
        if (!made.succeeded) throw new Error(`${node.key} is there already`);
        node.revision = made.revision;
      }
    };
    await Promise.all(Array.from({ length: CREATORS }, creator));
  }

  /** Renews each node's lease once every `seconds`, until `stop` is called. */
  start(seconds: number): void {
    const perTick = (this.#nodes.length * TICK_MS) / (seconds * 1000);
    const startMs = performance.now();
    let begun = 0;
    this.#timer = setInterval(() => {
      const due = ((performance.now() - startMs) / TICK_MS) * perTick;
      for (; begun < due; begun++) {
        if (this.#underWay < UNDER_WAY_MAX) void this.#renew();
      }
    }, TICK_MS);
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  get idle(): boolean {
    return this.#underWay === 0;
  }

  /** Returns the violations, including objects that lack an acknowledged renewal. */
  judge(items: readonly Stored[]): string[] {
    const found = new Map(items.map((item) => [item.key, item]));
    const faults = [...this.faults];
    for (const { key, renewal, asked } of this.#nodes) {
      const at = renewalOf(found.get(key));
      if (at < renewal || at > asked) faults.push(`${key} is at ${at}, not ${renewal} to ${asked}`);
    }
    return faults;
  }

  async #renew(): Promise<void> {
    const at = this.#next++;
    const node = this.#nodes[at % this.#nodes.length] as Node;
    if (node.isBusy) return;
    node.isBusy = true;
    this.#underWay++;
    node.asked++;
    const { key, revision, asked } = node;
    try {
      const outcome = await this.#store(at).update(key, leaseOf(key, asked), revision);
      if (outcome.succeeded) {
        node.revision = outcome.revision;
        node.renewal = asked;
        this.renewed++;
      } else this.#conflict(node, outcome.found);
    } catch {
      this.failed++;
    }
    this.#underWay--;
    node.isBusy = false;
  }

  /** A conflict is valid only if it results from an earlier renewal whose response was lost. */
  #conflict(node: Node, found: Stored | null): void {
    const at = renewalOf(found ?? undefined);
    if (found === null || at <= node.renewal || at >= node.asked) {
      if (this.faults.length < FAULTS_MAX) {
        this.faults.push(`${node.key}: refused at ${node.revision}, and there is ${at}`);
      }
      return;
    }
    node.revision = found.revision;
    node.renewal = at;
  }

  #store(at: number): KubeStore {
    return this.#stores[at % this.#stores.length] as KubeStore;
  }
}

function leaseOf(key: string, renewal: number): string {
  const name = key.slice(NODE_LEASES.length);
  return JSON.stringify({
    kind: 'Lease',
    apiVersion: 'coordination.k8s.io/v1',
    metadata: {
      name,
      namespace: 'kube-node-lease',
      ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name, uid: `uid-of-${name}` }],
    },
    spec: { holderIdentity: name, leaseDurationSeconds: 40, renewal },
  });
}

/** Returns -1 if the object does not exist. */
function renewalOf(item: Stored | undefined): number {
  if (item === undefined) return -1;
  return (JSON.parse(item.value) as { spec: { renewal: number } }).spec.renewal;
}
