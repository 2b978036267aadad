/**
 * How often each thing happened that ought to happen sometimes. A simulation in which something never
 * happens proves nothing about it, so the runner lists what stayed at zero.
 */
export class Coverage {
  readonly counts = new Map<string, number>();

  count(what: string, times = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + times);
  }
}
