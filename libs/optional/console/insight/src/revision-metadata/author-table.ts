/**
 * The distinct authors of a segment, packed in the encoding of the file. Every new client address
 * adds authors, and as objects in a map they would need six times the memory.
 */
import { assert, crc32c, decodeUtf8, utf8Length, writeUtf8 } from '@conclave/base';
import { VarintReader, writeVarint } from '@conclave/mvcc';

/** An author's index is stored in 16 bits. */
export const AUTHORS_MAX = 65_535;
const SLOTS = 2 * (AUTHORS_MAX + 1);
/** Bounds a lookup. An author that finds no free slot is stored again when it next writes. */
const PROBES_MAX = 32;
const VARINT_BYTES_MAX = 5;

export interface RevisionAuthor {
  /** Empty if authentication was disabled or the cluster made the change itself. */
  readonly user: string;
  /**
   * The client's host, followed by `gateway NAME` if it used one. Empty if another member received
   * the request.
   */
  readonly client: string;
  /** The name used in metrics, such as `Put`, `Txn` or `LeaseExpire`. */
  readonly operation: string;
}

export class AuthorTable {
  #bytes = new Uint8Array(0);
  /** The offset of each author in `#bytes`, followed by the end of the last. */
  readonly #offsets = [0];
  /** A hash table with linear probing. A slot holds an author's index plus 1, or 0 if it is free. */
  readonly #slots = new Uint16Array(SLOTS);

  get length(): number {
    return this.#offsets.length - 1;
  }

  at(index: number): RevisionAuthor {
    return readAuthor(new VarintReader(this.#bytes, this.#offset(index))) as RevisionAuthor;
  }

  /** Returns a view of the encoded authors from `index` on. */
  encodedFrom(index: number): Uint8Array {
    return this.#bytes.subarray(this.#offset(index), this.#offset(this.length));
  }

  /** Returns the author's index, and adds the author if it is new. */
  intern(author: RevisionAuthor): number {
    const index = this.push(author);
    if (index < this.length - 1) this.#offsets.pop();
    return index;
  }

  /** Appends the author even if it is known. Returns the index of its first occurrence. */
  push({ user, client, operation }: RevisionAuthor): number {
    const index = this.length;
    assert(index < AUTHORS_MAX, 'AuthorTable: not full');
    const start = this.#offset(index);
    const end = this.#write(operation, this.#write(client, this.#write(user, start)));
    this.#offsets.push(end);
    const hash = crc32c(this.#bytes, 0, start, end);
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const slot = (hash + probe) & (SLOTS - 1);
      const other = (this.#slots[slot] ||= index + 1) - 1;
      if (this.#equals(other, start, end)) return other;
    }
    return index;
  }

  #offset(index: number): number {
    return this.#offsets[index] as number;
  }

  /** No encoded author is a prefix of another, so the lengths need no comparison. */
  #equals(index: number, start: number, end: number): boolean {
    const bytes = this.#bytes;
    let at = this.#offset(index);
    for (let i = start; i < end; i++) if (bytes[i] !== bytes[at++]) return false;
    return true;
  }

  /** Returns the offset after the text. */
  #write(text: string, at: number): number {
    const length = utf8Length(text);
    const needed = at + VARINT_BYTES_MAX + length;
    if (needed > this.#bytes.length) {
      const grown = new Uint8Array(needed + (needed >> 2));
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    const start = writeVarint(this.#bytes, at, length);
    writeUtf8(text, this.#bytes, start);
    return start + length;
  }
}

/** Returns null if the author is truncated. */
export function readAuthor(reader: VarintReader): RevisionAuthor | null {
  const user = readString(reader);
  const client = readString(reader);
  const operation = readString(reader);
  if (user === null || client === null || operation === null) return null;
  return { user, client, operation };
}

function readString(reader: VarintReader): string | null {
  const end = reader.next() + reader.at;
  if (!(end <= reader.bytes.length)) return null;
  const text = decodeUtf8(reader.bytes, reader.at, end);
  reader.at = end;
  return text;
}
