/** The state of a scheduler for each request, connection and address. */
import { DeadlineHeap, Fifo, type HeapItem, assertLe, hostOf } from '@conclave/base';
import type { Priority } from '@conclave/wire';
import type { Cohort } from './work-window.js';

/** A request costs one unit, plus one for this many bytes, which take about as long to process. */
export const BYTES_PER_UNIT = 4_096;
/** A service with a few threads stays below this load, and a bulk load does not. */
const LIGHT_LOAD = 8;
/** A flood raises the load of other clients. 2,000 requests per second reach this at a latency of 128 ms. */
const LIGHT_LOAD_MAX = 256;
/** A client with 500 requests per second remains light through a failover of two seconds. */
const CREDIT_MAX = 1_024;
/** A few fast clients stay below this load together, and the smaller connections of a flood do not. */
const SMALL_LOAD_MAX = 512;
/** If all callers leave within the longest timeout, at least this part of them leaves in each period. */
const LEAVING_SHARE = 1 / 70;
/** Further clients share one flow per priority. This is above the limit on connections. */
const FLOWS_MAX = 65_536;
/**
 * A flow without requests is forgotten after this time, so a health check each second is always below its
 * share.
 */
const IDLE_MS = 500;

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
  /** The request has not started, and never will. */
  reject(request: Request): void;
  /** Like `reject`, for a request that has waited for its whole timeout although the server had time. */
  expire(request: Request): void;
  /** The client sends more than the server can serve for it in time, so its transport may slow it down. */
  exceedsShare?(request: Request): void;
  /** For a transport that is not notified if a client leaves. It must clean up if it returns true. */
  hasLeft?(request: Request): boolean;
  /** An estimate of the event loop's time that `start` causes after it has returned. */
  deferredMs?(request: Request): number;
}

export class Ticket {
  readonly request: ScheduledRequest;
  readonly runner: RequestRunner<ScheduledRequest>;
  readonly flow: Flow;
  readonly timeoutMs: number;
  readonly cost: number;
  readonly isLight: boolean;
  wasQueued = false;
  isStarted = false;
  startedMs = 0;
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
    this.cost = 1 + Math.floor(request.requestBytes / BYTES_PER_UNIT);
    this.isLight = flow.add(this.cost);
  }

  get hasEnded(): boolean {
    return this.request.ticket !== this;
  }

  end(): void {
    this.request.ticket = null;
    this.flow.remove(this.cost, this.isLight);
  }
}

/** An item of a heap in `FairQueue`. */
class Position implements HeapItem {
  readonly id = 0n;
  dueMs = Number.NEGATIVE_INFINITY;
  slot = -1;
}

/** The hosts of a server, or the flows of a host, that have queued requests. */
export class Level<Item extends HeapItem> extends DeadlineHeap<Item> {
  /** The virtual time, which follows the tags of the items that are served. */
  time = 0;
}

/** The flows of one priority from one network address. */
export class Host extends Position {
  readonly name: string;
  readonly queued = new Level<Flow>();
  flows = 0;
  /** The cost of its light requests that are queued or in progress. */
  lightLoad = 0;
  /** The cost that has arrived in about the last second. Only the report uses it. */
  demand = 0;

  constructor(name: string) {
    super();
    this.name = name;
  }
}

/** The requests of one connection at one priority. */
export class Flow extends Position {
  readonly host: Host;
  readonly priority: Priority;
  /** Its position in the order of arrival. */
  readonly arrival: HeapItem & { readonly flow: Flow } = { id: 0n, dueMs: 0, slot: -1, flow: this };
  readonly queue = new Fifo<Ticket>();
  /** The cost that is queued or in progress. */
  load = 0;
  idleSinceMs = Number.POSITIVE_INFINITY;
  /** In the last period, more than half as many callers left as arrived, and a real part of its load. */
  isFailing = false;
  #abandoned = 0;
  #arrived = 0;
  /**
   * Earned while the flow is quiet, and spent while it is heavy. Only this history distinguishes a fast
   * client from one of the many connections of a flood.
   */
  #credit = 0;
  /** The load up to which it is light in this period, even without credit. */
  #allowance = 0;

