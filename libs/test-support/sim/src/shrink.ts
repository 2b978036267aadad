/**
 * Minimizes a failing scenario while it still violates the same rule. The search is greedy and has
 * a limit on runs. Each level defines its own simplifications.
 */
import { ExitCode } from './failure.js';
import type { Outcome } from './outcome.js';

export interface ShrinkReport<S> {
  readonly scenario: S;
  readonly outcome: Outcome;
  readonly runs: number;
}

export class Shrinker<S extends { readonly faults: readonly unknown[] }> {
  readonly #run: (scenario: S) => Outcome;
  readonly #runsMax: number;
  /** The smallest failing scenario so far. */
  scenario: S;
  outcome: Outcome;
  #runs = 1;

  constructor(first: S, runsMax: number, run: (scenario: S) => Outcome) {
    this.#run = run;
    this.#runsMax = runsMax;
    this.scenario = first;
    this.outcome = run(first);
  }

  /** Repeats `round` until it makes no progress or the run limit is reached. */
  repeat(round: () => void): ShrinkReport<S> {
    let before: S | null = this.outcome.exitCode === ExitCode.OK ? this.scenario : null;
    while (before !== this.scenario && this.#runs < this.#runsMax) {
      before = this.scenario;
      round();
    }
    return { scenario: this.scenario, outcome: this.outcome, runs: this.#runs };
  }

  /** Keeps `changes` if the scenario still fails in the same way with them. */
  attempt(changes: Partial<S>): boolean {
    const smaller = { ...this.scenario, ...changes };
    const isSame = JSON.stringify(smaller) === JSON.stringify(this.scenario);
    if (isSame || this.#runs >= this.#runsMax) return false;
    this.#runs++;
    const outcome = this.#run(smaller);
    const { exitCode, rule } = this.outcome;
    if (outcome.exitCode !== exitCode || outcome.rule !== rule) return false;
    this.scenario = smaller;
    this.outcome = outcome;
    return true;
  }

  /**
   * Tries to remove blocks of faults, starting with half of the schedule and halving the block
   * size.
   */
  dropFaults(): void {
    for (let size = Math.ceil(this.scenario.faults.length / 2); size >= 1; size >>= 1) {
      for (let at = 0; at < this.scenario.faults.length;) {
        const faults = this.scenario.faults.filter((_, i) => i < at || i >= at + size);
        if (!this.attempt({ faults } as unknown as Partial<S>)) at += size;
      }
    }
  }
}
