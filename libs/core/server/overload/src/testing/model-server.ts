/**
 * A virtual-time model of a server for tests of `RequestScheduler`, and clients that call it. Requests
 * pass through a first-in, first-out pipeline with a fixed capacity and latency, as writes pass through
 * the log. The work of a request is done even if its caller has left.
 */
import { Fifo, type LogFields, NO_PROBE, type Probe } from '@conclave/base';
import type { Priority } from '@conclave/wire';
import type { RequestType } from '../exemptions.js';
import type { ScheduledRequest } from '../flow.js';
import { RequestScheduler } from '../request-scheduler.js';

export const TIMEOUT_MS = 7_000;
const POLL_MS = 10;
const RETRY_MS = 200;

export interface ClientOptions {
  /** Without a port, each request has a new connection. */
  readonly address: string;
  /** The number of requests that a closed-loop client keeps outstanding. */
  readonly concurrency?: number;
  /** The rate of an open-loop client. */
  perSecond?: number;
  readonly bytes?: number;
  readonly priority?: Priority;
  /** The timeout that the client sends. */
  readonly timeoutMs?: number;
  /** The client cancels a request after this time. */
  readonly patienceMs?: number;
  readonly attempts?: number;
  /** Its requests are served synchronously, and block the event loop for this long. */
  readonly blocksMs?: number;
}

export class ModelClient {
  readonly options: ClientOptions;
  latencies: number[] = [];
  /** How long each rejected request had waited. */
  rejections: number[] = [];
  timeouts: number[] = [];
  readonly startOrder: number[] = [];
  sent = 0;
  /** How often its transport was notified that it exceeds its share. */
  excesses = 0;
  outstanding = 0;
  /** The requests that an open-loop client has yet to send. */
  due = 0;

  constructor(options: ClientOptions) {
    this.options = options;
  }

  get worstMs(): number {
    return this.latencies.reduce((worst, ms) => Math.max(worst, ms), 0);
  }
}

export interface ModelRequest extends ScheduledRequest {
  readonly client: ModelClient;
  readonly sequence: number;
  readonly attempt: number;
  isFinished: boolean;
  /** 0 until it has entered the pipeline. */
  appliedMs: number;
}

export class ModelServer {
  nowMs = 1;
  /** The cost that the pipeline processes per millisecond. */
  capacity = 10;
  latencyMs = 2;
  isStalled = false;
  /** The event loop is at least this busy, because of other work. */
  utilizationMin = 0;
  /** The longest event-loop iteration of the last run. */
  longestIterationMs = 0;
  reportsOverload = false;
  readonly warnings: (LogFields | undefined)[] = [];
  readonly scheduler: RequestScheduler;
  readonly log = new Fifo<ModelRequest>();
  readonly #clients: ModelClient[] = [];
  readonly #tasks: (() => void)[] = [];
  /** By the millisecond in which they are due. */
  readonly #timers = new Map<number, (() => void)[]>();
  #timersMs = 0;
  #polledMs = 0;
  #sentMs = 1;
  #busyUntilMs = 0;
  #idleMs = 0;

