/**
 * Decides when each client request starts, on a member or a gateway (ADR 17). Each type of request has
 * its own instance, because their costs are not comparable.
 *
 * A request starts at once, unless one of these limits is reached. It then waits in a `FairQueue`, where
 * it costs little and can still be dropped.
 *
 * - `TimeBudget` keeps event-loop iterations short, so Raft's messages and renewals are not delayed.
 * - `CapacityWindow` bounds the work in progress by its measured duration.
 * - `LatencyWindow` applies to the writes of heavy clients, while a light client is writing.
 *
 * Invariants: a rejected request has not started, so the client can safely retry it. A request whose
 * caller has left never starts. No request is rejected for its delay unless others have already missed
 * their deadlines, or the writes of heavy clients exceed `WINDOW_MAX`.
 */
import type { StreamedMessage } from '../calls/streamed-message.js';
import { Fifo } from '../collections/fifo.js';
import type { Clock, Scheduler } from '../ports/clock.js';
import type { Probe } from '../ports/probe.js';
import { CapacityWindow } from './capacity-window.js';
import { FairQueue } from './fair-queue.js';
import {
  BYTES_PER_UNIT,
  DEMAND_MS,
  type Flow,
  FlowTable,
  type Priority,
  type RequestRunner,
  type ScheduledRequest,
  Ticket,
  costOf,
} from './flow.js';
import { LatencyWindow, WINDOW_MAX } from './latency-window.js';
import { OverloadDetector } from './overload-detector.js';
import { RemoteClients } from './remote-clients.js';
import { type RejectionReason, type RequestType, SchedulerReport } from './scheduler-report.js';
import { TimeBudget } from './time-budget.js';

const PERIOD_MS = 200;
const PEAK_MS = 30_000;
/** `isSlow` holds for `SLOW_HOLD_MS` after the mean latency has exceeded this. */
const SLOW_MS = 200;
const SLOW_HOLD_MS = 5_000;
/** Until this cost was served, the capacity is unknown, and so is a client's share. */
const SERVED_MIN = 64;
const SCAN_MS = 50;
/** In an overload, a request may wait for at least this long, or for a quarter of a shorter timeout. */
const WAIT_MS_MIN = 500;
/** The largest part of its timeout for which it may then wait. */
const WAIT_SHARE_MAX = 0.75;
/** A request is shed if its predicted wait exceeds this part of the allowed one. */
const SHEDDING_SHARE = 0.6;
/** A request is starving if its wait and the mean latency exceed this part of its timeout. */
const STARVING_SHARE = 0.65;
const CAPACITY_MIN: Readonly<Record<RequestType, number>> = {
  write: 64,
  get: 32,
  list: 8,
  login: 16,
};
const QUEUED_REQUESTS_MAX = 65_536;
/** A full queue grows by up to this factor for the flows that have less than the mean backlog. */
const QUEUE_RESERVE = 1.25;
/** The cost by which light writes of high priority may exceed the capacity window. */
const HIGH_PRIORITY_RESERVE = 256;
/** The cost of one millisecond of the event loop. */
const UNITS_PER_MS = 20;
/**
 * Requests in a socket cannot be ordered, their age is unknown, and renewals wait behind them. While input is
 * behind, work counts this many times against the time budget, which moves the backlog into the queue.
 */
const BEHIND_WEIGHT = 20;
/** A request that has been unread for this long is shed even if the queue is short. */
export const STALE_INPUT_MS = 600;
/** The server has stalled if it has made no progress for this long. */
const STALL_MS = 500;

export interface RequestSchedulerOptions {
  readonly type: RequestType;
  /** See `CapacityWindow`. */
  readonly targetMs: number;
  readonly slackWindowMin?: number;
  readonly queuedBytesMax: number;
}

