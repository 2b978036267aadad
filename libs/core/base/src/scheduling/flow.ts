/**
 * The requests of one client at one priority, and the rule that classifies its writes as light or heavy.
 *
 * Load is the cost of the writes that are queued or in flight. It identifies a flood better than a
 * rate does: each connection of a flood may be slower than a well-behaved client, but it always has
 * many writes outstanding.
 */
import type { HeapItem } from '../collections/deadline-heap.js';
import { Fifo } from '../collections/fifo.js';
import type { Cohort } from './capacity-window.js';

export type Priority = 'low' | 'normal' | 'high';

/** A request costs one unit, plus one for this many bytes, which take about as long to process. */
export const BYTES_PER_UNIT = 4_096;

/** The load up to which a flow is light. */
const ALLOWANCE: Readonly<Record<Priority, number>> = { high: 256, normal: 8, low: 0 };
/** The limit on an allowance that is relative to other flows. */
const RELATIVE_MAX = 256;
const CREDIT_MAX = 1_024;
/** A flow stays heavy for this long after it last exceeded its allowance. */
const HEAVY_MS = 1_000;

export const DEMAND_MS = 3_000;

/** A request as the scheduler sees it. */
export interface ScheduledRequest {
  /** The client's `host:port`. */
  readonly clientAddress: string;
  readonly requestBytes: number;
  /** The arrival time. */
  readonly startMs: number;
  /** Belongs to the scheduler, which sets it while the request is queued or in progress. */
  ticket: Ticket | null;
}

export interface RequestRunner<Request> {
  start(request: Request, nowMs: number): void;
  reject(request: Request): void;
  /** The request has timed out in the queue during an outage. */
  expire(request: Request): void;
}

/** The scheduler's state for one request. */
export class Ticket {
  readonly request: ScheduledRequest;
  readonly runner: RequestRunner<ScheduledRequest>;
  readonly flow: Flow;
  readonly timeoutMs: number;
  readonly cost: number;
  isHeavy = false;
  /** The cost that was queued in its flow when it was queued, or -1. */
  costAhead = -1;
  startedMs = Number.NEGATIVE_INFINITY;
  /** Set if the request has started, and did not finish synchronously. */
  cohort: Cohort | null = null;

  constructor(
    request: ScheduledRequest,
    runner: RequestRunner<ScheduledRequest>,
    flow: Flow,
    timeoutMs: number,
  ) {
    this.request = request;
    this.runner = runner;
    this.flow = flow;
    this.timeoutMs = timeoutMs;
    this.cost = costOf(request);
  }

  get wasQueued(): boolean {
    return this.costAhead >= 0;
  }

  get isStarted(): boolean {
    return this.startedMs !== Number.NEGATIVE_INFINITY;
  }
}

/** The state of `FairQueue` for a host or a flow. */
class Share implements HeapItem {
  readonly id = 0n;
  dueMs = Number.NEGATIVE_INFINITY;
  slot = -1;
  queuedCost = 0;
  /** The cost that has arrived in about the last `DEMAND_MS`, whether or not it was served. */
  demand = 0;
}

/** The flows of one priority from one network address, which may spread a flood over many connections. */
export class Host extends Share {
  readonly name: string;
  flows = 0;
  /** The sum of the peak loads of its flows that are light by themselves, in one period. */
  lightLoad = 0;
  /** The number of consecutive periods in which `lightLoad` was excessive. */
  busyPeriods = 0;
  isHeavy = false;

  constructor(name: string) {
    super();
    this.name = name;
  }
}

export class Flow extends Share {
  readonly host: Host;
  readonly priority: Priority;
  load = 0;
  /** The highest load in the current period. */
  peakLoad = 0;
  lastRequestMs = 0;
  /** Earned within the allowance and spent above it, so that a stall does not make a flow heavy. */
  credit = 0;
  readonly queue = new Fifo<Ticket>();

  readonly #allowance: number;
  #heavyUntilMs = 0;

  constructor(host: Host, priority: Priority) {
    super();
    this.host = host;
    this.priority = priority;
    this.#allowance = ALLOWANCE[priority];
  }

  /**
   * Counts a new write. A flow that is far below `floodLoad` spends no credit, because its load is
   * the result of the latency that the flood causes. The same holds far below the cost that heavy
   * flows have in flight, but only up to the flow's credit, which a connection of the flood lacks.
   */
  add(cost: number, nowMs: number, floodLoad: number, heavyInFlight: number): void {
    this.addDemand(cost);
    this.load += cost;
    this.lastRequestMs = nowMs;
    if (this.load > this.peakLoad) this.peakLoad = this.load;
    if (this.load <= this.#allowance) {
      this.credit = Math.min(CREDIT_MAX, this.credit + cost);
      return;
    }
    const relative = Math.max(floodLoad / 2, Math.min(this.credit, heavyInFlight / 8));
    if (this.priority !== 'low' && this.load <= Math.min(RELATIVE_MAX, relative)) return;
    if (this.credit >= cost) this.credit -= cost;
    else this.#heavyUntilMs = nowMs + HEAVY_MS;
  }

