/**
 * Queues the writes of heavy flows and serves the flows by deficit round robin (Shreedhar and
 * Varghese, 1995), so that each gets an equal share by cost, weighted by priority.
 *
 * Invariants: a flow's writes leave in arrival order. A flow is in `#flows` exactly if it has queued
 * writes.
 */
import type { Priority } from '@conclave/statemachine';
import { type Flow, type QueuedWrite, costOf } from './flow.js';

/** The cost that a flow may start per round. */
const QUANTUM: Readonly<Record<Priority, number>> = { high: 1_024, normal: 256, low: 16 };

export class FairQueue {
  length = 0;
  cost = 0;
  bytes = 0;
  /** In round-robin order. */
  readonly #flows = new Set<Flow>();

  get flows(): ReadonlySet<Flow> {
    return this.#flows;
  }

  push(flow: Flow, queued: QueuedWrite): void {
    const cost = costOf(queued.write);
    if (flow.queue.length === 0) {
      flow.deficit = QUANTUM[flow.priority];
      this.#flows.add(flow);
    }
    flow.queue.push(queued);
    flow.queuedCost += cost;
    this.cost += cost;
    this.bytes += queued.write.requestBytes;
    this.length++;
  }

  /** Returns the flow to serve next, or null if the queue is empty. */
  nextFlow(): Flow | null {
    // The iteration also visits the flows that it moves to the end. Each visit adds a quantum.
    for (const flow of this.#flows) {
      if (flow.deficit >= costOf((flow.queue.peek() as QueuedWrite).write)) return flow;
      flow.deficit += QUANTUM[flow.priority];
      this.#flows.delete(flow);
      this.#flows.add(flow);
    }
    return null;
  }

  /** Removes the oldest write of a flow that has one. */
  shift(flow: Flow): QueuedWrite {
    const queued = flow.queue.shift() as QueuedWrite;
    const cost = costOf(queued.write);
    flow.deficit = Math.max(0, flow.deficit - cost);
    flow.queuedCost -= cost;
    this.cost -= cost;
    this.bytes -= queued.write.requestBytes;
    this.length--;
    if (flow.queue.length === 0) this.#flows.delete(flow);
    return queued;
  }
}
