/** The metrics and the log line of a `RequestScheduler`. */
import { BusiestClientGauge } from './busiest-client-gauge.js';
import type { Probe } from '../ports/probe.js';
import type { FlowTable } from './flow.js';

/** A *get* reads one key, and a *list* reads a range. */
export type RequestType = 'write' | 'get' | 'list' | 'login';
export type RejectionReason = 'delay' | 'queue_full';

/** The interval of the warning. A server also reports an overload for this long after a rejection. */
const REPORT_MS = 5_000;

export class SchedulerReport {
  readonly #probe: Probe;
  readonly #labels: { readonly type: RequestType };
  readonly #busiest: BusiestClientGauge;
  #rejected = 0;
  #unlogged = 0;
  #rejectedMs = Number.NEGATIVE_INFINITY;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(probe: Probe, type: RequestType) {
    this.#probe = probe;
    this.#labels = Object.freeze({ type });
    this.#busiest = new BusiestClientGauge(probe);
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
    if (this.#rejected > 0) this.#rejectedMs = nowMs;
    const isOverloaded = nowMs - this.#rejectedMs < REPORT_MS;
    probe.gauge('conclave_overloaded', Number(isOverloaded), labels);
    // After the last rejection, another client may be the busiest.
    const busiest = this.#rejected > 0 ? flows.busiestHost() : null;
    if (busiest) this.#busiest.set(labels.type, busiest.name, busiest.share);
    else if (!isOverloaded) this.#busiest.clear();
    this.#unlogged += this.#rejected;
    this.#rejected = 0;
    if (this.#unlogged === 0 || nowMs - this.#loggedMs < REPORT_MS) return;
    probe.log('warn', 'server is overloaded; rejected requests that could not be served in time', {
      ...labels,
      rejected: this.#unlogged,
      queued,
      ...(busiest && {
        'busiest-client': busiest.name,
        'busiest-client-share': `${Math.round(100 * busiest.share)}%`,
      }),
    });
    this.#loggedMs = nowMs;
    this.#unlogged = 0;
  }
}
