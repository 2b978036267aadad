/**
 * The ledger of acknowledged puts for the end-to-end tests, the deployment tests and the benchmarks.
 * It does not depend on a client library. Each put must have its own key.
 */

export interface StoredKey {
  readonly key: string;
  readonly value: string;
  readonly version: number;
  readonly modRevision: number;
}

interface AcknowledgedPut {
  readonly value: string;
  readonly revision: number | undefined;
}

export class WriteLedger {
  readonly #puts = new Map<string, AcknowledgedPut>();

  get size(): number {
    return this.#puts.size;
  }

  /**
   * With `revision`, the put must have been applied exactly once, at that revision. Omit it if the client
   * may have sent the put more than once.
   */
  record(key: string, value: string, revision?: number): void {
    this.#puts.set(key, { value, revision });
  }

  /** Call after a recovery that may lose all but the first `count` puts. */
  forgetAfter(count: number): void {
    for (const key of [...this.#puts.keys()].slice(count)) this.#puts.delete(key);
  }

  /**
   * Describes each put that is missing, duplicated or different in the result of `read`. Writers may
   * continue: a put that is acknowledged during the read is left to the next check.
   */
  async violations(read: () => Promise<readonly StoredKey[]>): Promise<string[]> {
    const expected = [...this.#puts];
    const stored = new Map((await read()).map((one) => [one.key, one]));
    return expected.flatMap(([key, put]) => {
      const violation = compare(put, stored.get(key));
      return violation === null ? [] : [`${key} ${violation}`];
    });
  }
}

function compare({ value, revision }: AcknowledgedPut, stored?: StoredKey): string | null {
  if (stored === undefined) return 'is lost';
  if (stored.value !== value) return 'has a wrong value';
  if (revision === undefined) return null;
  const { version, modRevision } = stored;
  if (version !== 1) return `was applied ${version} times`;
  return modRevision === revision ? null : `is at ${modRevision}, acknowledged at ${revision}`;
}
