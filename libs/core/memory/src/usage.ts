/** Reports how full a budget is. */
import type { Probe } from '@conclave/base';

/** From this usage of a budget, logs, `doctor` and the shipped alert warn. */
export const MEMORY_WARNING_RATIO = 0.75;

/** A server's `state` is what its cluster stores, and `clients` are its watches, streams and connections. */
export type MemoryBudgetName = 'state' | 'clients';

/** What `conclave_memory_usage_ratio` reports about one budget. */
export interface MemoryUsage {
  /** Growth is refused at 1. */
  readonly ratio: number;
  /** The kind of object that takes the most, such as `versions` or `watches`. */
  readonly kind: string;
  /** The client address or key prefix that holds the most of that kind, or empty. */
  readonly owner: string;
}

/** The one series of `conclave_memory_usage_ratio` for a budget. Its labels change with the usage. */
export class MemoryGauge {
  readonly #probe: Probe;
  readonly #budget: MemoryBudgetName;
  #labels: Readonly<Record<string, string>> | null = null;

  constructor(probe: Probe, budget: MemoryBudgetName) {
    this.#probe = probe;
    this.#budget = budget;
  }

  set({ ratio, kind, owner }: MemoryUsage): void {
    if (this.#labels !== null) this.#probe.remove?.('conclave_memory_usage_ratio', this.#labels);
    this.#labels = { budget: this.#budget, kind, owner };
    this.#probe.gauge('conclave_memory_usage_ratio', ratio, this.#labels);
  }
}
