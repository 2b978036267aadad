/** What whoever reads a file hands in, and gets. */

/** The file. What `read` throws goes to whoever asked. */
export interface BoltBytes {
  /** Of the file. What is behind the database in it (a snapshot's SHA-256) is not looked at. */
  readonly length: number;
  /** `length` bytes from `at` on, within the file; nobody changes them afterwards. */
  read(at: number, length: number): Uint8Array;
}

export interface BoltRow {
  /** Views into what was read: a row that is kept holds its page. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface BoltBucket {
  /** 0: the bucket is so small that its only page is `inline`. */
  readonly rootPage: number;
  readonly inline: Uint8Array | null;
}

export interface BoltRefusal {
  readonly ok: false;
  /** For the operator, to go on from "FILE is refused: ". */
  readonly text: string;
}

export type BoltResult<T> = { readonly ok: true; readonly value: T } | BoltRefusal;
