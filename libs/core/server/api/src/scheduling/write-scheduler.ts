/**
 * Decides when each client write starts (ADR 17).
 *
 * A write of a light flow starts at once. Heavy flows share a window of in-flight cost, and their
 * other writes wait in a `FairQueue`. The window is small only while a light client is writing,
 * here or on another member, so equal clients get the full throughput.
 *
 * A rejected write has not started, so the client can safely retry it. Invariant: no write is
 * rejected for its delay while the total heavy load fits in `WINDOW_MAX`.
 */
import type { Probe, Scheduler } from '@conclave/base';
import type { Priority } from '@conclave/statemachine';
import { ACTIVE_MS, FairQueue, type Flow, FlowTable, type ScheduledWrite, costOf } from './flow.js';
import { LatencyWindow, WINDOW_MAX } from './latency-window.js';

const PERIOD_MS = 200;
/** A write waits for at most this part of its timeout. */
const WAIT_SHARE_MAX = 0.75;
/** A delay is predicted only once the flow's oldest write has waited for this part of the timeout. */
const WAIT_SHARE_PREDICTED = 0.25;
const QUEUED_WRITES_MAX = 65_536;
/** A full queue grows by up to this factor for the flows that have less than the mean backlog. */
const QUEUE_RESERVE = 1.25;

export interface WriteSchedulerPorts {
  readonly probe: Probe;
  readonly scheduler: Scheduler;
  readonly replica: { readonly nowMs: number; readonly appliedIndex: number };
  requestTimeoutMs(): number;
  /** Runs `start`, and proposes the writes that it starts as one group. */
  batch(start: () => void): void;
}

/** Starts or rejects the writes of one method. */
export interface WriteRunner<Write> {
  start(write: Write): void;
  reject(write: Write): void;
}

export class WriteScheduler {
  readonly #ports: WriteSchedulerPorts;
  readonly #queuedBytesMax: number;
  readonly #flows = new FlowTable();
  readonly #queue = new FairQueue();
  readonly #window = new LatencyWindow();
  readonly #remote = new RemoteClients();
  /** The cost that heavy flows have in flight. */
  #inFlight = 0;
  /**
   * Writes that finished without a log entry, such as invalid ones. They count as in flight until
   * the next event-loop iteration, so that a flood of them is limited like any other.
   */
  #unreleased: ScheduledWrite[] = [];
  #isDispatchScheduled = false;
  #periodStartMs = 0;
  /** Whether writes have been queued since the period began, and no heavy write has finished. */
  #isStalled = false;

  constructor(ports: WriteSchedulerPorts, queuedBytesMax: number) {
    this.#ports = ports;
    this.#queuedBytesMax = queuedBytesMax;
  }

  /** Starts, queues or rejects a write from the client at `address`. */
  submit<Write extends ScheduledWrite>(
    write: Write,
    address: string,
    priority: Priority,
    runner: WriteRunner<Write>,
  ): void {
    const nowMs = write.startMs;
    const flow = this.#flows.get(address, priority);
    const cost = costOf(write);
    flow.add(cost, nowMs, this.#flows.floodLoad, this.#inFlight);
    write.isHeavy = flow.isHeavy(nowMs);
    if (write.isHeavy && (this.#queue.length > 0 || this.#inFlight >= this.#windowAt(nowMs))) {
      return this.#enqueue(flow, write, runner);
    }
    write.flow = flow;
    if (write.isHeavy) this.#inFlight += cost;
    runner.start(write);
  }

  /** Must be called when a write whose `flow` is set finishes or is cancelled. */
  finished(write: ScheduledWrite, nowMs: number): void {
    if (write.entry === 0) {
      this.#unreleased.push(write);
      return this.#scheduleDispatch();
    }
    this.#window.observe(write.startMs + write.queuedUs / 1_000, nowMs, this.#inFlight);
    this.#remote.countLocal(costOf(write));
    this.#release(write);
    if (this.#queue.length > 0) this.#scheduleDispatch();
  }

  /** Must be called periodically. */
  poll(): void {
    const { replica, probe } = this.#ports;
    const { nowMs } = replica;
    if (this.#queue.length > 0) {
      this.#ports.batch(() => this.#removeOverdue(nowMs));
      this.#scheduleDispatch();
    }
    const periodMs = nowMs - this.#periodStartMs;
    if (periodMs < PERIOD_MS) return;
    this.#periodStartMs = nowMs;
    if (this.#isStalled) this.#window.widen();
    this.#isStalled = this.#queue.length > 0;
    this.#flows.endPeriod(nowMs);
    this.#remote.endPeriod(replica.appliedIndex, periodMs, nowMs);
    probe.gauge('conclave_write_queue_length', this.#queue.length);
    probe.gauge('conclave_write_heavy_clients', this.#flows.heavyFlows);
  }

  #windowAt(nowMs: number): number {
    const isProtecting = this.#flows.hasLightClient(nowMs) || this.#remote.hasLightClient(nowMs);
    return isProtecting ? this.#window.size : WINDOW_MAX;
  }

  #enqueue<Write extends ScheduledWrite>(
    flow: Flow,
    write: Write,
    runner: WriteRunner<Write>,
  ): void {
    const reason = this.#isFull(flow) ? 'queue_full' : this.#isLate(flow, write) ? 'delay' : null;
    if (reason !== null) {
      flow.load -= costOf(write);
      this.#ports.probe.count('conclave_write_queue_rejected_total', 1, { reason });
      return runner.reject(write);
    }
    this.#queue.push(flow, {
      write,
      costAhead: flow.queuedCost,
      start: () => runner.start(write),
      reject: () => runner.reject(write),
    });
  }

  #isFull(flow: Flow): boolean {
    const { length, bytes, cost, flows } = this.#queue;
    const fill = Math.max(length / QUEUED_WRITES_MAX, bytes / this.#queuedBytesMax);
    return fill >= QUEUE_RESERVE || (fill >= 1 && flow.queuedCost * flows.size >= cost);
  }

  /** Predicts the wait of a new write from the progress of the flow's oldest one. */
  #isLate(flow: Flow, write: ScheduledWrite): boolean {
    const oldest = flow.queue.peek();
    if (oldest === undefined || !this.#isOverloaded) return false;
    const timeoutMs = this.#timeoutOf(write);
    const waitedMs = write.startMs - oldest.write.startMs;
    if (waitedMs < timeoutMs * WAIT_SHARE_PREDICTED) return false;
    // Adding a full window keeps a stall with a short queue from predicting an unlimited wait.
    const growth = (flow.queuedCost + WINDOW_MAX) / (oldest.costAhead + WINDOW_MAX);
    return waitedMs * growth > timeoutMs * WAIT_SHARE_MAX;
  }

  get #isOverloaded(): boolean {
    return this.#inFlight + this.#queue.cost > WINDOW_MAX;
  }

  #timeoutOf({ timeoutMs }: ScheduledWrite): number {
    return Math.min(timeoutMs ?? Number.POSITIVE_INFINITY, this.#ports.requestTimeoutMs());
  }

  /** Rejects the writes that cannot wait any longer, or starts them if only the window is at fault. */
  #removeOverdue(nowMs: number): void {
    for (const flow of this.#queue.flows) {
      for (let oldest = flow.queue.peek(); oldest !== undefined; oldest = flow.queue.peek()) {
        const { write } = oldest;
        const isOverdue = nowMs - write.startMs >= this.#timeoutOf(write) * WAIT_SHARE_MAX;
        if (!isOverdue && !write.isFinished) break;
        if (write.isFinished || !this.#isOverloaded) {
          this.#startNext(flow, nowMs);
          continue;
        }
        flow.load -= costOf(write);
        this.#ports.probe.count('conclave_write_queue_rejected_total', 1, { reason: 'delay' });
        this.#queue.shift(flow).reject();
      }
    }
  }

