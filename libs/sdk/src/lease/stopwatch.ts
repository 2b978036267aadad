/**
 * Measures elapsed time conservatively. The wall clock keeps running while the machine is suspended,
 * and the monotonic clock never goes back, so the larger of the two is used.
 */
export class Stopwatch {
  readonly #mono = performance.now();
  readonly #wall = Date.now();

  get ms(): number {
    return Math.max(performance.now() - this.#mono, Date.now() - this.#wall);
  }
}
