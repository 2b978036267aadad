/** A member's request schedulers (ADR 17). */
import {
  type Priority,
  type RequestRunner,
  RequestScheduler,
  Status,
  requestTimeoutMs,
} from '@conclave/base';
import { EtcdError } from '@conclave/wire';
import type { ApiOptions, ApiPorts } from '../options.js';
import type { UnaryCall } from './unary-call.js';

/** Well below the election timeout, and long enough for large batches. */
const TARGET_MS = 400;

/** Gateways of every version treat RESOURCE_EXHAUSTED as a rejection before the proposal. */
export function rejectQueued(call: UnaryCall): void {
  call.end(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS);
}

export class CallSchedulers {
  readonly #writes: RequestScheduler;
  readonly #gets: RequestScheduler;
  readonly #lists: RequestScheduler;
  readonly #writeTimeoutMs: number;

  constructor(
    options: ApiOptions,
    { probe, scheduler, replica }: ApiPorts,
    batch: (start: () => void) => void,
  ) {
    const ports = { probe, scheduler, clock: replica.clock };
    const limits = { targetMs: TARGET_MS, queuedBytesMax: options.queuedWriteBytesMax };
    this.#writes = new RequestScheduler(
      { ...limits, type: 'write' },
      { ...ports, log: replica, batch },
    );
    this.#gets = new RequestScheduler({ ...limits, type: 'get' }, ports);
    this.#lists = new RequestScheduler({ ...limits, type: 'list' }, ports);
    this.#writeTimeoutMs = requestTimeoutMs(replica.electionMs);
  }

  write(call: UnaryCall, runner: RequestRunner<UnaryCall>, priority: Priority): void {
    const timeoutMs = Math.min(call.timeoutMs ?? Number.POSITIVE_INFINITY, this.#writeTimeoutMs);
    (call.scheduler = this.#writes).submit(call, runner, timeoutMs, call.startMs, priority);
  }

  /** Call this once the read is confirmed, so that the distance to the leader does not count as work. */
  read(call: UnaryCall, runner: RequestRunner<UnaryCall>, isList: boolean, nowMs: number): void {
    if (call.scope.isUrgent) return runner.start(call, nowMs);
    call.scheduler = isList ? this.#lists : this.#gets;
    call.scheduler.submit(call, runner, call.timeoutMs ?? Number.POSITIVE_INFINITY, nowMs);
  }

  poll(): void {
    this.#writes.poll();
    this.#gets.poll();
    this.#lists.poll();
  }
}
