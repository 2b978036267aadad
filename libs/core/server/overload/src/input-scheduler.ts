/**
 * Shares the event loop's time for input among new connections, HTTP/1.1 requests and the reads of HTTP/2
 * connections. Node.js would process everything that is ready before it runs anything else, which takes
 * seconds in a storm.
 */
import { NO_PROBE, type RequestMemory, hostOf } from '@conclave/base';
import type { RequestRunner, ScheduledRequest, Ticket } from './flow.js';
import { PERIOD_MS } from './load-meter.js';
import { RequestScheduler, type SchedulerPorts } from './request-scheduler.js';
import { Suspensions } from './suspensions.js';

/**
 * Input has no deadline, so this stands for one. It is a small part of the second that a health check may
 * take.
 */
const WAIT_MS = 300;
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

export interface InputPorts extends SchedulerPorts {
  /** Without it, any amount of input may wait. */
  readonly memory?: Pick<RequestMemory, 'unreadBytesMax'>;
  after(ms: number, task: () => void): void;
}

interface QueuedTask extends ScheduledRequest {
  readonly task: InputTask;
  readonly deferredMs: number;
  readonly queue: RequestScheduler;
}

export class InputScheduler {
  readonly suspensions: Suspensions;
  readonly #ports: InputPorts;
  /** New connections and HTTP/1.1 requests, each of which may need a connection. */
  readonly #connections: RequestScheduler;
  readonly #reads: RequestScheduler;
  #unreadBytes = 0;
  #isPollScheduled = false;
  readonly #runner: RequestRunner<QueuedTask> = {
    start: (queued) => {
      queued.queue.charge(queued, queued.task.run() ?? 0);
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
    this.suspensions = new Suspensions(this.#reads.meter, ports.probe, () => this.#schedulePoll());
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

  /**
   * Counts the input that waiting reads hold in this process. If that exceeds its memory, reads run at once
   * until it fits, because a long iteration does less harm than running out of memory.
   */
  countUnread(bytes: number): void {
    this.#unreadBytes += bytes;
    const { memory } = this.#ports;
    if (bytes <= 0 || memory === undefined) return;
    while (this.#unreadBytes > memory.unreadBytesMax && this.#reads.startNext());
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

  #schedulePoll(): void {
    const isNeeded =
      this.#reads.needsPoll || this.#connections.needsPoll || this.suspensions.needsPoll;
    if (this.#isPollScheduled || !isNeeded) return;
    this.#isPollScheduled = true;
    const scheduledMs = this.nowMs;
    this.#ports.after(PERIOD_MS + 1, () => {
      this.#isPollScheduled = false;
      this.#reads.poll();
      this.#connections.poll();
      const { nowMs } = this;
      this.suspensions.poll(nowMs, nowMs - scheduledMs);
      this.#schedulePoll();
    });
  }
}
