/**
 * The waiting requests, in two orders.
 *
 * - *Arrival order* is that of an unprotected server, except that light and high-priority requests go ahead.
 * - *Fair order* is start-time fair queueing (Goyal, Vin and Cheng, 1996) on two levels. Hosts share the
 *   server equally, and the flows of a host share its part. The `dueMs` of each is its *tag*, which grows
 *   with the cost that it has received. The lowest tag is next, so a client below its share waits for no
 *   other.
 *
 * Invariant: a flow is in `flows` and in both orders exactly if it has queued requests.
 */
import { DeadlineHeap, type HeapItem, assertDefined, assertEq } from '@conclave/base';
import type { Priority } from '@conclave/wire';
import { type Flow, type Host, Level, type Ticket } from './flow.js';

/** The shares in fair order. They are released behavior. */
const WEIGHT: Readonly<Record<Priority, number>> = { high: 4, normal: 1, low: 1 / 16 };
/**
 * In arrival order, a heavy request yields to light ones for this part of its timeout, which leaves it
 * enough time.
 */
const YIELD_SHARE: Readonly<Record<Priority, number>> = { high: 0.2, normal: 0.4, low: 0.6 };
/**
 * The cost that a client which has been idle may start ahead of the others: a few lists, or a batch of
 * gets.
 */
const BURST = 64;
/** The virtual time also advances by this part of a round, so that new clients cannot starve the others. */
const DRIFT = 1 / 4;

export class FairQueue {
  /** Includes requests that have ended, until they are the oldest or newest of their flow. */
  length = 0;
  cost = 0;
  bytes = 0;
  readonly flows = new Set<Flow>();
  readonly #arrivals = new DeadlineHeap<Flow['arrival']>();
  readonly #hosts = new Level<Host>();

  readonly #timeoutMsMax: number;

  /** A request yields as if its timeout were at most `timeoutMsMax`. */
  constructor(timeoutMsMax: number) {
    this.#timeoutMsMax = timeoutMsMax;
  }

  /** With `isNewestFirst`, a flow that is below its share goes ahead of all others of its host. */
  push(ticket: Ticket, isNewestFirst: boolean): void {
    const { flow } = ticket;
    ticket.wasQueued = true;
    flow.queue.push(ticket);
    this.#count(ticket, 1);
    if (flow.queue.length > 1) return;
    this.flows.add(flow);
    this.#arrivals.schedule(flow.arrival, this.#arrivalMs(ticket));
    if (flow.host.slot < 0) enter(this.#hosts, flow.host, false);
    enter(flow.host.queued, flow, isNewestFirst);
  }

  /** Estimates the cost that fair order serves until the flow has no queued request. */
  costBefore({ host, load }: Flow): number {
    return Math.min(this.cost, load * host.queued.size * this.#hosts.size);
  }

  /** Returns the flow to serve next. */
  peek(isFair: boolean): Flow | undefined {
    return isFair ? this.#hosts.peek()?.queued.peek() : this.#arrivals.peek()?.flow;
  }

  /** Records that the flow which is first in fair order is served. */
  advance(flow: Flow, cost: number): void {
    advance(this.#hosts, flow.host, cost);
    advance(flow.host.queued, flow, cost);
  }

  /** High priority is free up to the load of a light client. */
  charge(flow: Flow, cost: number): void {
    if (flow.priority === 'high' && !flow.isHeavy) return;
    charge(this.#hosts, flow.host, cost / WEIGHT[flow.priority]);
    charge(flow.host.queued, flow, cost);
  }

  remove(flow: Flow, isNewest: boolean): void {
    const { queue, host } = flow;
    this.#count(assertDefined(isNewest ? queue.pop() : queue.shift(), 'the flow is queued'), -1);
    const oldest = queue.peek();
    if (oldest !== undefined) return this.#arrivals.schedule(flow.arrival, this.#arrivalMs(oldest));
    this.flows.delete(flow);
    this.#arrivals.remove(flow.arrival);
    host.queued.remove(flow);
    if (host.queued.size === 0) this.#hosts.remove(host);
    if (this.length === 0) assertEq(this.#hosts.size + this.cost, 0, 'an empty queue has no cost');
  }

  #count({ cost, request }: Ticket, sign: number): void {
    this.cost += sign * cost;
    this.bytes += sign * request.requestBytes;
    this.length += sign;
  }

  #arrivalMs({ request, flow: { priority, isHeavy }, isLight, timeoutMs }: Ticket): number {
    if (isLight && priority === 'normal') return request.startMs;
    const share = priority === 'high' && !isHeavy ? -YIELD_SHARE.normal : YIELD_SHARE[priority];
    return request.startMs + share * Math.min(timeoutMs, this.#timeoutMsMax);
  }
}

function enter<Item extends HeapItem>(level: Level<Item>, item: Item, goesFirst: boolean): void {
  const earliest = level.time - BURST;
  const ahead = Math.min(earliest, (level.peek()?.dueMs ?? level.time) - DRIFT / BURST);
  const isAboveShare = item.dueMs > earliest;
  level.schedule(item, isAboveShare ? item.dueMs : goesFirst ? ahead : earliest);
}

function advance<Item extends HeapItem>(level: Level<Item>, item: Item, cost: number): void {
  level.time = Math.max(item.dueMs, level.time + (DRIFT * cost) / level.size);
}

function charge<Item extends HeapItem>(level: Level<Item>, item: Item, cost: number): void {
  if (item.slot < 0) item.dueMs += cost;
  else level.schedule(item, item.dueMs + cost);
}
