/** A large prefix whose keys change quickly, for the test and the benchmark of `follow`. */
import { type Client, put } from '@conclave/sdk';
import { times } from '../extreme/shape-data.js';
import { forEachConcurrently } from '../leaks/leak.js';

const TXN_PUTS = 100;
const VALUE_LENGTH = 100;

export class BusyPrefix {
  /** Does not exist until the changes have ended. */
  readonly lastKey: string;
  #changes = 0;

  /** `keys` is a multiple of 100. */
  constructor(
    readonly client: Client,
    readonly prefix: string,
    readonly keys: number,
  ) {
    this.lastKey = `${prefix}last`;
  }

  fill(): Promise<void> {
    const writes = (txn: number): ReturnType<typeof put>[] =>
      times(TXN_PUTS, (i) => put(this.prefix + (txn * TXN_PUTS + i), 'v'.repeat(VALUE_LENGTH)));
    return forEachConcurrently(times(this.keys / TXN_PUTS, Number), (txn) =>
      this.client.kv.txn({ do: writes(txn) }),
    );
  }

  /** Makes each change in a revision of its own, once `due` has resolved for it. */
  async change(count: number, due?: (i: number) => Promise<unknown>): Promise<void> {
    await forEachConcurrently(times(count, Number), async (i) => {
      await due?.(i);
      const change = this.#changes++;
      await this.client.kv.put(this.prefix + (change % this.keys), String(change));
    });
    await this.client.kv.put(this.lastKey, '');
  }
}
