/** A member's request schedulers (ADR 17). */
import { requestTimeoutMs } from '@conclave/base';
import { type RequestRunner, RequestScheduler, type RequestType } from '@conclave/overload';
import { EtcdError, type Priority, overloadStatus } from '@conclave/wire';
import type { ApiOptions, ApiPorts } from '../options.js';
import type { UnaryCall } from './unary-call.js';

/**
 * About 16 MiB, which is the smallest write budget. With the scheduler's reserve, it is the backlog of
 * committed entries at which the replica rejects all writes.
 */
const STARTED_WRITE_COST_MAX = 4_000;

export function rejectQueued(call: UnaryCall): void {
  call.end(overloadStatus(call.row.path), EtcdError.TOO_MANY_REQUESTS);
}

export class CallSchedulers {
  readonly #schedulers: Readonly<Record<RequestType, RequestScheduler>>;
  readonly #writeTimeoutMs: number;

  constructor(
    { queuedWriteBytesMax: queuedBytesMax }: ApiOptions,
    { probe, scheduler, replica, auth }: ApiPorts,
    batch: (start: () => void) => void,
  ) {
    const ports = { probe, scheduler, clock: replica.clock };
    const hasBusyWorkers = (): boolean => auth?.passwords.hasBacklog === true;
    this.#schedulers = {
      write: new RequestScheduler(
        { type: 'write', queuedBytesMax, startedCostMax: STARTED_WRITE_COST_MAX },
        { ...ports, batch, isApplying: () => replica.commitIndex > replica.appliedIndex },
      ),
      get: new RequestScheduler({ type: 'get', queuedBytesMax }, ports),
      list: new RequestScheduler({ type: 'list', queuedBytesMax }, ports),
      login: new RequestScheduler({ type: 'login', queuedBytesMax }, { ...ports, hasBusyWorkers }),
    };
    this.#writeTimeoutMs = requestTimeoutMs(replica.electionMs);
  }

  submit(
    call: UnaryCall,
    runner: RequestRunner<UnaryCall>,
    type: RequestType,
    nowMs: number,
    priority?: Priority,
  ): void {
    const limitMs = type === 'write' ? this.#writeTimeoutMs : Number.POSITIVE_INFINITY;
    call.scheduler = this.#schedulers[type];
    call.scheduler.submit(
      call,
      runner,
      Math.min(call.timeoutMs ?? limitMs, limitMs),
      nowMs,
      priority,
    );
  }

  poll(): void {
    for (const scheduler of Object.values(this.#schedulers)) scheduler.poll();
  }
}