export interface RequestSchedulerPorts {
  readonly probe: Probe;
  readonly scheduler: Scheduler;
  readonly clock: Pick<Clock, 'monotonicMs' | 'idleMs'>;
  /** The Raft log, if the requests are writes on a member. */
  readonly log?: { readonly appliedIndex: number };
  /** Returns false during an outage, when late requests are no sign of an overload. */
  isAvailable?(): boolean;
  /** Runs `start`, and submits the requests that it starts as one group. */
  batch?(start: () => void): void;
}

export class RequestScheduler {
  readonly #ports: RequestSchedulerPorts;
  readonly #hasLog: boolean;
  readonly #isList: boolean;
  readonly #queuedBytesMax: number;
  readonly #flows = new FlowTable();
  readonly #queue = new FairQueue();
  /** The flows for which `#isStarving` held at the last scan. */
  readonly #starving = new Fifo<Flow>();
  readonly #budget = new TimeBudget();
  readonly #capacity: CapacityWindow;
  readonly #overload = new OverloadDetector();
  readonly #report: SchedulerReport;
  #isDispatchScheduled = false;
  /** Since the last poll. */
  #hasShed = false;
  #slowUntilMs = 0;
  #scannedMs = 0;
  #finishedMs = 0;
  #periodStartMs = 0;
  #appliedIndex = 0;
  #progressMs = 0;
  #isProgressing = true;
  /** The cost that was served in about the last `DEMAND_MS`. */
  #served = 0;
  /** Shares follow the recent peak of `#served`, or shedding would lower them and cause more shedding. */
  #servedPeak = 0;
  /** The cost that has passed `sheds`, such as reads that await their confirmation. It decays. */
  #unsubmitted = 0;
  #lightInFlight = 0;
  #heavyInFlight = 0;

  // The writes of heavy clients.
  readonly #heavyWindow = new LatencyWindow();
  readonly #remote = new RemoteClients();
  /**
   * Writes that finished without a log entry, such as invalid ones. They count as in flight until
   * the next event-loop iteration, so that a flood of them is limited like any other.
   */
  #unreleased: Ticket[] = [];
  /** Whether writes have been queued since the period began, and no heavy write has finished. */
  #isStalled = false;

