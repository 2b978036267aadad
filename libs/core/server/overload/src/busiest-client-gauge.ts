/** The series that names the busiest client of one queue. It exists only during an overload. */
import { BUSIEST_CLIENT_METRIC, type Probe } from '@conclave/base';

export class BusiestClientGauge {
  readonly #probe: Probe;
  readonly #gateway: string;
  #labels: Readonly<Record<string, string>> | null = null;

  /** `gateway` is empty if the queue is in this process. */
  constructor(probe: Probe, gateway = '') {
    this.#probe = probe;
    this.#gateway = gateway;
  }

  set(type: string, client: string, share: number): void {
    this.clear();
    this.#labels = { client, gateway: this.#gateway, type };
    this.#probe.gauge(BUSIEST_CLIENT_METRIC, share, this.#labels);
  }

  clear(): void {
    if (this.#labels !== null) this.#probe.remove?.(BUSIEST_CLIENT_METRIC, this.#labels);
    this.#labels = null;
  }
}
