/**
 * Counts the situations that should occur in some runs. A simulation proves nothing about a
 * situation that never occurs, so the runner lists the counters that stay at zero.
 */
export class Coverage {
  readonly counts = new Map<string, number>();

  count(name: string, times = 1): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + times);
  }
}