  addDemand(cost: number): void {
    this.demand += cost;
    this.host.demand += cost;
  }

  /** A flow that is waiting for a large backlog sends nothing, but is still heavy. */
  exceedsAllowance(nowMs: number): boolean {
    return nowMs < this.#heavyUntilMs || this.queuedCost > 2 * this.#allowance;
  }

  isHeavy(nowMs: number): boolean {
    if (this.exceedsAllowance(nowMs)) return true;
    return this.host.isHeavy && this.priority !== 'high';
  }
}

export function costOf(request: Pick<ScheduledRequest, 'requestBytes'>): number {
  return 1 + Math.floor(request.requestBytes / BYTES_PER_UNIT);
}

/** Further clients share one flow per priority. */
const FLOWS_MAX = 65_536;
const IDLE_MS = 5_000;
/** A light client is protected for this long after its last write. */
export const ACTIVE_MS = 1_000;
/** A host is heavy if its light flows together exceed this load in `HOST_PERIODS` periods in a row. */
const HOST_ALLOWANCE = 256;
const HOST_PERIODS = 3;

/** The flows of the clients that have sent requests recently, and periodic statistics about them. */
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
  /** Consecutive requests usually come from one client. */
  #last: Flow | null = null;
  #lastAddress = '';

  /** `address` is the client's `host:port`. */
  get(address: string, priority: Priority): Flow {
    if (address === this.#lastAddress && this.#last?.priority === priority) return this.#last;
    this.#lastAddress = address;
    return (this.#last = this.#find(address, priority));
  }

  #find(address: string, priority: Priority): Flow {
    const flows = priority === 'normal' ? this.#flows.normal : this.#flows[priority];
    const known = flows.get(address);
    if (known !== undefined) return known;
    if (flows.size >= FLOWS_MAX && address !== '') return this.#find('', priority);
    const name = address.replace(/:\d+$/, '');
    const host = this.#hosts.get(priority + name) ?? new Host(name);
    this.#hosts.set(priority + name, host);
    host.flows++;
    const flow = new Flow(host, priority);
    flows.set(address, flow);
    return flow;
  }

  /** Whether a host requests more than an equal part of `served`, and a flow more than its part of that. */
  exceedsShare({ host, demand }: Flow, served: number): boolean {
    const share = served / this.#hosts.size;
    return host.demand > share && demand > share / host.flows;
  }

  /** Yields the name of each host with its demand and backlog. */
  *hostLoads(): Generator<readonly [name: string, cost: number]> {
    for (const host of this.#hosts.values()) yield [host.name, host.demand + host.queuedCost];
  }

  hasLightClient(nowMs: number): boolean {
    return this.#lightFlow !== null && !this.#lightFlow.isHeavy(nowMs);
  }

  /** Updates the statistics and removes idle flows. `decay` is the part of the demand that remains. */
  endPeriod(nowMs: number, decay: number): void {
    let sum = 0;
    let count = 0;
    let light: Flow | null = null;
    this.heavyFlows = 0;
    this.#last = null;
    for (const flows of Object.values(this.#flows)) {
      for (const [address, flow] of flows) {
        const { peakLoad, host } = flow;
        const idleMs = flow.load > 0 ? 0 : nowMs - flow.lastRequestMs;
        flow.peakLoad = flow.load;
        flow.demand *= decay;
        if (peakLoad > ALLOWANCE.normal) {
          sum += peakLoad;
          count++;
        }
        if (!flow.exceedsAllowance(nowMs)) host.lightLoad += peakLoad;
        if (flow.isHeavy(nowMs)) this.heavyFlows++;
        else if (idleMs < ACTIVE_MS && flow.credit >= (light?.credit ?? 0)) light = flow;
        if (idleMs < IDLE_MS) continue;
        flows.delete(address);
        if (--host.flows === 0) this.#hosts.delete(flow.priority + host.name);
      }
    }
    this.floodLoad = count === 0 ? 0 : sum / count;
    this.#lightFlow = light;
    for (const host of this.#hosts.values()) {
      host.busyPeriods = host.lightLoad > HOST_ALLOWANCE ? host.busyPeriods + 1 : 0;
      host.isHeavy = host.busyPeriods >= HOST_PERIODS;
      host.lightLoad = 0;
      host.demand *= decay;
    }
  }
}