  constructor(host: Host, priority: Priority) {
    super();
    this.host = host;
    this.priority = priority;
  }

  get isHeavy(): boolean {
    if (this.load > (this.priority === 'low' ? 0 : LIGHT_LOAD_MAX)) return true;
    return (
      this.load > LIGHT_LOAD + Math.max(this.#credit, this.#allowance) && this.priority !== 'high'
    );
  }

  abandoned(): void {
    this.#abandoned++;
  }

  endPeriod(allowance: number): void {
    this.isFailing = this.#abandoned > Math.max(this.load * LEAVING_SHARE, this.#arrived / 2);
    this.#abandoned = this.#arrived = 0;
    this.#allowance = allowance;
  }

  /** Returns whether the request is light. */
  add(cost: number): boolean {
    const { host } = this;
    this.#arrived++;
    this.load += cost;
    this.idleSinceMs = Number.POSITIVE_INFINITY;
    host.demand += cost;
    if (this.isHeavy) this.#credit = Math.max(0, this.#credit - cost);
    else if (this.load <= LIGHT_LOAD && this.#credit < CREDIT_MAX) this.#credit++;
    const isLight = !this.isHeavy && host.lightLoad < LIGHT_LOAD_MAX;
    if (isLight) host.lightLoad += cost;
    return isLight;
  }

  remove(cost: number, isLight: boolean): void {
    this.load -= cost;
    if (isLight) this.host.lightLoad -= cost;
    assertLe(0, this.load, 'a request ends once');
  }
}

/** The flows of the clients that have sent requests recently. */
export class FlowTable {
  /** At the end of the last period. */
  heavyFlows = 0;
  #heavyLoad = 0;
  #smallLoad = 0;
  readonly hosts = new Map<string, Host>();
  readonly #flows: Readonly<Record<Priority, Map<string, Flow>>> = {
    high: new Map(),
    normal: new Map(),
    low: new Map(),
  };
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
    const flows = this.#flows[priority];
    const known = flows.get(address);
    if (known !== undefined) return known;
    if (flows.size >= FLOWS_MAX && address !== '') return this.#find('', priority);
    const name = hostOf(address);
    const host = this.hosts.get(priority + name) ?? new Host(name);
    this.hosts.set(priority + name, host);
    host.flows++;
    const flow = new Flow(host, priority);
    flows.set(address, flow);
    return flow;
  }

  /** Removes idle flows. `decay` is the part of the demand that remains. */
  endPeriod(nowMs: number, decay: number): void {
    // A flow that begins during a flood is never quiet, so it is light at half the flood's mean load.
    const smallLoadMax = this.#heavyLoad / Math.max(1, this.heavyFlows) / 2;
    const allowance = this.#smallLoad <= SMALL_LOAD_MAX ? smallLoadMax : 0;
    this.heavyFlows = this.#heavyLoad = this.#smallLoad = 0;
    this.#last = null;
    for (const flows of Object.values(this.#flows)) {
      for (const [address, flow] of flows) {
        flow.endPeriod(allowance);
        if (flow.load > LIGHT_LOAD && flow.load <= smallLoadMax) this.#smallLoad += flow.load;
        if (flow.isHeavy) {
          this.heavyFlows++;
          this.#heavyLoad += flow.load;
        }
        if (flow.load > 0 || flow.queue.length > 0) continue;
        flow.idleSinceMs = Math.min(flow.idleSinceMs, nowMs);
        if (nowMs - flow.idleSinceMs < IDLE_MS) continue;
        flows.delete(address);
        if (--flow.host.flows === 0) this.hosts.delete(flow.priority + flow.host.name);
      }
    }
    for (const host of this.hosts.values()) host.demand *= decay;
  }
}
