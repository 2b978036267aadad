import { type BlobStore, decodeUtf8, encodeUtf8 } from '@conclave/base';

/**
 * How a table lies in its file: the line `head`, then for each member a line with its id in hex, a
 * space, and what is known of it.
 */
export interface TableFormat<V> {
  readonly file: string;
  readonly head: string;
  /** Of what stands behind the id; its groups go to `read`. */
  readonly value: RegExp;
  read(match: RegExpExecArray): V;
  write(value: V): string;
}

/** Something about each other member, kept in one small file below `member/peers`. */
export class KeptTable<V> {
  readonly rows = new Map<bigint, V>();
  readonly #format: TableFormat<V>;
  readonly #store: BlobStore;
  readonly #failed: (message: string) => void;
  #isWriting = false;
  /** Rows were set since the last writing began. */
  #isNews = false;
  /** Who waits for the writing under way, and for the one behind it. */
  #waiting: (() => void)[] = [];
  #waitingNext: (() => void)[] = [];

  /** Throws an Error that names the file if it cannot be read. */
  constructor(format: TableFormat<V>, store: BlobStore, failed: (message: string) => void) {
    this.#format = format;
    this.#store = store;
    this.#failed = failed;
    const bytes = store.readSync(format.file);
    if (bytes === null) return;
    const [head, ...lines] = decodeUtf8(bytes).trimEnd().split('\n');
    const name = `member/peers/${format.file}`;
    if (head !== format.head) throw new Error(`${name}: unknown format "${head}"`);
    for (const line of lines) {
      const [, id, rest = ''] = /^([\da-f]{1,16}) (.*)$/.exec(line) ?? [];
      const value = format.value.exec(rest);
      if (id === undefined || value === null) throw new Error(`${name}: corrupt line "${line}"`);
      this.rows.set(BigInt(`0x${id}`), format.read(value));
    }
  }

  set(id: bigint, value: V): void {
    this.rows.set(id, value);
    this.#isNews = true;
    if (!this.#isWriting) this.#write();
  }

  /** Runs `done` once all that was set is durable: at once, if it is. */
  whenKept(done: () => void): void {
    if (!this.#isWriting) done();
    else if (this.#isNews) this.#waitingNext.push(done);
    else this.#waiting.push(done);
  }

  #write(): void {
    const { file, head, write } = this.#format;
    this.#isWriting = true;
    this.#isNews = false;
    this.#waiting = this.#waitingNext;
    this.#waitingNext = [];
    const lines = [...this.rows].map(([id, value]) => `${id.toString(16)} ${write(value)}`);
    const bytes = encodeUtf8(`${[head, ...lines].join('\n')}\n`);
    this.#store.replace(file, bytes, (failure) => {
      if (failure !== null) {
        return this.#failed(`cannot write member/peers/${file}: ${failure.message}`);
      }
      const kept = this.#waiting;
      this.#isWriting = false;
      for (const done of kept) done();
      if (this.#isNews && !this.#isWriting) this.#write();
    });
  }
}
