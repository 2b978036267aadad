import { type BlobStore, decodeUtf8, encodeUtf8, ConclaveError } from '@conclave/base';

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

type TableStore = Pick<BlobStore, 'readSync' | 'replace'>;

/** One value per peer, persisted in a small file in `member/peers`. */
export class PeerTable<V> {
  readonly rows = new Map<bigint, V>();
  readonly #format: PeerTableFormat<V>;
  readonly #store: TableStore;
  readonly #failed: (message: string) => void;
  #isWriting = false;
  /** Whether rows were set since the last write started. */
  #isDirty = false;
  /** Callbacks that wait for the write in flight, and for the one after it. */
  #waiting: (() => void)[] = [];
  #waitingNext: (() => void)[] = [];

  /** Throws `corrupt` or `unknown-format`, with the name of the file. */
  constructor(format: PeerTableFormat<V>, store: TableStore, failed: (message: string) => void) {
    this.#format = format;
    this.#store = store;
    this.#failed = failed;
    const bytes = store.readSync(format.file);
    if (bytes === null) return;
    // The file is ASCII, and damage can make it invalid UTF-8.
    const [header = '', ...lines] = decodeUtf8(bytes.map((byte) => Math.min(byte, 0x7f)))
      .trimEnd()
      .split('\n');
    const name = `member/peers/${format.file}`;
    if (header !== format.header) {
      const isOtherVersion = header.replace(/\d+$/, '1') === format.header.replace(/\d+$/, '1');
      if (isOtherVersion)
        throw new ConclaveError('unknown-format', `${name}: unknown format "${header}"`);
      throw new ConclaveError('corrupt', `${name}: corrupt header`);
    }
    for (const line of lines) {
      const [, id, rest = ''] = /^([\da-f]{1,16}) (.*)$/.exec(line) ?? [];
      const value = format.value.exec(rest);
      if (id === undefined || value === null)
        throw new ConclaveError('corrupt', `${name}: corrupt line "${line}"`);
      this.rows.set(BigInt(`0x${id}`), format.read(value));
    }
  }

  set(id: bigint, value: V): void {
    this.rows.set(id, value);
    this.#changed();
  }

  delete(id: bigint): void {
    if (this.rows.delete(id)) this.#changed();
  }

  #changed(): void {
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

/** The file `member/peers/known`, with an incarnation in hex per member. */
export const INCARNATIONS_FORMAT: PeerTableFormat<bigint> = {
  file: 'known',
  header: 'conclave-peers 1',
  value: /^[\da-f]+$/,
  read: ([text]) => BigInt(`0x${text}`),
  write: (incarnation) => incarnation.toString(16),
};
/** Far more than a cluster has, because removed members stay listed. */
const PEERS_MAX = 1_000;

/**
 * Records each peer's incarnation (a random 64-bit ID of its data directory) at its first
 * connection, durably and before the peer is admitted. This detects a member whose directory was
 * wiped.
 */
export class Incarnations {
  readonly #table: PeerTable<bigint>;

  /** Throws an error that names the file if it cannot be read. */
  constructor(store: BlobStore, failed: (message: string) => void) {
    this.#table = new PeerTable(INCARNATIONS_FORMAT, store, failed);
  }

  of(id: bigint): bigint | null {
    return this.#table.rows.get(id) ?? null;
  }

  /**
   * Records an incarnation unless `id` already has one, and calls `done` once the table is durable.
   */
  learn(id: bigint, incarnation: bigint, done: () => void): void {
    const { rows } = this.#table;
    if (!rows.has(id) && rows.size >= PEERS_MAX) return done();
    if (!rows.has(id)) this.#table.set(id, incarnation);
    this.#table.whenDurable(done);
  }
}
