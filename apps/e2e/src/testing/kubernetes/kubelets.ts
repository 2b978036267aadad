/**
 * Simulates the kubelets of a large cluster. Each renews its Lease object periodically by
 * compare-and-swap, regardless of failures.
 */
import type { KubeStore, StoredObject } from './kube-store.js';

export const NODE_LEASES = '/registry/leases/kube-node-lease/';

const CREATORS = 64;
/** Maximum concurrent renewals. Further renewals are skipped. */
const IN_FLIGHT_MAX = 50;
const TICK_MS = 10;
const VIOLATIONS_MAX = 20;

interface Node {
  readonly key: string;
  revision: number;
  /** The sequence number of the last acknowledged renewal. */
  renewal: number;
  /** The sequence number of the last renewal sent. */
  sent: number;
  isBusy: boolean;
}

export class KubeNodes {
  readonly violations: string[] = [];
  renewed = 0;
  failed = 0;
  readonly #stores: readonly KubeStore[];
  readonly #nodes: readonly Node[];
  #next = 0;
  #inFlight = 0;
  #timer: NodeJS.Timeout | null = null;

  constructor(stores: readonly KubeStore[], count: number) {
    this.#stores = stores;
    this.#nodes = Array.from({ length: count }, (_, i) => ({
      key: `${NODE_LEASES}node-${String(i).padStart(5, '0')}`,
      revision: 0,
      renewal: 0,
      sent: 0,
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
        if (this.#inFlight < IN_FLIGHT_MAX) void this.#renew();
      }
    }, TICK_MS);
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
  }

  get idle(): boolean {
    return this.#inFlight === 0;
  }

  /** Returns the violations, including objects that lack an acknowledged renewal. */
  verify(items: readonly StoredObject[]): string[] {
    const found = new Map(items.map((item) => [item.key, item]));
    const violations = [...this.violations];
    for (const { key, renewal, sent } of this.#nodes) {
      const at = renewalOf(found.get(key));
      if (at < renewal || at > sent)
        violations.push(`${key} is at ${at}, not ${renewal} to ${sent}`);
    }
    return violations;
  }

  async #renew(): Promise<void> {
    const at = this.#next++;
    const node = this.#nodes[at % this.#nodes.length] as Node;
    if (node.isBusy) return;
    node.isBusy = true;
    this.#inFlight++;
    node.sent++;
    const { key, revision, sent } = node;
    try {
      const outcome = await this.#store(at).update(key, leaseOf(key, sent), revision);
      if (outcome.succeeded) {
        node.revision = outcome.revision;
        node.renewal = sent;
        this.renewed++;
      } else this.#conflict(node, outcome.found);
    } catch {
      this.failed++;
    }
    this.#inFlight--;
    node.isBusy = false;
  }

  /** A conflict is valid only if it results from an earlier renewal whose response was lost. */
  #conflict(node: Node, found: StoredObject | null): void {
    const at = renewalOf(found ?? undefined);
    if (found === null || at <= node.renewal || at >= node.sent) {
      if (this.violations.length < VIOLATIONS_MAX) {
        this.violations.push(`${node.key}: refused at ${node.revision}, and there is ${at}`);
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
function renewalOf(item: StoredObject | undefined): number {
  if (item === undefined) return -1;
  return (JSON.parse(item.value) as { spec: { renewal: number } }).spec.renewal;
}
