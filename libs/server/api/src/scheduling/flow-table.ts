/** The flows of the clients that have written recently, and periodic statistics about them. */
import type { Priority } from '@conclave/statemachine';
import { ALLOWANCE, Flow, Host } from './flow.js';

/** Further clients share one flow per priority. */
const FLOWS_MAX = 65_536;
const IDLE_MS = 5_000;
/** A light client is protected for this long after its last write. */
export const ACTIVE_MS = 1_000;
/** A host is heavy if its light flows together exceed this load in `HOST_PERIODS` periods in a row. */
const HOST_ALLOWANCE = 256;
const HOST_PERIODS = 3;

export class FlowTable {
  /** The mean peak load of the flows that exceeded the normal allowance in the last period. */
  floodLoad = 0;
  /** The number of flows that were heavy in the last period. */
  heavyFlows = 0;
  readonly #flows: Readonly<Record<Priority, Map<string, Flow>>> = {
    high: new Map(),
    normal: new Map(),
    low: new Map(),
  };
  readonly #hosts = new Map<string, Host>();
  /** The active light flow with the most credit, which is the least likely to start a flood. */
  #lightFlow: Flow | null = null;

  /** `address` is the client's `host:port`. */
  get(address: string, priority: Priority): Flow {
    const flows = priority === 'normal' ? this.#flows.normal : this.#flows[priority];
    const known = flows.get(address);
    if (known !== undefined) return known;
    if (flows.size >= FLOWS_MAX && address !== '') return this.get('', priority);
    const name = address.slice(0, Math.max(0, address.lastIndexOf(':')));
    const host = this.#hosts.get(name) ?? new Host(name);
    this.#hosts.set(name, host);
    host.flows++;
    const flow = new Flow(host, priority);
    flows.set(address, flow);
    return flow;
  }

  hasLightClient(nowMs: number): boolean {
    return this.#lightFlow !== null && !this.#lightFlow.isHeavy(nowMs);
  }

  /** Updates the statistics and removes idle flows. */
  endPeriod(nowMs: number): void {
    let sum = 0;
    let count = 0;
    let light: Flow | null = null;
    this.heavyFlows = 0;
    for (const flows of Object.values(this.#flows)) {
      for (const [address, flow] of flows) {
        const { peakLoad, host } = flow;
        const idleMs = flow.load > 0 ? 0 : nowMs - flow.lastWriteMs;
        flow.peakLoad = flow.load;
        if (peakLoad > ALLOWANCE.normal) {
          sum += peakLoad;
          count++;
        }
        if (!flow.exceedsAllowance(nowMs)) host.lightLoad += peakLoad;
        if (flow.isHeavy(nowMs)) this.heavyFlows++;
        else if (idleMs < ACTIVE_MS && flow.credit >= (light?.credit ?? 0)) light = flow;
        if (idleMs < IDLE_MS) continue;
        flows.delete(address);
        if (--host.flows === 0) this.#hosts.delete(host.name);
      }
    }
    this.floodLoad = count === 0 ? 0 : sum / count;
    this.#lightFlow = light;
    for (const host of this.#hosts.values()) {
      host.busyPeriods = host.lightLoad > HOST_ALLOWANCE ? host.busyPeriods + 1 : 0;
      host.isHeavy = host.busyPeriods >= HOST_PERIODS;
      host.lightLoad = 0;
    }
  }
}
