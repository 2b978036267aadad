/** The metrics and the log line of a `RequestScheduler`. */
import type { Probe } from '../ports/probe.js';
import type { FlowTable } from './flow.js';
import { OverloadReport } from './overload-report.js';

/** A *get* reads one key, and a *list* reads a range. */
export type RequestType = 'write' | 'get' | 'list' | 'login';
export type RejectionReason = 'delay' | 'queue_full';

export class SchedulerReport {
  readonly #probe: Probe;
  readonly #labels: { readonly type: RequestType };
  readonly #overload: OverloadReport;
  #rejected = 0;
  #unlogged = 0;

  constructor(probe: Probe, type: RequestType) {
    this.#probe = probe;
    this.#labels = Object.freeze({ type });
    this.#overload = new OverloadReport(probe, type);
  }

  waited(ms: number): void {
    if (this.#labels.type === 'write')
      this.#probe.observe('conclave_write_queue_wait_seconds', ms / 1_000);
  }

  rejected(reason: RejectionReason): void {
    this.#rejected++;
    if (this.#labels.type === 'write')
      this.#probe.count('conclave_write_queue_rejected_total', 1, { reason });
  }

  endPeriod(nowMs: number, queued: number, flows: FlowTable): void {
    const [probe, labels] = [this.#probe, this.#labels];
    if (labels.type === 'write') {
      probe.gauge('conclave_write_queue_length', queued);
      probe.gauge('conclave_write_heavy_clients', flows.heavyFlows);
    } else probe.gauge('conclave_read_queue_length', queued, labels);
    this.#overload.update(nowMs, this.#rejected > 0 ? flows.hostLoads() : null);
    const rejected = (this.#unlogged += this.#rejected);
    this.#rejected = 0;
    const effect = 'rejected requests that could not be served in time';
    if (rejected > 0 && this.#overload.warn(nowMs, effect, { rejected, queued }))
      this.#unlogged = 0;
  }
}
