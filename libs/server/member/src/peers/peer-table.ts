import { type BlobStore, decodeUtf8, encodeUtf8 } from '@conclave/base';

/**
 * The file format of a table: a header line, then one line per member with its ID in hex, a space
 * and its value.
 */
export interface PeerTableFormat<V> {
  readonly file: string;
  readonly header: string;
  /** Matches the text after the ID. The match is passed to `read`. */
  readonly value: RegExp;
  read(match: RegExpExecArray): V;
  write(value: V): string;
}

/** One value per peer, persisted in a small file in `member/peers`. */
export class PeerTable<V> {
  readonly rows = new Map<bigint, V>();
  readonly #format: PeerTableFormat<V>;
  readonly #store: BlobStore;
  readonly #failed: (message: string) => void;
  #isWriting = false;
  /** Whether rows were set since the last write started. */
  #isDirty = false;
  /** Callbacks that wait for the write in flight, and for the one after it. */
  #waiting: (() => void)[] = [];
  #waitingNext: (() => void)[] = [];

  /** Throws an error that names the file if it cannot be read. */
  constructor(format: PeerTableFormat<V>, store: BlobStore, failed: (message: string) => void) {
    this.#format = format;
    this.#store = store;
    this.#failed = failed;
    const bytes = store.readSync(format.file);
    if (bytes === null) return;
    const [header, ...lines] = decodeUtf8(bytes).trimEnd().split('\n');
    const name = `member/peers/${format.file}`;
    if (header !== format.header) throw new Error(`${name}: unknown format "${header}"`);
    for (const line of lines) {
      const [, id, rest = ''] = /^([\da-f]{1,16}) (.*)$/.exec(line) ?? [];
      const value = format.value.exec(rest);
      if (id === undefined || value === null) throw new Error(`${name}: corrupt line "${line}"`);
      this.rows.set(BigInt(`0x${id}`), format.read(value));
    }
  }

  set(id: bigint, value: V): void {
    this.rows.set(id, value);
    this.#isDirty = true;
    if (!this.#isWriting) this.#write();
  }

  /** Calls `done` once all rows are durable, which may be immediately. */
  whenDurable(done: () => void): void {
    if (!this.#isWriting) done();
    else if (this.#isDirty) this.#waitingNext.push(done);
    else this.#waiting.push(done);
  }

  #write(): void {
    const { file, header, write } = this.#format;
    this.#isWriting = true;
    this.#isDirty = false;
    this.#waiting = this.#waitingNext;
    this.#waitingNext = [];
    const lines = [...this.rows].map(([id, value]) => `${id.toString(16)} ${write(value)}`);
    const bytes = encodeUtf8(`${[header, ...lines].join('\n')}\n`);
    this.#store.replace(file, bytes, (failure) => {
      if (failure !== null) {
        return this.#failed(`cannot write member/peers/${file}: ${failure.message}`);
      }
      const callbacks = this.#waiting;
      this.#isWriting = false;
      for (const done of callbacks) done();
      if (this.#isDirty && !this.#isWriting) this.#write();
    });
  }
}