  constructor(options: RequestSchedulerOptions, ports: RequestSchedulerPorts) {
    this.#ports = ports;
    this.#hasLog = ports.log !== undefined;
    this.#isList = options.type === 'list';
    this.#queuedBytesMax = options.queuedBytesMax;
    this.#capacity = new CapacityWindow(
      options.targetMs,
      CAPACITY_MIN[options.type],
      options.slackWindowMin,
    );
    this.#report = new SchedulerReport(ports.probe, options.type);
  }

  /** Whether requests have recently taken long, as they also do if they wait in another server's queue. */
  get isSlow(): boolean {
    return this.#capacity.isLate || this.#periodStartMs < this.#slowUntilMs;
  }

  /**
   * Returns true if a request must be rejected on arrival, which costs much less than a rejection from the
   * queue. That happens only in an overload, to a client above its share whose request would wait too long.
   * Call this before any other work for the request.
   */
  sheds(
    clientAddress: string,
    requestBytes: number,
    timeoutMs: number,
    priority: Priority = 'normal',
  ): boolean {
    if (!this.#overload.affects(timeoutMs) || !this.#isProgressing || priority === 'high')
      return false;
    const flow = this.#flows.get(clientAddress, priority);
    const cost = costOf({ requestBytes });
    if (this.#servedPeak < SERVED_MIN || !this.#flows.exceedsShare(flow, this.#servedPeak))
      return false;
    const waitMs = this.#waitMsMax(timeoutMs, false) * SHEDDING_SHARE;
    const isLate =
      this.#queue.costBefore(flow, cost) + this.#unsubmitted > (this.#served * waitMs) / DEMAND_MS;
    if (!isLate && (this.#ports.scheduler.inputBacklogMs ?? 0) < STALE_INPUT_MS) {
      this.#unsubmitted += cost;
      return false;
    }
    this.#hasShed = true;
    flow.addDemand(cost);
    flow.lastRequestMs = this.#periodStartMs;
    this.#overload.missed(timeoutMs);
    this.#report.rejected('delay');
    return true;
  }

  /** Starts, queues or rejects a request. Its owner must then call `finished` or `abandoned`. */
  submit<Request extends ScheduledRequest>(
    request: Request,
    runner: RequestRunner<Request>,
    timeoutMs: number,
    nowMs: number,
    priority: Priority = 'normal',
  ): void {
    const flow = this.#flows.get(request.clientAddress, priority);
    const ticket = (request.ticket = new Ticket(request, runner, flow, timeoutMs));
    if (this.#unsubmitted > 0) this.#unsubmitted = Math.max(0, this.#unsubmitted - ticket.cost);
    flow.add(ticket.cost, nowMs, this.#flows.floodLoad, this.#heavyInFlight);
    // A flood raises the latency of the other readers, and thus their load.
    ticket.isHeavy =
      flow.isHeavy(nowMs) && (this.#hasLog || this.#flows.exceedsShare(flow, this.#servedPeak));
    if (this.#mayOvertake(ticket) && this.#mayStart(ticket, nowMs)) this.#start(ticket, nowMs);
    else if (this.#isFull(flow)) this.#reject(ticket, 'queue_full');
    else if (this.#willBeLate(ticket)) this.#reject(ticket, 'delay');
    else {
      this.#queue.push(ticket, this.#flows.exceedsShare(flow, this.#servedPeak));
      if (this.#hasCapacity(ticket)) this.#scheduleDispatch();
    }
  }

  /** Reports the end of a request's work. A write is served if its log entry was applied. */
  finished(
    request: ScheduledRequest,
    isServed: boolean,
    responseBytes: number,
    nowMs: number,
  ): void {
    const { ticket } = request;
    if (ticket === null) return;
    const { cohort, cost, startedMs } = ticket;
    this.#finishedMs = nowMs;
    if (cohort !== null) this.#capacity.remove(cohort, cost);
    if (isServed) {
      this.#overload.served++;
      this.#served += cost;
    }
    if (isServed && cohort !== null) this.#capacity.observe(cost, nowMs - startedMs, nowMs);
    if (isServed && this.#hasLog) {
      // The log is first in, first out, so earlier writes are no longer in it.
      if (cohort !== null) this.#capacity.releaseBefore(cohort.startMs);
      this.#heavyWindow.observe(startedMs, nowMs, this.#heavyInFlight);
      this.#remote.countLocal(cost);
    }
    if (ticket.wasQueued) this.#queue.charge(ticket.flow, responseBytes / BYTES_PER_UNIT);
    this.#end(ticket, this.#hasLog && !isServed);
  }

  /** Reports a large response, whose work continues until its reader has taken it. */
  streaming(request: ScheduledRequest, message: StreamedMessage): void {
    message.whenEnded((isConsumed) => {
      const nowMs = this.#ports.clock.monotonicMs();
      if (isConsumed) this.finished(request, true, message.length, nowMs);
      else this.abandoned(request, nowMs);
    });
  }

  /** Reports that the caller has left, or that its deadline has passed. */
  abandoned(request: ScheduledRequest, nowMs: number): void {
    const { ticket } = request;
    if (ticket === null) return;
    this.#overload.abandoned(nowMs - request.startMs, ticket.timeoutMs);
    // A write keeps its place, because its entry remains in the log.
    if (ticket.cohort !== null && !this.#hasLog) this.#capacity.remove(ticket.cohort, ticket.cost);
    this.#end(ticket, this.#hasLog && ticket.isStarted);
  }

  /** Must be called periodically. */
  poll(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    const idleMs = this.#ports.clock.idleMs?.() ?? nowMs;
    this.#capacity.poll(
      nowMs,
      idleMs,
      this.#overload.isOverloaded,
      this.#queue.length > 0 || this.#hasShed,
    );
    this.#hasShed = false;
    if (this.#capacity.isCongested || this.#capacity.latencyMs > SLOW_MS)
      this.#slowUntilMs = nowMs + SLOW_HOLD_MS;
    if (nowMs - this.#periodStartMs >= PERIOD_MS) this.#endPeriod(nowMs);
    if (this.#queue.length > 0) this.#scheduleDispatch();
  }

  #endPeriod(nowMs: number): void {
    const { log } = this.#ports;
    const periodMs = nowMs - this.#periodStartMs;
    const appliedIndex = log?.appliedIndex ?? 0;
    const hasProgressed = log
      ? appliedIndex > this.#appliedIndex
      : (this.#ports.isAvailable?.() ?? true);
    [this.#periodStartMs, this.#appliedIndex] = [nowMs, appliedIndex];
    if (hasProgressed) this.#progressMs = nowMs;
    this.#isProgressing = nowMs - this.#progressMs < STALL_MS;
    this.#overload.endPeriod(nowMs, this.#isProgressing);
    if (this.#isStalled) this.#heavyWindow.widen();
    this.#isStalled = this.#queue.length > 0;
    const decay = Math.exp(-periodMs / DEMAND_MS);
    this.#served *= decay;
    this.#unsubmitted >>= 1;
    this.#servedPeak = Math.max(this.#served, this.#servedPeak * Math.exp(-periodMs / PEAK_MS));
    this.#flows.endPeriod(nowMs, decay);
    this.#remote.endPeriod(appliedIndex, periodMs, nowMs);
    this.#report.endPeriod(nowMs, this.#queue.length, this.#flows);
  }

  // Starting.

  /** A light write overtakes those that wait only for the window of heavy clients. */
  #mayOvertake({ flow, isHeavy }: Ticket): boolean {
    if (this.#queue.length === 0) return true;
    if (isHeavy || flow.queue.length > 0 || !this.#hasLog) return false;
    if (!this.#capacity.isCongested || flow.priority === 'high') return true;
    if (this.#starving.length > 0) return false;
    return this.#queue.cost === this.#queue.heavyCost && !this.#overload.isOverloaded;
  }

  #mayStart(ticket: Ticket, nowMs: number): boolean {
    if (!this.#hasCapacity(ticket)) return false;
    if (!ticket.isHeavy || !this.#hasLog) return true;
    const isProtecting = this.#flows.hasLightClient(nowMs) || this.#remote.hasLightClient(nowMs);
    if (this.#heavyInFlight < (isProtecting ? this.#heavyWindow.size : WINDOW_MAX)) return true;
    this.#heavyWindow.isLimiting ||= isProtecting;
    return false;
  }

  /** Heavy clients cannot fill the window for light ones. */
  #hasCapacity({ flow, isHeavy }: Ticket): boolean {
    const { inFlight, size } = this.#capacity;
    if (this.#budget.isSpent) return false;
    const reserve = flow.priority === 'high' ? HIGH_PRIORITY_RESERVE : 0;
    return inFlight < size || (!isHeavy && this.#lightInFlight < size + reserve);
  }

  /** Returns the time afterward. */
  #start(ticket: Ticket, nowMs: number): number {
    const { request, cost } = ticket;
    ticket.startedMs = nowMs;
    if (ticket.isHeavy) this.#heavyInFlight += cost;
    else this.#lightInFlight += cost;
    if (ticket.wasQueued) this.#report.waited(nowMs - request.startMs);
    ticket.runner.start(request, nowMs);
    // Reading the clock is a large part of a get or a write. One that has finished has reported the time.
    const isBehind = (this.#ports.scheduler.inputBacklogMs ?? 0) > 0;
    const isTimed = this.#isList || ticket.wasQueued || isBehind;
    const afterMs = isTimed
      ? this.#ports.clock.monotonicMs()
      : request.ticket === null
        ? Math.max(nowMs, this.#finishedMs)
        : nowMs;
    if (request.ticket === ticket) ticket.cohort = this.#capacity.add(cost, nowMs);
    if (ticket.wasQueued) this.#queue.charge(ticket.flow, (afterMs - nowMs) * UNITS_PER_MS);
    const spentMs = (afterMs - nowMs) * (isBehind ? BEHIND_WEIGHT : 1);
    if (this.#budget.spend(spentMs, afterMs)) this.#scheduleDispatch();
    return afterMs;
  }

  #scheduleDispatch(): void {
    if (this.#isDispatchScheduled) return;
    this.#isDispatchScheduled = true;
    this.#ports.scheduler.yieldTo(() => {
      this.#isDispatchScheduled = false;
      for (const ticket of this.#unreleased.splice(0)) this.#release(ticket);
      if (this.#ports.batch === undefined) this.#dispatch();
      else this.#ports.batch(() => this.#dispatch());
    });
  }

  #dispatch(): void {
    const { clock } = this.#ports;
    let nowMs = clock.monotonicMs();
    this.#budget.renew(nowMs);
    if (nowMs - this.#scannedMs >= SCAN_MS) {
      this.#starving.clear();
      for (const flow of this.#queue.flows) {
        while (this.#removeOverdue(flow, nowMs));
        if (this.#isStarving(flow, nowMs)) this.#starving.push(flow);
      }
      this.#scannedMs = nowMs = clock.monotonicMs();
    }
    for (let ticket = this.#next(nowMs); ticket !== undefined; ticket = this.#next(nowMs)) {
      if (this.#removeOverdue(ticket.flow, nowMs)) continue;
      if (!this.#mayStart(ticket, nowMs)) return;
      // Only the fair choice advances the queue's virtual time.
      if (ticket === this.#queue.peek()) this.#queue.take(ticket);
      else this.#queue.removeOldest(ticket.flow);
      nowMs = this.#start(ticket, nowMs);
    }
  }

  /** Equal shares must not cost a client its deadlines while all of them can be met. */
  #next(nowMs: number): Ticket | undefined {
    const fair = this.#queue.peek();
    if (this.#starving.length === 0 || fair === undefined) return fair;
    if (fair.flow.priority === 'high' || this.#isStarving(fair.flow, nowMs)) return fair;
    for (let flow = this.#starving.shift(); flow !== undefined; flow = this.#starving.shift()) {
      if (!this.#isStarving(flow, nowMs)) continue;
      this.#starving.push(flow);
      return flow.queue.peek();
    }
    return fair;
  }

  #isStarving(flow: Flow, nowMs: number): boolean {
    const ticket = flow.queue.peek();
    if (ticket === undefined || flow.priority === 'low' || this.#isFlood(ticket)) return false;
    const { request, timeoutMs } = ticket;
    const expectedMs = nowMs - request.startMs + this.#capacity.latencyMs;
    return expectedMs > timeoutMs * STARVING_SHARE && !this.#overload.hasMissed(timeoutMs);
  }

  // Rejecting.

  /** Removes the oldest request of a flow if it has ended or cannot wait any longer. */
  #removeOverdue(flow: Flow, nowMs: number): boolean {
    const ticket = flow.queue.peek();
    if (ticket === undefined) return false;
    if (ticket.request.ticket !== ticket) {
      this.#queue.removeOldest(flow);
      return true;
    }
    const waitedMs = nowMs - ticket.request.startMs;
    // A client without a backlog is probably below its share, and only waits for a free place.
    const isAlone = flow.host.queuedCost <= ticket.cost;
    if (waitedMs < this.#waitMsMax(ticket.timeoutMs, isAlone)) return false;
    const isRejected =
      this.#overload.affects(ticket.timeoutMs) ||
      this.#isFlood(ticket) ||
      waitedMs >= ticket.timeoutMs;
    // The protection of light clients must not cost a heavy one its deadline.
    if (!isRejected && !(this.#hasLog && ticket.isHeavy && this.#hasCapacity(ticket))) return false;
    this.#queue.removeOldest(flow);
    if (waitedMs >= ticket.timeoutMs && !this.#isProgressing) {
      this.#end(ticket, false);
      ticket.runner.expire(ticket.request);
    } else if (isRejected) this.#reject(ticket, 'delay');
    else this.#start(ticket, this.#ports.clock.monotonicMs());
    return true;
  }

  /**
   * In an overload, a request starts only with enough time left for twice the mean latency. The worse
   * the overload, the shorter the wait, so that few retries remain when it ends.
   */
  #waitMsMax(statedMs: number, isAlone: boolean): number {
    const { patienceMs, servedShare } = this.#overload;
    if (!this.#overload.affects(statedMs)) return statedMs * WAIT_SHARE_MAX;
    const timeoutMs = Math.min(statedMs, patienceMs);
    if (timeoutMs === Number.POSITIVE_INFINITY) return timeoutMs;
    const waitMsMax = timeoutMs * WAIT_SHARE_MAX;
    const usefulMs = timeoutMs - 2 * this.#capacity.latencyMs;
    const waitMs = isAlone
      ? Math.max(usefulMs, timeoutMs / 2)
      : Math.max(usefulMs * servedShare, Math.min(WAIT_MS_MIN, timeoutMs / 4));
    return Math.min(waitMs, waitMsMax);
  }

  #isFlood(ticket: Ticket): boolean {
    return (
      this.#hasLog && ticket.isHeavy && this.#heavyInFlight + this.#queue.heavyCost > WINDOW_MAX
    );
  }

  /** Predicts the wait of a new write from the progress of the flow's oldest one. */
  #willBeLate(ticket: Ticket): boolean {
    const { flow, request } = ticket;
    const oldest = flow.queue.peek();
    if (oldest === undefined || !this.#isFlood(ticket)) return false;
    const waitedMs = request.startMs - oldest.request.startMs;
    const waitMsMax = this.#waitMsMax(ticket.timeoutMs, false);
    if (waitedMs < waitMsMax / 3) return false;
    // Adding a full window keeps a stall with a short queue from predicting an unlimited wait.
    const growth = (flow.queuedCost + WINDOW_MAX) / (oldest.costAhead + WINDOW_MAX);
    return waitedMs * growth > waitMsMax;
  }

  #isFull(flow: Flow): boolean {
    const { length, bytes, cost, flows } = this.#queue;
    const fill = Math.max(length / QUEUED_REQUESTS_MAX, bytes / this.#queuedBytesMax);
    return fill >= QUEUE_RESERVE || (fill >= 1 && flow.queuedCost * flows.size >= cost);
  }

  #reject(ticket: Ticket, reason: RejectionReason): void {
    // Limiting one flood is no reason to shorten the wait of all requests.
    if (this.#overload.isOverloaded || !this.#isFlood(ticket))
      this.#overload.missed(ticket.timeoutMs);
    this.#report.rejected(reason);
    this.#end(ticket, false);
    ticket.runner.reject(ticket.request);
  }

  // Ending.

  /** A request that ends in the queue remains there until it is the oldest of its flow. */
  #end(ticket: Ticket, isDeferred: boolean): void {
    ticket.request.ticket = null;
    if (isDeferred) this.#unreleased.push(ticket);
    else this.#release(ticket);
    if (isDeferred || (ticket.isStarted && this.#queue.length > 0)) this.#scheduleDispatch();
  }

  #release({ flow, cost, isHeavy, isStarted }: Ticket): void {
    flow.load -= cost;
    if (!isStarted) return;
    if (!isHeavy) return void (this.#lightInFlight -= cost);
    this.#heavyInFlight -= cost;
    this.#isStalled = false;
  }
}