  #scheduleDispatch(): void {
    if (this.#isDispatchScheduled) return;
    this.#isDispatchScheduled = true;
    this.#ports.scheduler.yieldTo(() => {
      this.#isDispatchScheduled = false;
      for (const write of this.#unreleased.splice(0)) this.#release(write);
      if (this.#queue.length > 0) this.#ports.batch(() => this.#dispatch());
    });
  }

  #dispatch(): void {
    const { nowMs } = this.#ports.replica;
    const window = this.#windowAt(nowMs);
    if (window === this.#window.size) this.#window.isLimiting = true;
    while (this.#inFlight < window) {
      const flow = this.#queue.nextFlow();
      if (flow === null) return;
      this.#startNext(flow, nowMs);
    }
  }

  /** Starts the oldest write of a flow, or discards it if it was cancelled. */
  #startNext(flow: Flow, nowMs: number): void {
    const queued = this.#queue.shift(flow);
    const { write } = queued;
    if (write.isFinished) {
      flow.load -= costOf(write);
      return;
    }
    const waitedMs = nowMs - write.startMs;
    this.#ports.probe.observe('conclave_write_queue_wait_seconds', waitedMs / 1_000);
    write.queuedUs = Math.round(waitedMs * 1_000);
    write.flow = flow;
    this.#inFlight += costOf(write);
    queued.start();
  }

  #release(write: ScheduledWrite): void {
    const cost = costOf(write);
    (write.flow as Flow).load -= cost;
    write.flow = null;
    if (!write.isHeavy) return;
    this.#inFlight -= cost;
    this.#isStalled = false;
  }
}

/** Lower rates, in entries per second, are housekeeping such as lease expiry. */
const RATE_MIN = 10;
/** The other members' clients are light below this rate, or below a third of this member's. */
const RATE_LIGHT = 1_000;
const LOCAL_FACTOR = 3;

/**
 * Detects light clients of other members. Every member applies every write, so the entries that are
 * not its own show the write rate of the rest of the cluster, without any additional message.
 */
class RemoteClients {
  #appliedIndex = 0;
  #localEntries = 0;
  #localCost = 0;
  #lightUntilMs = 0;

  hasLightClient(nowMs: number): boolean {
    return nowMs < this.#lightUntilMs;
  }

  countLocal(cost: number): void {
    this.#localEntries++;
    this.#localCost += cost;
  }

  endPeriod(appliedIndex: number, periodMs: number, nowMs: number): void {
    const entries = appliedIndex - this.#appliedIndex - this.#localEntries;
    const rate = this.#appliedIndex === 0 ? 0 : (entries * 1_000) / periodMs;
    if (rate > RATE_LIGHT && entries * LOCAL_FACTOR > this.#localCost) this.#lightUntilMs = 0;
    else if (rate >= RATE_MIN) this.#lightUntilMs = nowMs + ACTIVE_MS;
    this.#appliedIndex = appliedIndex;
    this.#localEntries = 0;
    this.#localCost = 0;
  }
}
