/** Makes the API requests of kubelets, for nodes, their leases and their pods. */
import { Load } from '../load.js';
import { until } from '../../system-tests/deploy/engine.js';
import type { ApiClient } from './api-client.js';

interface Pod {
  readonly metadata: { name: string; resourceVersion: string; deletionTimestamp?: string };
  readonly status: { phase: string };
}

export const PODS = '/api/v1/namespaces/default/pods';
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';
const RENEW_SECONDS = 10;
const RETRY_SECONDS = 60;
const READY = [{ type: 'Ready', status: 'True' }];

export class SimulatedNodes {
  /** The names of the running pods. */
  readonly running = new Set<string>();

  constructor(
    readonly api: ApiClient,
    readonly count: number,
  ) {}

  async register(): Promise<void> {
    const status = { capacity: { cpu: '32', memory: '128Gi', pods: '110' }, conditions: READY };
    await new Load({ clients: 16, total: this.count }, async (_, index) => {
      const metadata = { name: `node-${index}` };
      await this.api.send('POST', '/api/v1/nodes', { metadata, status });
      const spec = { holderIdentity: metadata.name, leaseDurationSeconds: 4 * RENEW_SECONDS };
      await this.api.send('POST', LEASES, { metadata, spec });
    }).checked();
  }

  renewLeases(): Load {
    return new Load({ clients: 100, rate: this.count / RENEW_SECONDS }, (_, index) => {
      const spec = { renewTime: new Date().toISOString().replace('Z', '000Z') };
      return this.api.send('PATCH', `${LEASES}/node-${index % this.count}`, { spec });
    });
  }

  /** Runs until the API server is unreachable, and then rejects. */
  async runPods(): Promise<never> {
    for (let version = '0'; ;) {
      const path = `${PODS}?watch=1&fieldSelector=spec.nodeName!=&resourceVersion=${version}`;
      for await (const { type, object } of this.api.watch<Pod>(path)) {
        if (type === 'ERROR') throw new Error(`the watch failed: ${JSON.stringify(object)}`);
        version = object.metadata.resourceVersion;
        if (type !== 'DELETED') this.#reconcile(object);
      }
    }
  }

  #reconcile({ metadata: { name, deletionTimestamp }, status: { phase } }: Pod): void {
    // A pod whose request keeps failing does not start, and the benchmark checks that all do.
    const send = (...request: Parameters<ApiClient['send']>): void =>
      void until(name, RETRY_SECONDS, () => this.api.send(...request)).catch(() => undefined);
    if (deletionTimestamp !== undefined) {
      if (this.running.delete(name)) send('DELETE', `${PODS}/${name}?gracePeriodSeconds=0`);
    } else if (phase === 'Running') this.running.add(name);
    else
      send('PATCH', `${PODS}/${name}/status`, { status: { phase: 'Running', conditions: READY } });
  }
}
