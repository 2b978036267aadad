/**
 * Decides when each request of one type starts. Each type has its own instance, because their costs are not
 * comparable.
 *
 * A request starts at once, unless the `TimeBudget` is spent or the `WorkWindow` is full. It then waits in
 * the `FairQueue`, which is served in arrival order for as long as that meets the deadlines.
 *
 * Invariants: a rejected request has not started, and an abandoned request never starts. Unless
 * the queue is full, a request is rejected only if the server is busy and it cannot be served in time.
 */
import { type Probe, type Scheduler, type StreamedMessage, assert } from '@conclave/base';
import type { Priority } from '@conclave/wire';
import type { RequestType } from './exemptions.js';
import { FairQueue } from './fair-queue.js';
import {
  BYTES_PER_UNIT,
  type Flow,
  FlowTable,
  type RequestRunner,
  type ScheduledRequest,
  Ticket,
} from './flow.js';
import { BUSY, LoadMeter, type MeterPorts } from './load-meter.js';
import { QueueReport, type RejectionReason } from './queue-report.js';
import { TimeBudget } from './time-budget.js';
import { WorkWindow } from './work-window.js';

/**
 * Fair order begins at a backlog of this part of a timeout. Earlier, it would fail requests that are in
 * time.
 */
const FAIR_SHARE = 0.7;
/** It also begins at this ratio of abandoned to completed requests, because HTTP clients state no timeout. */
const MISSED_RATIO = 0.1;
/** In an overload, a request may wait for this part of its timeout. The rest is for the work and the link. */
const LATE_SHARE = 0.5;
/** While the backlog fits into the timeout, it may wait this long. The status still precedes the deadline. */
const REJECTED_SHARE = 0.9;
/** A failover or a slow sync takes less than this. */
const STALL_MS = 3_000;
/** Half the smallest window, so even a slow machine starts these writes within a quarter of a second. */
const NEWEST_WRITES = 64;
/** Longer timeouts do not change the order. A member gives up on a write after about this time. */
const TIMEOUT_MS_MAX = 7_000;
/** The smallest window of each type. It keeps the log or the thread pool busy on a slow machine. */
const WINDOW_MIN = { write: 128, get: 32, list: 8, login: 16, connection: Infinity } as const;
/**
 * The work that a busy server has in progress. A light write waits this long at a member, whose batches
 * would be inefficient with less. A gateway's includes the link and the member.
 */
const TARGET_MS = { member: 75, gateway: 300 } as const;
/** At about 500 bytes each, these take 32 MiB. */
const QUEUED_REQUESTS_MAX = 65_536;
/** Small clients may exceed each limit by this factor, so that large ones cannot lock them out. */
const RESERVE = 1.25;

export interface SchedulerOptions {
  readonly type: RequestType | 'connection';
  readonly queuedBytesMax: number;
  /** The default is a member. */
  readonly server?: keyof typeof TARGET_MS;
  /** The limit on the cost of started requests, even if the server is idle. */
  readonly startedCostMax?: number;
  /** The queue is served in fair order as if some request always had this timeout. */
  readonly timeoutMsMax?: number;
}

export interface SchedulerPorts extends MeterPorts {
  readonly probe: Probe;
  readonly scheduler: Scheduler;
  /** Runs `start`, and submits the requests that it starts as one group. */
  batch?(start: () => void): void;
  /** Whether committed entries are waiting to be applied. */
  isApplying?(): boolean;
}

export class RequestScheduler {
  readonly meter: LoadMeter;
  readonly report: QueueReport;
  readonly #options: Required<SchedulerOptions>;
  readonly #ports: SchedulerPorts;
  readonly #flows = new FlowTable();
  readonly #queue: FairQueue;
  readonly #budget = new TimeBudget();
  readonly #window: WorkWindow;
  #startedCost = 0;
  #isStarting = false;
  #isDispatchScheduled = false;
  #overloadedMs = Number.NEGATIVE_INFINITY;
  /** How long the queue would take in arrival order. */
  #backlogMs = 0;
  /** That order would miss a deadline. */
  #isFair = false;
  /** More callers leave than are served, so their real deadlines are shorter than the stated ones. */
  #isFutile = false;

