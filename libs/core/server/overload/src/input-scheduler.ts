/**
 * Shares the event loop's time for input among new connections, HTTP/1.1 requests and the reads of HTTP/2
 * connections. Node.js would process everything that is ready before it runs anything else, which takes
 * seconds in a storm.
 *
 * It also suspends and resumes connections. The new calls of a *suspended* one wait in the client, where they
 * expire at no cost to the server.
 */
import { NO_PROBE } from '@conclave/base';
import { type RequestRunner, type ScheduledRequest, type Ticket, hostOf } from './flow.js';
import { PERIOD_MS } from './load-meter.js';
import { OverloadReport } from './overload-report.js';
import { RequestScheduler, type SchedulerPorts } from './request-scheduler.js';

/**
 * Input has no deadline, so this stands for one. It is a small part of the second that a health check may
 * take.
 */
const WAIT_MS = 300;
/** On a busy server, each suspended connection resumes within this time, so that none is excluded. */
const ROUND_MS = 10_000;
/** If fewer are suspended, the load has another cause, so one resumes each second. */
const ROUND_CONNECTIONS_MIN = 10;
/** A read with fewer calls saves too little to suspend its connection. */
const CALLS_MIN = 3;
/** The mean number of calls follows about this many reads, which is less than one iteration has. */
const MEAN_READS = 8;
/**
 * The time that a task causes after it has returned. A handshake is followed by a signature. On a busy
 * server, a new HTTP/1.1 connection counts like one, because it is a sign that the client's other requests
 * are late.
 */
const DEFERRED_MS = { tls: 4, http1: 0.25, http2: 0.25, request: 0.1, read: 0 } as const;

export interface InputTask {
  /** A read returns the number of its calls. */
  run(): number | void;
  /** Called instead of `run`, if the client has left or too many tasks are waiting. */
  drop(): void;
  hasLeft(): boolean;
}

export interface Suspendable {
  readonly address: string;
  setSuspended(isSuspended: boolean): void;
}

export interface InputPorts extends SchedulerPorts {
  after(ms: number, task: () => void): void;
}

interface QueuedTask extends ScheduledRequest {
  readonly task: InputTask;
  readonly deferredMs: number;
  readonly queue: RequestScheduler;
}

export class InputScheduler {
  readonly #ports: InputPorts;
  /** New connections and HTTP/1.1 requests, each of which may need a connection. */
  readonly #connections: RequestScheduler;
  readonly #reads: RequestScheduler;
  /** Oldest first, each with the calls of its last read. */
  readonly #suspended = new Map<Suspendable, number>();
  readonly #report: OverloadReport;
  /** The connections that resume in this period, and those of them that use idle time. */
  #resuming = 0;
  #spare = 0;
  /** The most that were suspended since none was. */
  #peak = 0;
  #meanCalls = 0;
  #isPollScheduled = false;
  readonly #runner: RequestRunner<QueuedTask> = {
    start: (queued) => {
      const calls = queued.task.run() ?? 0;
      if (calls > 0) this.#meanCalls += (calls - this.#meanCalls) / MEAN_READS;
      queued.queue.charge(queued, calls);
      queued.queue.finished(queued, 0, this.nowMs);
    },
    reject: ({ task }) => task.drop(),
    expire: ({ task }) => task.drop(),
    hasLeft({ task }) {
      const hasLeft = task.hasLeft();
      if (hasLeft) task.drop();
      return hasLeft;
    },
    deferredMs: ({ deferredMs }) => deferredMs,
  };

  constructor(ports: InputPorts) {
    this.#ports = ports;
    const options = {
      type: 'connection',
      queuedBytesMax: Infinity,
      timeoutMsMax: WAIT_MS,
    } as const;
    this.#connections = new RequestScheduler(options, ports);
    // The cost of a read is unknown in advance, so any backlog of reads is served in fair order.
    this.#reads = new RequestScheduler(
      { ...options, timeoutMsMax: 0 },
      { ...ports, probe: NO_PROBE },
    );
    this.#report = new OverloadReport(ports.probe, 'call');
  }

  get nowMs(): number {
    return this.#ports.clock.monotonicMs();
  }

  after(ms: number, task: () => void): void {
    this.#ports.after(ms, task);
  }

  /** Reports that the kernel drops new connections. */
  reportDrops(): void {
    this.#connections.report.failed('dropped new connections');
    this.#schedulePoll();
  }

  /** Runs `task` now, or in a later event-loop iteration. Returns true if it has not run yet. */
  submit(
    address: string,
    kind: keyof typeof DEFERRED_MS,
    task: InputTask,
    nowMs = this.nowMs,
  ): boolean {
    const isBusy = this.#connections.meter.isBusy;
    const deferredMs = DEFERRED_MS[kind === 'http1' && isBusy ? 'tls' : kind];
    const isRead = kind === 'read';
    const queued = {
      // A client can open a connection for each request, so only reads have a flow for each.
      clientAddress: isRead ? address : hostOf(address),
      requestBytes: 0,
      startMs: nowMs,
      ticket: null as Ticket | null,
      task,
      deferredMs,
      queue: isRead ? this.#reads : this.#connections,
    };
    queued.queue.submit(
      queued,
      this.#runner,
      Infinity,
      nowMs,
      isRead || kind === 'request' ? 'normal' : 'low',
    );
    this.#schedulePoll();
    return queued.ticket !== null;
  }

  /** Whether a read with this many calls is a cause of a backlog. Any connection can suffer from one. */
  isLarge(calls: number): boolean {
    return calls >= Math.max(CALLS_MIN, this.#meanCalls / 2);
  }

  /** Suspends a connection, unless the server has idle time. */
  suspend(connection: Suspendable, calls: number): void {
    if (!this.#reads.meter.isBusy || this.#suspended.has(connection)) return;
    this.#suspended.set(connection, calls);
    connection.setSuspended(true);
    this.#schedulePoll();
  }

  closed(connection: Suspendable): void {
    this.#suspended.delete(connection);
  }

  #schedulePoll(): void {
    const isNeeded =
      this.#reads.needsPoll ||
      this.#connections.needsPoll ||
      this.#suspended.size > 0 ||
      this.#report.isOverloaded;
    if (this.#isPollScheduled || !isNeeded) return;
    this.#isPollScheduled = true;
    const scheduledMs = this.nowMs;
    this.#ports.after(PERIOD_MS + 1, () => {
      this.#isPollScheduled = false;
      this.#poll(this.nowMs - scheduledMs);
      this.#schedulePoll();
    });
  }

  #poll(elapsedMs: number): void {
    const { nowMs } = this;
    this.#reads.poll();
    this.#connections.poll();
    const loads = new Map<string, number>();
    const { size } = this.#suspended;
    this.#peak = size === 0 ? 0 : Math.max(this.#peak, size, ROUND_CONNECTIONS_MIN);
    this.#spare = this.#reads.meter.isBusy ? 0 : Math.min(size, 2 * this.#spare + 1);
    this.#resuming = (this.#resuming % 1) + this.#spare + (this.#peak * elapsedMs) / ROUND_MS;
    let left = this.#resuming;
    for (const [connection, calls] of this.#suspended) {
      const host = hostOf(connection.address);
      loads.set(host, calls + (loads.get(host) ?? 0));
      if (left-- < 1) continue;
      this.#suspended.delete(connection);
      connection.setSuspended(false);
    }
    this.#report.update(nowMs, loads.size > 0 ? loads : null);
    const fields = { connections: this.#suspended.size };
    if (loads.size > 0) this.#report.warn(nowMs, 'suspended the busiest connections', fields);
  }
}
