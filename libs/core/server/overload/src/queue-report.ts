/** The metrics and the log line of a `RequestScheduler`. */
import type { Probe } from '@conclave/base';
import type { RequestType } from './exemptions.js';
import type { FlowTable } from './flow.js';
import { OverloadReport } from './overload-report.js';

export type RejectionReason = 'delay' | 'queue_full';

export class QueueReport {
  readonly #probe: Probe;
  readonly #labels: { readonly type: RequestType | 'connection' };
  readonly #overload: OverloadReport;
  /** What clients have noticed in this period, or null. */
  #effect: string | null = null;
  /** Since the last warning. */
  #rejected = 0;

  constructor(probe: Probe, type: RequestType | 'connection') {
    this.#probe = probe;
    this.#labels = Object.freeze({ type });
    this.#overload = new OverloadReport(probe, type);
  }

  get isOverloaded(): boolean {
    return this.#effect !== null || this.#overload.isOverloaded;
  }

  waited(ms: number): void {
    if (this.#labels.type === 'write')
      this.#probe.observe('conclave_write_queue_wait_seconds', ms / 1_000);
  }

  rejected(reason: RejectionReason): void {
    this.#rejected++;
    this.failed('rejected requests that could not be served in time');
    if (this.#labels.type === 'write')
      this.#probe.count('conclave_write_queue_rejected_total', 1, { reason });
  }

  failed(effect: string): void {
    this.#effect ??= effect;
  }

  endPeriod(nowMs: number, queued: number, flows: FlowTable): void {
    const [probe, labels] = [this.#probe, this.#labels];
    if (labels.type === 'write') {
      probe.gauge('conclave_write_queue_length', queued);
      probe.gauge('conclave_write_heavy_clients', flows.heavyFlows);
    } else if (labels.type !== 'connection')
      probe.gauge('conclave_read_queue_length', queued, labels);
    const effect = this.#effect;
    this.#effect = null;
    if (effect === null) return this.#overload.update(nowMs, null);
    // An address has one host for each priority.
    const loads = new Map<string, number>();
    for (const { name, demand } of flows.hosts.values())
      loads.set(name, demand + (loads.get(name) ?? 0));
    this.#overload.update(nowMs, loads);
    if (this.#overload.warn(nowMs, effect, { rejected: this.#rejected, queued }))
      this.#rejected = 0;
  }
}
