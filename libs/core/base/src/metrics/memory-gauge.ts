/** The one series of `conclave_memory_usage_ratio` for a budget. Its labels change with the usage. */
import type { MemoryBudgetName, MemoryUsage } from '../memory-capacity.js';
import type { Probe } from '../ports/probe.js';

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
