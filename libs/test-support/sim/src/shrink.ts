/**
 * Makes a failing scenario small while it still fails by the same rule. Greedy, with a bound on the runs
 * it takes. What may be left out or calmed is each level's to say.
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
  /** The smallest so far that fails. */
  scenario: S;
  outcome: Outcome;
  #runs = 1;

  constructor(first: S, runsMax: number, run: (scenario: S) => Outcome) {
    this.#run = run;
    this.#runsMax = runsMax;
    this.scenario = first;
    this.outcome = run(first);
  }

  /** Goes through `round` until it changes nothing more. */
  repeat(round: () => void): ShrinkReport<S> {
    let before: S | null = this.outcome.exitCode === ExitCode.OK ? this.scenario : null;
    while (before !== this.scenario && this.#runs < this.#runsMax) {
      before = this.scenario;
      round();
    }
    return { scenario: this.scenario, outcome: this.outcome, runs: this.#runs };
  }

  /** Takes `changes` over if the scenario still fails in the same way with them. */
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

  /** Leaves out parts of the schedule, half of it first, then less and less. */
  dropFaults(): void {
    for (let size = Math.ceil(this.scenario.faults.length / 2); size >= 1; size >>= 1) {
      for (let at = 0; at < this.scenario.faults.length;) {
        const faults = this.scenario.faults.filter((_, i) => i < at || i >= at + size);
        if (!this.attempt({ faults } as unknown as Partial<S>)) at += size;
      }
    }
  }
}
