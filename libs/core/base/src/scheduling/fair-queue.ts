/**
 * Orders the waiting requests by start-time fair queueing (Goyal, Vin and Cheng, 1996) on two levels.
 * Hosts share the server equally, and the flows of a host share its part, so a client gains nothing by
 * opening more connections.
 *
 * Each host and flow has a *tag*, which grows with the cost of its requests. The lowest tag is served
 * next, so a client below its share waits for no other client, however many there are.
 *
 * Invariants: a flow's requests leave in arrival order. A flow is in `flows` and in the level of its host
 * exactly if it has queued requests.
 */
import { DeadlineHeap, type HeapItem } from '../collections/deadline-heap.js';
import type { Flow, Host, Priority, Ticket } from './flow.js';

const WEIGHT: Readonly<Record<Priority, number>> = { high: 4, normal: 1, low: 1 / 16 };
/** The cost that a client which has been idle may start ahead of the others. */
const BURST = 64;
/** Limits how long one large request delays its client's next one. */
const CHARGE_MAX = 1_024;
const DRIFT = 1 / 4;

/** The hosts of a server, or the flows of a host. The `dueMs` of an item is its tag. */
class Level<Item extends HeapItem> extends DeadlineHeap<Item> {
  /** The virtual time, which follows the tags of the items that are served. */
  #time = 0;

  add(item: Item, burst = BURST): void {
    this.schedule(item, Math.max(item.dueMs, this.#time - burst));
  }

  /** The time also drifts, so that a succession of new items cannot starve the others. */
  advance(item: Item, cost: number): void {
    this.#time = item.dueMs >= this.#time ? item.dueMs : this.#time + (DRIFT * cost) / this.size;
  }

  charge(item: Item, cost: number): void {
    if (item.slot < 0) item.dueMs += cost;
    else this.schedule(item, item.dueMs + cost);
  }
}

export class FairQueue {
  length = 0;
  cost = 0;
  heavyCost = 0;
  bytes = 0;
  readonly flows = new Set<Flow>();
  readonly #hosts = new Level<Host>();
  readonly #levels = new WeakMap<Host, Level<Flow>>();

  push(ticket: Ticket, exceedsShare: boolean): void {
    const { flow } = ticket;
    if (flow.queue.length === 0) {
      if (flow.host.slot < 0) this.#hosts.add(flow.host, exceedsShare ? 0 : BURST);
      this.#levelOf(flow.host).add(flow);
      this.flows.add(flow);
    }
    ticket.costAhead = flow.queuedCost;
    flow.queue.push(ticket);
    this.#count(ticket, 1);
  }

  /** Estimates the cost that would be served before a new request of this cost has been. */
  costBefore({ host, queuedCost }: Flow, cost: number): number {
    const ofHost = Math.min(
      host.queuedCost + cost,
      (queuedCost + cost) * (this.#levelOf(host).size + 1),
    );
    return Math.min(this.cost, ofHost * (this.#hosts.size + 1));
  }

  /** Returns the request to serve next. */
  peek(): Ticket | undefined {
    const host = this.#hosts.peek();
    return host && this.#levelOf(host).peek()?.queue.peek();
  }

  /** Removes the result of `peek`, and charges its client. */
  take({ flow, cost }: Ticket): void {
    this.#hosts.advance(flow.host, cost);
    this.#levelOf(flow.host).advance(flow, cost);
    this.removeOldest(flow);
    this.charge(flow, cost);
  }

  charge(flow: Flow, cost: number): void {
    const charged = Math.min(cost, CHARGE_MAX);
    this.#hosts.charge(flow.host, charged / WEIGHT[flow.priority]);
    this.#levelOf(flow.host).charge(flow, charged);
  }

  removeOldest(flow: Flow): void {
    this.#count(flow.queue.shift() as Ticket, -1);
    if (flow.queue.length > 0) return;
    this.flows.delete(flow);
    const level = this.#levelOf(flow.host);
    level.remove(flow);
    if (level.size === 0) this.#hosts.remove(flow.host);
  }

  #count({ flow, cost, isHeavy, request }: Ticket, sign: number): void {
    flow.queuedCost += sign * cost;
    flow.host.queuedCost += sign * cost;
    this.cost += sign * cost;
    if (isHeavy) this.heavyCost += sign * cost;
    this.bytes += sign * request.requestBytes;
    this.length += sign;
  }

  #levelOf(host: Host): Level<Flow> {
    let level = this.#levels.get(host);
    if (level === undefined) this.#levels.set(host, (level = new Level()));
    return level;
  }
}