  constructor(options: SchedulerOptions, ports: SchedulerPorts) {
    this.#options = {
      server: 'member',
      startedCostMax: Infinity,
      timeoutMsMax: TIMEOUT_MS_MAX,
      ...options,
    };
    this.#queue = new FairQueue(this.#options.timeoutMsMax);
    this.#ports = ports;
    const { type, server } = this.#options;
    // The log is first in, first out, so even on an idle member, a burst of writes delays all others.
    const hasLog = type === 'write' && server === 'member';
    this.#window = new WorkWindow(WINDOW_MIN[type], TARGET_MS[server], hasLog);
    this.report = new QueueReport(ports.probe, options.type);
    this.meter = new LoadMeter(ports.clock);
  }

  /** Whether requests take long, as they also do if they wait in another server's queue. */
  get isSlow(): boolean {
    return this.#window.isSlow;
  }

  /** If this is false, `poll` is not needed until the next request. */
  get needsPoll(): boolean {
    return this.#queue.length > 0 || this.report.isOverloaded;
  }

  /** Starts, queues or rejects a request. Its owner must then call `finished` or `abandoned`. */
  submit<Request extends ScheduledRequest>(
    request: Request,
    runner: RequestRunner<Request>,
    timeoutMs: number,
    nowMs: number,
    priority: Priority = 'normal',
  ): void {
    assert(request.ticket === null, 'a request is in one queue at a time');
    if (this.meter.isDue(nowMs) && this.#queue.length === 0) this.poll();
    const flow = this.#flows.get(request.clientAddress, priority);
    const ticket = (request.ticket = new Ticket(request, runner, flow, timeoutMs));
    if (this.#queue.length === 0 && this.#mayStart(ticket) && !this.#isStarting)
      this.#start(ticket, nowMs);
    else if (this.#isFull(flow)) this.#reject(ticket, 'queue_full');
    else this.#enqueue(ticket);
  }

  /** Starts the next request, regardless of the limits. Returns false if none waits, or one is starting. */
  startNext(): boolean {
    const flow = this.#isStarting ? undefined : this.#queue.peek(this.#isFair);
    if (flow === undefined) return false;
    this.#dequeue(flow.queue.peek() as Ticket, false, this.#ports.clock.monotonicMs());
    return true;
  }

  /** Charges the client of a request in progress for work that its size does not show. */
  charge({ ticket }: ScheduledRequest, cost: number): void {
    if (this.#isFair && ticket !== null) this.#queue.charge(ticket.flow, cost);
  }

  /** Reports the end of a request's work, whether or not it has succeeded. */
  finished(request: ScheduledRequest, responseBytes: number, nowMs: number): void {
    const { ticket } = request;
    if (ticket === null) return;
    this.meter.finished(ticket.isStarted ? ticket.cost : 0, nowMs);
    if (ticket.cohort !== null) this.#window.observe(nowMs - ticket.startedMs);
    this.charge(request, responseBytes / BYTES_PER_UNIT);
    this.#end(ticket, true);
  }

  /** Reports a large response, whose work continues until all its bytes are ready for the reader. */
  streaming(request: ScheduledRequest, message: StreamedMessage): void {
    message.whenProduced((isComplete) => {
      if (isComplete) this.finished(request, message.length, this.#ports.clock.monotonicMs());
      else this.abandoned(request);
    });
  }

  /** Reports that the caller has left, or that its deadline has passed. */
  abandoned(request: ScheduledRequest): void {
    const { ticket } = request;
    if (ticket === null) return;
    this.meter.abandoned(ticket.cost);
    ticket.flow.abandoned();
    // A write stays in the window, because its entry remains in the log.
    this.#end(ticket, this.#options.type !== 'write');
  }

  /** Must be called about every `PERIOD_MS`. */
  poll(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const meter = this.meter;
    if (!meter.endPeriod(nowMs, this.#ports)) return;
    // A short stall is no sign that an overloaded server could do more.
    const isStalled = meter.isSilent && nowMs - this.#overloadedMs < STALL_MS;
    const isApplying = this.#ports.isApplying?.() === true;
    this.#window.endPeriod(nowMs, isStalled ? BUSY : meter.utilization, meter.rate, isApplying);
    const timeoutMs = this.#sweep(nowMs);
    const { length, cost } = this.#queue;
    const isBacklogged = length > 0 && meter.isBusy;
    const missed = isBacklogged ? meter.abandonedRatio : 0;
    this.#backlogMs = length > 0 ? (cost + this.#window.inProgress) / meter.capacity : 0;
    this.#isFutile = missed > 1;
    this.#isFair = missed > MISSED_RATIO || this.#backlogMs > timeoutMs * FAIR_SHARE;
    if (this.#isFair && isBacklogged && !meter.isSilent) this.#overloadedMs = nowMs;
    if (this.#isFutile && meter.keepsAbandoning)
      this.report.failed('clients gave up while they were waiting');
    this.report.endPeriod(nowMs, length, this.#flows);
    this.#flows.endPeriod(nowMs, meter.decay);
    if (length > 0) this.#scheduleDispatch();
  }

  #enqueue(ticket: Ticket): void {
    const { flow, request, runner, timeoutMs } = ticket;
    this.#queue.push(ticket, this.#isFutile);
    if (this.#mayStart(ticket)) this.#scheduleDispatch();
    const isLate = this.#queue.costBefore(flow) > this.meter.capacity * timeoutMs * LATE_SHARE;
    if (this.#isFair && isLate && flow.queue.length > 2) runner.exceedsShare?.(request);
  }

  // Starting.

  #mayStart({ flow, cost, isLight }: Ticket): boolean {
    // In an overload, most light clients are above their share too.
    const isModest = this.#isFair ? flow.load === cost : isLight;
    const factor = isModest || flow.priority === 'high' ? RESERVE : 1;
    const isWithinMax = this.#startedCost < (isLight ? RESERVE : 1) * this.#options.startedCostMax;
    return isWithinMax && this.#window.hasRoom(factor) && !this.#budget.isSpent;
  }

  /** Returns the time afterward. */
  #start(ticket: Ticket, nowMs: number): number {
    const { request, runner, cost, flow, wasQueued } = ticket;
    assert(!ticket.isStarted && !ticket.hasEnded, 'only a waiting request starts');
    ticket.isStarted = this.#isStarting = true;
    ticket.startedMs = nowMs;
    this.#startedCost += cost;
    if (wasQueued) this.report.waited(nowMs - request.startMs);
    runner.start(request, nowMs);
    this.#isStarting = false;
    if (!ticket.hasEnded) ticket.cohort = this.#window.add(cost);
    // Reading the clock is a large part of a get or a write. One that has finished has reported the time.
    const isTimed = wasQueued || this.#options.type === 'list';
    const afterMs = isTimed
      ? this.#ports.clock.monotonicMs()
      : Math.max(nowMs, this.meter.finishedMs);
    const spentMs = afterMs - nowMs + (runner.deferredMs?.(request) ?? 0);
    if (this.#isFair) this.#queue.charge(flow, cost);
    if (this.#budget.spend(spentMs)) this.#scheduleDispatch();
    return afterMs;
  }

  #scheduleDispatch(): void {
    if (this.#isDispatchScheduled) return;
    this.#isDispatchScheduled = true;
    this.#ports.scheduler.yieldTo(() => {
      this.#isDispatchScheduled = false;
      if (this.#ports.batch === undefined) this.#dispatch();
      else this.#ports.batch(() => this.#dispatch());
    });
  }

  #dispatch(): void {
    let nowMs = this.#ports.clock.monotonicMs();
    this.#budget.renew();
    while (!this.#budget.isSpent) {
      const flow = this.#queue.peek(this.#isFair);
      if (flow === undefined) return;
      if (this.#removeOverdue(flow, nowMs)) continue;
      // The oldest would finish after its caller has left. But clients rely on the order of their writes.
      const isNewest = this.#isFutile && this.#options.type !== 'write';
      const ticket = flow.queue.peek(isNewest ? flow.queue.length - 1 : 0) as Ticket;
      if (!ticket.hasEnded && !this.#mayStart(ticket)) return;
      nowMs = this.#dequeue(ticket, isNewest, nowMs);
    }
  }

  /** Starts a request of the flow that is next, unless it has ended. Returns the time afterward. */
  #dequeue(ticket: Ticket, isNewest: boolean, nowMs: number): number {
    if (this.#isFair) this.#queue.advance(ticket.flow, ticket.cost);
    this.#queue.remove(ticket.flow, isNewest);
    return ticket.hasEnded ? nowMs : this.#start(ticket, nowMs);
  }

  // Ending.

  /** Removes the requests that cannot wait any longer, and returns the shortest timeout of the others. */
  #sweep(nowMs: number): number {
    let timeoutMs = this.#options.timeoutMsMax;
    for (const flow of this.#queue.flows) {
      while (this.#removeOverdue(flow, nowMs));
      timeoutMs = Math.min(timeoutMs, flow.queue.peek()?.timeoutMs ?? Infinity);
    }
    return timeoutMs;
  }

  /** Returns true if it has removed the oldest request of the flow. */
  #removeOverdue(flow: Flow, nowMs: number): boolean {
    const ticket = flow.queue.peek();
    if (ticket === undefined) return false;
    const { request, runner, timeoutMs } = ticket;
    if (!ticket.hasEnded && runner.hasLeft?.(request) === true) this.abandoned(request);
    const { isBusy } = this.meter;
    const share = this.#backlogMs > timeoutMs ? LATE_SHARE : REJECTED_SHARE;
    const waitMsMax = isBusy ? share * timeoutMs : timeoutMs;
    const isOverdue =
      nowMs - request.startMs >= waitMsMax || (isBusy && this.#hasStaleWrites(flow));
    if (!ticket.hasEnded && !isOverdue) return false;
    this.#queue.remove(flow, false);
    if (ticket.hasEnded) return true;
    if (isBusy) this.#reject(ticket, 'delay');
    else {
      ticket.end();
      runner.expire(request);
    }
    return true;
  }

  /** Writes keep their order, so a connection's newest can go first only if its older ones are rejected. */
  #hasStaleWrites({ isFailing, queue }: Flow): boolean {
    const isLong = this.#options.type === 'write' && queue.length > NEWEST_WRITES;
    return isLong && isFailing && this.#isFutile && this.meter.keepsAbandoning;
  }

  #isFull(flow: Flow): boolean {
    const { length, bytes, cost, flows } = this.#queue;
    const fill = Math.max(length / QUEUED_REQUESTS_MAX, bytes / this.#options.queuedBytesMax);
    return fill >= RESERVE || (fill >= 1 && flow.load * flows.size >= cost);
  }

  #reject(ticket: Ticket, reason: RejectionReason): void {
    assert(!ticket.isStarted, 'a rejected request has not started');
    this.report.rejected(reason);
    ticket.end();
    ticket.runner.reject(ticket.request);
  }

  #end(ticket: Ticket, leavesWindow: boolean): void {
    ticket.end();
    if (!ticket.isStarted) return;
    this.#startedCost -= ticket.cost;
    if (ticket.cohort !== null && leavesWindow) this.#window.remove(ticket.cohort, ticket.cost);
    if (this.#queue.length > 0) this.#scheduleDispatch();
  }
}
