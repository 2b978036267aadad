/** The inputs and results of the reader. */

/** Random access to the file. Exceptions from `read` propagate to the caller. */
export interface BoltBytes {
  /** The file size. Bytes after the database, such as a snapshot's SHA-256, are ignored. */
  readonly length: number;
  /** Reads a range within the file. The returned bytes must not be modified later. */
  read(at: number, length: number): Uint8Array;
}

export interface BoltRow {
  /** The key and value are views, so retaining a row retains its page. */
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface BoltBucket {
  /** 0 if the bucket is stored inline. */
  readonly rootPage: number;
  readonly inline: Uint8Array | null;
}

export interface BoltError {
  readonly ok: false;
  /** An operator-facing reason, to follow "cannot use FILE: ". */
  readonly text: string;
}

export type BoltResult<T> = { readonly ok: true; readonly value: T } | BoltError;
