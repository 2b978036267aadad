/**
 * Writes the JSON of keys for lists and events, without converting their bytes to strings.
 *
 * Bytes that are not UTF-8 go into a `...Base64` field. Text is escaped like `quoteText` does, and so is
 * U+0085, which Python's `splitlines` takes for the end of a line.
 */
import { isUtf8 } from 'node:buffer';
import { announcePart, quoteText } from '@conclave/base';
import type { KeyValue } from '@conclave/wire';

/** The names, punctuation and revision of an entry, and the lines of its event. */
const ENTRY_BYTES = 72;
/** A `\uXXXX`. */
const ESCAPE_BYTES_MAX = 6;
/** The escape of each ASCII character that has one. */
const ESCAPES = Array.from({ length: 0x80 }, (_, code) => {
  const escape = quoteText(String.fromCharCode(code)).slice(1, -1);
  return escape.length > 1 ? escape : '';
});
const [PLAIN, OTHER, BACKSLASH] = [0, 1, 0x5c];
/** For each byte, the character after the backslash of its short escape, or else `PLAIN` or `OTHER`. */
const ESCAPE_LETTERS = Uint8Array.from({ length: 0x100 }, (_, byte) => {
  const escape = ESCAPES[byte];
  return escape === '' ? PLAIN : escape?.length === 2 ? escape.charCodeAt(1) : OTHER;
});
const BYTEWISE_BYTES = 16;
/** Whether each pair of bytes is ASCII without an escape. */
const PLAIN_PAIRS = new Uint8Array(1 << 16);
for (let first = 0; first < 0x80; first++) {
  for (let second = 0; second < 0x80; second++)
    PLAIN_PAIRS[(first << 8) | second] = Number(!ESCAPES[first] && !ESCAPES[second]);
}

const viewOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);

export class JsonWriter {
  #out: Buffer;
  #view: DataView;
  #at = 0;
  /** The buffer of the last text, which the keys and values of one response share. */
  #source: DataView = new DataView(new ArrayBuffer(0));

  /** Allocates enough for `entries`, unless they have many escapes. */
  constructor(entries: readonly KeyValue[]) {
    let bytes = 2 * ENTRY_BYTES;
    for (const { key, value } of entries) bytes += ENTRY_BYTES + key.length + value.length;
    this.#out = allocate(bytes);
    this.#view = viewOf(this.#out);
  }

  ascii(text: string): this {
    this.#reserve(text.length);
    const out = this.#out;
    let at = this.#at;
    for (let i = 0; i < text.length; i++) out[at++] = text.charCodeAt(i);
    this.#at = at;
    return this;
  }

  entry({ key, value, modRevision }: KeyValue): this {
    return this.#field('{"key', key).#field(',"value', value).#revision(modRevision);
  }

  deletion({ key, modRevision }: KeyValue): this {
    return this.#field('{"key', key).#revision(modRevision);
  }

  folder(name: Uint8Array): this {
    return this.#field('{"key', name).ascii('}');
  }

  /** The result retains little more than its length, by which caches and backlogs count it. */
  finish(): Buffer {
    const written = this.#out.subarray(0, this.#at);
    if (this.#out.length <= 1.25 * this.#at) return written;
    const exact = allocate(this.#at);
    exact.set(written);
    return exact;
  }

  #revision(revision: number): this {
    return this.ascii(',"revision":').ascii(String(revision)).ascii('}');
  }

  /** `start` ends with the field's name, without the closing quote. */
  #field(start: string, bytes: Uint8Array): this {
    const nameEnd = this.ascii(start).#at;
    if (this.ascii('":"').#text(bytes)) return this.ascii('"');
    this.#at = nameEnd;
    const base64 = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
    this.ascii('Base64":"').#reserve(base64.length);
    this.#at += this.#out.write(base64, this.#at, 'latin1');
    return this.ascii('"');
  }

  /** Returns false if the bytes are not UTF-8. */
  #text(bytes: Uint8Array): boolean {
    const { length, buffer, byteOffset } = bytes;
    if (this.#source.buffer !== buffer) this.#source = new DataView(buffer);
    const source = this.#source;
    let isValid = false;
    this.#reserve(length);
    let [out, view, at] = [this.#out, this.#view, this.#at];
    for (let i = 0; i < length;) {
      for (; i + 4 <= length; i += 4, at += 4) {
        const word = source.getInt32(byteOffset + i, true);
        if ((PLAIN_PAIRS[word & 0xffff]! & PLAIN_PAIRS[word >>> 16]!) === 0) break;
        view.setInt32(at, word, true);
      }
      // Text with one escape tends to have more, and the loop above would stop at each.
      for (const end = Math.min(length, i + BYTEWISE_BYTES); i < end;) {
        const byte = bytes[i]!;
        const letter = ESCAPE_LETTERS[byte]!;
        if (letter === PLAIN) {
          out[at++] = byte;
          i++;
          continue;
        }
        if (at + ESCAPE_BYTES_MAX + length - i > out.length) {
          this.#at = at;
          this.#reserve(ESCAPE_BYTES_MAX + length - i);
          [out, view] = [this.#out, this.#view];
        }
        if (letter !== OTHER) {
          out[at++] = BACKSLASH;
          out[at++] = letter;
          i++;
          continue;
        }
        if (byte >= 0x80 && !(isValid ||= isUtf8(bytes))) return false;
        const escape = byte < 0x80 ? ESCAPES[byte]! : lineEndAt(bytes, i);
        if (escape === '') out[at++] = byte;
        for (let j = 0; j < escape.length; j++) out[at++] = escape.charCodeAt(j);
        i += byte < 0x80 || escape === '' ? 1 : byte === 0xc2 ? 2 : 3;
      }
    }
    this.#at = at;
    return true;
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes <= this.#out.length) return;
    const larger = allocate(Math.ceil(1.25 * (this.#at + bytes)));
    this.#out.copy(larger, 0, 0, this.#at);
    this.#out = larger;
    this.#view = viewOf(larger);
  }
}

/** Not from Node's pool, in which a cached result would retain the discarded buffers around it. */
function allocate(bytes: number): Buffer {
  announcePart(bytes);
  return Buffer.allocUnsafeSlow(bytes);
}

/** Returns the escape if U+0085, U+2028 or U+2029 starts at `at`, and otherwise an empty string. */
function lineEndAt(bytes: Uint8Array, at: number): string {
  if (bytes[at] === 0xc2) return bytes[at + 1] === 0x85 ? '\\u0085' : '';
  if (bytes[at] !== 0xe2 || bytes[at + 1] !== 0x80) return '';
  return bytes[at + 2] === 0xa8 ? '\\u2028' : bytes[at + 2] === 0xa9 ? '\\u2029' : '';
}
