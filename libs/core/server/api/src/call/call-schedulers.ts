/** A member's request schedulers (ADR 17). */
import {
  type Priority,
  type RequestRunner,
  RequestScheduler,
  requestTimeoutMs,
} from '@conclave/base';
import { EtcdError, overloadStatus } from '@conclave/wire';
import type { ApiOptions, ApiPorts } from '../options.js';
import type { UnaryCall } from './unary-call.js';

/** Well below the election timeout, and long enough for large batches. */
const TARGET_MS = 400;

export function rejectQueued(call: UnaryCall): void {
  call.end(overloadStatus(call.row.path), EtcdError.TOO_MANY_REQUESTS);
}

function submit(
  scheduler: RequestScheduler,
  call: UnaryCall,
  runner: RequestRunner<UnaryCall>,
  timeoutMs: number,
  priority: Priority,
): void {
  if (scheduler.sheds(call.clientAddress, call.requestBytes, timeoutMs, priority))
    rejectQueued(call);
  else (call.scheduler = scheduler).submit(call, runner, timeoutMs, call.startMs, priority);
}

export class CallSchedulers {
  readonly #writes: RequestScheduler;
  readonly #gets: RequestScheduler;
  readonly #lists: RequestScheduler;
  readonly #logins: RequestScheduler;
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
    const isAvailable = (): boolean => replica.hasUsableLeader;
    this.#logins = new RequestScheduler({ ...limits, type: 'login' }, { ...ports, isAvailable });
    this.#writeTimeoutMs = requestTimeoutMs(replica.electionMs);
  }

  write(call: UnaryCall, runner: RequestRunner<UnaryCall>, priority: Priority): void {
    const timeoutMs = Math.min(call.timeoutMs ?? Number.POSITIVE_INFINITY, this.#writeTimeoutMs);
    if (priority === 'high') call.reportHighPriority();
    submit(this.#writes, call, runner, timeoutMs, priority);
  }

  login(call: UnaryCall, runner: RequestRunner<UnaryCall>): void {
    if (call.scope.isUrgent) return runner.start(call, call.startMs);
    submit(this.#logins, call, runner, call.timeoutMs ?? Number.POSITIVE_INFINITY, 'normal');
  }

  /** Returns true, and rejects the call, if a read is not worth confirming. */
  shedsRead(call: UnaryCall, isList: boolean): boolean {
    const { clientAddress, requestBytes, timeoutMs, scope } = call;
    const scheduler = isList ? this.#lists : this.#gets;
    const isShed =
      !scope.isUrgent &&
      scheduler.sheds(clientAddress, requestBytes, timeoutMs ?? Number.POSITIVE_INFINITY);
    if (isShed) rejectQueued(call);
    return isShed;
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
    this.#logins.poll();
  }
}
