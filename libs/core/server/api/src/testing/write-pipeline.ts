/**
 * A virtual-time model of a member for tests of `WriteScheduler`: a first-in, first-out log with a
 * fixed capacity and latency, and clients that write to it.
 */
import { Fifo, NO_PROBE } from '@conclave/base';
import type { Priority } from '@conclave/statemachine';
import { type ScheduledWrite, costOf } from '../scheduling/flow.js';
import { WriteScheduler } from '../scheduling/write-scheduler.js';

export const TIMEOUT_MS = 7_000;
const POLL_MS = 10;

export interface ClientOptions {
  readonly address: string;
  /** The number of writes that a closed-loop client keeps outstanding. */
  readonly concurrency?: number;
  /** The rate of an open-loop client. */
  readonly perSecond?: number;
  readonly bytes?: number;
  readonly priority?: Priority;
  readonly timeoutMs?: number;
  /** Its writes fail as soon as they start. */
  readonly isInvalid?: boolean;
}

export class ModelClient {
  readonly options: ClientOptions;
  latencies: number[] = [];
  /** How long each rejected write had waited. */
  rejections: number[] = [];
  readonly startOrder: number[] = [];
  sent = 0;
  outstanding = 0;
  /** The writes that an open-loop client has yet to send. */
  due = 0;

  constructor(options: ClientOptions) {
    this.options = options;
  }

  get worstMs(): number {
    return this.latencies.reduce((worst, ms) => Math.max(worst, ms), 0);
  }
}

export interface ModelWrite extends ScheduledWrite {
  readonly client: ModelClient;
  readonly sequence: number;
  isFinished: boolean;
  entry: number;
  appliedMs: number;
}

export class WritePipeline {
  nowMs = 1;
  appliedIndex = 1;
  /** The cost that the log processes per millisecond. */
  capacity = 10;
  latencyMs = 2;
  /** The entries that other members propose per millisecond. They use no capacity. */
  remotePerMs = 0;
  isStalled = false;
  readonly scheduler: WriteScheduler;
  readonly log = new Fifo<ModelWrite>();
  readonly #clients: ModelClient[] = [];
  readonly #tasks: (() => void)[] = [];
  #busyUntilMs = 0;

  constructor(queuedBytesMax = 256 * 1024 * 1024) {
    const ports = {
      probe: NO_PROBE,
      scheduler: { yieldTo: (task: () => void) => void this.#tasks.push(task) },
      replica: this,
      requestTimeoutMs: () => TIMEOUT_MS,
      batch: (start: () => void) => start(),
    };
    this.scheduler = new WriteScheduler(ports, queuedBytesMax);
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

  /** Clears the clients' results, and runs one event-loop iteration per millisecond. */
  run(ms: number): void {
    for (const client of this.#clients) [client.latencies, client.rejections] = [[], []];
    for (let i = 0; i < ms; i++) {
      this.nowMs++;
      this.appliedIndex += this.remotePerMs;
      while (!this.isStalled && (this.log.peek()?.appliedMs ?? Infinity) <= this.nowMs) {
        const write = this.log.shift() as ModelWrite;
        write.entry = ++this.appliedIndex;
        this.#finish(write, write.client.latencies);
      }
      for (const task of this.#tasks.splice(0)) task();
      for (const client of this.#clients) this.#sendDue(client);
      if (this.nowMs % POLL_MS === 0) this.scheduler.poll();
    }
  }

  send(client: ModelClient): ModelWrite {
    const { address, bytes = 100, priority = 'normal', timeoutMs = null } = client.options;
    const write: ModelWrite = {
      client,
      sequence: client.sent++,
      requestBytes: bytes,
      startMs: this.nowMs,
      timeoutMs,
      isFinished: false,
      entry: 0,
      appliedMs: 0,
      flow: null,
      isHeavy: false,
      queuedUs: 0,
    };
    client.outstanding++;
    this.scheduler.submit(write, address, priority, this);
    return write;
  }

  start(write: ModelWrite): void {
    const { client } = write;
    client.startOrder.push(write.sequence);
    if (client.options.isInvalid === true) return this.#finish(write, client.latencies);
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.nowMs) + costOf(write) / this.capacity;
    write.appliedMs = this.#busyUntilMs + this.latencyMs;
    this.log.push(write);
  }

  reject(write: ModelWrite): void {
    this.#finish(write, write.client.rejections);
  }

  #sendDue(client: ModelClient): void {
    const { concurrency = 0, perSecond = 0 } = client.options;
    for (let left = concurrency - client.outstanding; left > 0; left--) this.send(client);
    for (client.due += perSecond / 1_000; client.due >= 1; client.due--) this.send(client);
  }

  #finish(write: ModelWrite, results: number[]): void {
    write.isFinished = true;
    write.client.outstanding--;
    results.push(this.nowMs - write.startMs);
    if (write.flow !== null) this.scheduler.finished(write, this.nowMs);
  }
}
