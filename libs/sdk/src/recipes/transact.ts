/**
 * Transactions written as a program (STM): it reads and writes as if it were alone, and what it wrote is
 * stored at once if nothing that it read has changed; else it runs again. So all of them together are as if
 * one had run after the other.
 *
 * Invariant: all that one run reads is from one revision of the store.
 */
import { toByteString } from '@conclave/base';
import type { RequestOptions } from '../calls/caller.js';
import { ClientError } from '../client-error.js';
import { Entry } from '../entry.js';
import { bytesOf, type Key, type Value } from '../key-space.js';
import { del, get, type Operation, put, type PutOptions } from '../operations.js';
import { REQUEST_OPTIONS, warnAboutUnknownOptions } from '../option-names.js';
import { when } from '../transaction.js';
import type { Basis } from './basis.js';
import { pauseAfterConflict } from './retry.js';

/** Runs that begin with what the one before found. */
const GROUND_RUNS = 2;

interface Read {
  readonly key: Key;
  readonly entry: Promise<Entry | null>;
}

interface Write {
  readonly operation: Operation;
  /** What a later read of the same run sees. */
  readonly entry: Entry | null;
}

/** What is known of the store before a run: where the last one failed, and what was there. */
interface Ground {
  readonly revision: Promise<number>;
  readonly entries: ReadonlyMap<string, Entry | null>;
}

/** One run. Nothing is stored before its function has ended. */
export class Tx {
  readonly #basis: Basis;
  readonly #options: RequestOptions;
  #ground: Ground | null;
  readonly #reads = new Map<string, Read>();
  readonly #writes = new Map<string, Write>();

  /** @internal */
  constructor(basis: Basis, options: RequestOptions, ground: Ground | null) {
    this.#basis = basis;
    this.#options = options;
    this.#ground = ground;
  }

  /** The entry, or null where there is no such key. What this run wrote has revision 0. */
  get(key: Key): Promise<Entry | null> {
    const id = toByteString(bytesOf(key));
    const written = this.#writes.get(id);
    if (written !== undefined) return Promise.resolve(written.entry);
    const known = this.#reads.get(id);
    if (known !== undefined) return known.entry;
    const entry = this.#read(id, key);
    // Whoever asks for several and fails by the first never hears of the others.
    entry.catch(() => {});
    this.#reads.set(id, { key, entry });
    return entry;
  }

  put(key: Key, value: Value, options: Omit<PutOptions, 'previous'> = {}): void {
    const name = bytesOf(key);
    const row = { key: name, value: bytesOf(value), createRevision: 0, modRevision: 0 };
    this.#writes.set(toByteString(name), {
      operation: put(key, value, options),
      entry: new Entry(name, { ...row, version: 0, lease: 0n }),
    });
  }

  delete(key: Key): void {
    this.#writes.set(toByteString(bytesOf(key)), { operation: del(key), entry: null });
  }

  /**
   * Stores what was written if all that was read is as it was; null: it is done. Else what is there now,
   * for the next run. A run that only read has nothing to store, and saw one revision: it is done as well.
   * @internal
   */
  async commit(): Promise<Ground | null> {
    if (this.#writes.size === 0) return null;
    const ids = [...this.#reads.keys()];
    const reads = [...this.#reads.values()];
    const entries = await Promise.all(reads.map(({ entry }) => entry));
    const { succeeded, revision, results } = await this.#basis.kv.txn(
      {
        if: reads.map(({ key }, i) => when(key).revision.is(entries[i]?.revision ?? 0)),
        do: [...this.#writes.values()].map(({ operation }) => operation),
        else: reads.map(({ key }) => get(key)),
      },
      this.#options,
    );
    if (succeeded) return null;
    const found = ids.map((id, i) => [id, results[i] ?? null] as const);
    return { revision: Promise.resolve(revision), entries: new Map(found) };
  }

  async #read(id: string, key: Key): Promise<Entry | null> {
    const { kv } = this.#basis;
    if (this.#ground === null) {
      const first = kv.list(key, { ...this.#options, limit: 1 });
      const revision = first.then((answer) => answer.revision);
      revision.catch(() => {});
      this.#ground = { revision, entries: new Map() };
      return (await first).entries[0] ?? null;
    }
    const { entries, revision } = this.#ground;
    const known = entries.get(id);
    if (known !== undefined) return known;
    return kv.get(key, { ...this.#options, revision: await revision });
  }
}

/**
 * Runs `work` until what it wrote is stored; see the head of this file. It may run several times, so it
 * should do nothing else. Rejects with what `work` throws, then nothing is stored; with code `conflict`
 * after many runs.
 */
export async function transact<R>(
  basis: Basis,
  work: (tx: Tx) => R | Promise<R>,
  options: RequestOptions = {},
): Promise<R> {
  warnAboutUnknownOptions('transact()', options, REQUEST_OPTIONS);
  let ground: Ground | null = null;
  for (let conflicts = 1; ; conflicts++) {
    const tx = new Tx(basis, options, ground);
    try {
      const result = await work(tx);
      ground = await tx.commit();
      if (ground === null) return result;
    } catch (error) {
      // So slow a run that its revision is forgotten.
      if (!(error instanceof ClientError && error.code === 'compacted')) throw error;
      ground = null;
    }
    await pauseAfterConflict(conflicts, options.signal);
    // Behind longer pauses what was there then is old.
    if (conflicts >= GROUND_RUNS) ground = null;
  }
}
