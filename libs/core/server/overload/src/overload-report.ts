/** The gauges and the warning with which a server reports an overload and its busiest client. */
import type { Probe } from '@conclave/base';
import { BusiestClientGauge } from './busiest-client-gauge.js';

/** The interval of the warning, and how long an overload is reported. The metric documents this value. */
const REPORT_MS = 5_000;

export class OverloadReport {
  isOverloaded = false;
  readonly #probe: Probe;
  readonly #labels: { readonly type: string };
  readonly #gauge: BusiestClientGauge;
  #busiest = { name: '', share: 0 };
  #rejectedMs = Number.NEGATIVE_INFINITY;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(probe: Probe, type: string) {
    this.#probe = probe;
    this.#labels = Object.freeze({ type });
    this.#gauge = new BusiestClientGauge(probe);
  }

  /** `loads` has the load of each client, or is null if nothing has failed since the last call. */
  update(nowMs: number, loads: Iterable<readonly [client: string, load: number]> | null): void {
    if (loads !== null) this.#rejectedMs = nowMs;
    const isOverloaded = (this.isOverloaded = nowMs - this.#rejectedMs < REPORT_MS);
    this.#probe.gauge('conclave_overloaded', Number(isOverloaded), this.#labels);
    let [name, largest, total] = ['', 0, 0];
    for (const [client, load] of loads ?? []) {
      total += load;
      if (load > largest) [name, largest] = [client, load];
    }
    if (total > 0) {
      this.#busiest = { name, share: largest / total };
      this.#gauge.set(this.#labels.type, name, largest / total);
    } else if (!isOverloaded) this.#gauge.clear();
  }

  /** Returns false, and logs nothing, if the last warning is recent. */
  warn(nowMs: number, effect: string, fields?: Readonly<Record<string, number>>): boolean {
    if (nowMs - this.#loggedMs < REPORT_MS) return false;
    this.#loggedMs = nowMs;
    this.#probe.log('warn', `server is overloaded; ${effect}`, {
      ...this.#labels,
      ...fields,
      'busiest-client': this.#busiest.name,
      'busiest-client-share': `${Math.round(100 * this.#busiest.share)}%`,
    });
    return true;
  }
}