  constructor(type: RequestType = 'write') {
    const probe: Probe = {
      ...NO_PROBE,
      log: (_level, _message, fields) => void this.warnings.push(fields),
      gauge: (name, value) => {
        if (name === 'conclave_overloaded') this.reportsOverload = value === 1;
      },
    };
    this.scheduler = new RequestScheduler(
      { type, queuedBytesMax: 256 * 1024 * 1024, startedCostMax: 4_000 },
      {
        probe,
        scheduler: { yieldTo: (task) => void this.#tasks.push(task) },
        clock: { monotonicMs: () => this.nowMs, idleMs: () => this.#idleMs },
      },
    );
  }

  add(options: ClientOptions): ModelClient {
    const client = new ModelClient(options);
    this.#clients.push(client);
    return client;
  }

  /** Adds `count` connections from one host. */
  addMany(count: number, host: string, options: Omit<ClientOptions, 'address'>): ModelClient[] {
    return Array.from({ length: count }, (_, i) =>
      this.add({ ...options, address: `${host}:${1_000 + i}` }),
    );
  }

  /** Clears the clients' results, and runs an event-loop iteration every millisecond. */
  run(ms: number): void {
    for (const client of this.#clients)
      [client.latencies, client.rejections, client.timeouts] = [[], [], []];
    this.longestIterationMs = 0;
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      const busyMs = Math.min(1, Math.max(0, this.#busyUntilMs - this.nowMs));
      const localMs = this.isStalled ? 0 : busyMs;
      this.#idleMs += 1 - Math.max(localMs, this.utilizationMin);
      const startMs = ++this.nowMs;
      this.#iterate();
      this.longestIterationMs = Math.max(this.longestIterationMs, this.nowMs - startMs);
    }
  }

  #iterate(): void {
    while (!this.isStalled && (this.log.peek()?.appliedMs ?? Infinity) <= this.nowMs) {
      this.#complete(this.log.shift() as ModelRequest);
    }
    for (; this.#timersMs <= this.nowMs; this.#timers.delete(this.#timersMs++)) {
      for (const task of this.#timers.get(this.#timersMs) ?? []) task();
    }
    for (const task of this.#tasks.splice(0)) task();
    const elapsedMs = this.nowMs - this.#sentMs;
    this.#sentMs = this.nowMs;
    for (const client of this.#clients) this.#sendDue(client, elapsedMs);
    if (this.nowMs - this.#polledMs < POLL_MS) return;
    this.#polledMs = this.nowMs;
    this.scheduler.poll();
  }

  send(client: ModelClient, attempt = 1): ModelRequest {
    const { address, bytes = 100, priority, timeoutMs = TIMEOUT_MS, patienceMs } = client.options;
    const request: ModelRequest = {
      client,
      clientAddress: address.includes(':') ? address : `${address}:${client.sent}`,
      sequence: client.sent++,
      attempt,
      requestBytes: bytes,
      startMs: this.nowMs,
      isFinished: false,
      appliedMs: 0,
      ticket: null,
    };
    client.outstanding++;
    if (patienceMs !== undefined) this.#after(patienceMs, () => this.cancel(request));
    this.scheduler.submit(request, this, timeoutMs, this.nowMs, priority);
    return request;
  }

  cancel(request: ModelRequest): void {
    if (request.isFinished) return;
    this.#fail(request, request.client.timeouts);
    this.scheduler.abandoned(request);
  }

  start(request: ModelRequest): void {
    if (request.isFinished) throw new Error('a request has started after its end');
    const { blocksMs = 0 } = request.client.options;
    request.client.startOrder.push(request.sequence);
    this.nowMs += blocksMs;
    if (blocksMs > 0) return this.#complete(request);
    this.#busyUntilMs =
      Math.max(this.#busyUntilMs, this.nowMs) + (request.ticket?.cost ?? 0) / this.capacity;
    request.appliedMs = this.#busyUntilMs + this.latencyMs;
    this.log.push(request);
  }

  reject(request: ModelRequest): void {
    if (request.isFinished || request.appliedMs > 0) throw new Error('a rejection came too late');
    this.#fail(request, request.client.rejections);
  }

  exceedsShare({ client }: ModelRequest): void {
    client.excesses++;
  }

  expire(request: ModelRequest): void {
    this.#fail(request, request.client.timeouts);
  }

  #sendDue(client: ModelClient, elapsedMs: number): void {
    const { concurrency = 0, perSecond = 0 } = client.options;
    for (let left = concurrency - client.outstanding; left > 0; left--) this.send(client);
    for (client.due += (perSecond * elapsedMs) / 1_000; client.due >= 1; client.due--)
      this.send(client);
  }

  #after(delayMs: number, task: () => void): void {
    const dueMs = Math.ceil(this.nowMs + delayMs);
    if (this.#timers.get(dueMs)?.push(task) === undefined) this.#timers.set(dueMs, [task]);
  }

  #complete(request: ModelRequest): void {
    if (request.isFinished) return;
    this.#record(request, request.client.latencies);
    this.scheduler.finished(request, 0, this.nowMs);
  }

  #fail(request: ModelRequest, results: number[]): void {
    const { client, attempt } = request;
    this.#record(request, results);
    if (attempt < (client.options.attempts ?? 1))
      this.#after(attempt * RETRY_MS, () => this.send(client, attempt + 1));
  }

  #record(request: ModelRequest, results: number[]): void {
    request.isFinished = true;
    request.client.outstanding--;
    results.push(this.nowMs - request.startMs);
  }
}
