/** Repeats an operation as a client with a leak does. */

/** Creates the object with this index, which is never repeated. Rejects if the server refuses it. */
export type Create = (index: number) => Promise<unknown>;

/** Enough to fill the server's batches, and too few to overload it. */
export const CONCURRENCY = 32;
/** More than any case needs. It ends a case whose objects the server does not count. */
const CREATIONS_MAX = 200_000;

export class Leak {
  readonly #create: Create;
  #next = 0;

  constructor(create: Create) {
    this.#create = create;
  }

  async once(): Promise<void> {
    await this.#create(this.#next++);
  }

  /** Returns the distinct errors of the requests that were in flight at the first error. */
  async untilRefused(concurrency = CONCURRENCY): Promise<string[]> {
    const errors = new Set<string>();
    const work = async (): Promise<void> => {
      while (errors.size === 0 && this.#next < CREATIONS_MAX)
        await this.once().catch((error: Error) => errors.add(error.message));
    };
    await Promise.all(Array.from({ length: concurrency }, work));
    return errors.size === 0 ? ['nothing was refused'] : [...errors];
  }
}

export async function forEachConcurrently<T>(
  items: readonly T[],
  run: (item: T) => Promise<unknown>,
): Promise<void> {
  const queue = items.values();
  const work = async (): Promise<void> => {
    for (const item of queue) await run(item);
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
}
