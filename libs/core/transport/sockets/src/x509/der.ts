/** DER (ITU-T X.690) and PEM. The reader rejects indefinite and non-minimal lengths, as Go does. */

export const Tag = {
  BOOLEAN: 0x01,
  INTEGER: 0x02,
  BIT_STRING: 0x03,
  OCTET_STRING: 0x04,
  OID: 0x06,
  UTF8_STRING: 0x0c,
  NUMERIC_STRING: 0x12,
  PRINTABLE_STRING: 0x13,
  T61_STRING: 0x14,
  IA5_STRING: 0x16,
  UTC_TIME: 0x17,
  GENERALIZED_TIME: 0x18,
  BMP_STRING: 0x1e,
  SEQUENCE: 0x30,
  SET: 0x31,
  /** Add the field number: `[1] IMPLICIT` of a primitive type is `PRIMITIVE + 1`. */
  PRIMITIVE: 0x80,
  CONSTRUCTED: 0xa0,
} as const;

export interface DerElement {
  readonly tag: number;
  readonly content: Buffer;
  /** The whole encoding, including tag and length. */
  readonly raw: Buffer;
}

/** Reads consecutive elements. Every method throws on malformed input. */
export class DerReader {
  #rest: Buffer;

  constructor(bytes: Buffer) {
    this.#rest = bytes;
  }

  get isEmpty(): boolean {
    return this.#rest.length === 0;
  }

  next(expectedTag?: number): DerElement {
    const bytes = this.#rest;
    const [tag, first] = [bytes[0], bytes[1]];
    if (tag === undefined || first === undefined) throw new Error('truncated DER element');
    if ((tag & 0x1f) === 0x1f || (expectedTag !== undefined && tag !== expectedTag)) {
      throw new Error(`unexpected DER tag 0x${tag.toString(16)}`);
    }
    let [start, length] = [2, first];
    if (first >= 0x80) {
      const size = first & 0x7f;
      start += size;
      length = size >= 1 && size <= 4 && start <= bytes.length ? bytes.readUIntBE(2, size) : 0;
      if (length < 0x80 || bytes[2] === 0) throw new Error('invalid DER length');
    }
    const end = start + length;
    if (end > bytes.length) throw new Error('truncated DER element');
    this.#rest = bytes.subarray(end);
    return { tag, content: bytes.subarray(start, end), raw: bytes.subarray(0, end) };
  }

  /** Consumes the next element only if it has this tag. */
  optional(tag: number): Buffer | null {
    return this.#rest[0] === tag ? this.next().content : null;
  }

  /** Returns a reader for the content of the next element. */
  enter(tag: number = Tag.SEQUENCE): DerReader {
    return new DerReader(this.next(tag).content);
  }

  /** Calls `read` until no element is left. Each call must consume at least one element. */
  each<T>(read: (reader: DerReader) => T): T[] {
    const results: T[] = [];
    while (!this.isEmpty) results.push(read(this));
    return results;
  }

  /** Returns the encoded object identifier in hexadecimal. */
  oid(): string {
    const { content } = this.next(Tag.OID);
    // Padding would give one identifier two encodings, of which only one is recognized.
    const isPadded = content.some((byte, i) => byte === 0x80 && (content[i - 1] ?? 0) < 0x80);
    if (isPadded || (content.at(-1) ?? 0x80) >= 0x80)
      throw new Error('invalid DER object identifier');
    return content.toString('hex');
  }

  /** Returns the bytes of a BIT STRING, whose unused bits must be zero. */
  bits(): Buffer {
    const { content } = this.next(Tag.BIT_STRING);
    const [unused, bytes] = [content[0] ?? 8, content.subarray(1)];
    if (unused > 7 || (bytes.at(-1) ?? 0xff) % 2 ** unused !== 0)
      throw new Error('invalid DER bit string');
    return bytes;
  }

  /** Reads a `BOOLEAN DEFAULT FALSE`. */
  flag(): boolean {
    const value = this.optional(Tag.BOOLEAN)?.toString('hex') ?? '00';
    if (value !== '00' && value !== 'ff') throw new Error('invalid DER boolean');
    return value === 'ff';
  }
}

/** Decodes the content of an INTEGER that must not be negative. */
export function unsigned(content: Buffer): bigint {
  const [first = 0xff, second = 0xff] = content;
  if (first >= 0x80 || (first === 0 && second < 0x80)) {
    throw new Error('negative or invalid DER integer');
  }
  return BigInt(`0x${content.toString('hex')}`);
}

/** Returns the bytes of every PEM block whose label matches the regular expression `label`. */
export function pemBlocks(pem: string | Uint8Array, label: string): Buffer[] {
  const text = typeof pem === 'string' ? pem : Buffer.from(pem).toString('latin1');
  // A block that is commented out does not start at the beginning of a line.
  const start = '^(?:\\uFEFF|\\xEF\\xBB\\xBF)?-----BEGIN';
  const block = new RegExp(`${start} ${label}-----([A-Za-z0-9+/=\\s]+)-----END `, 'gm');
  return [...text.matchAll(block)].map(([, base64 = '']) => Buffer.from(base64, 'base64'));
}

export function encodePem(label: string, bytes: Buffer): string {
  const lines = bytes.toString('base64').replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

/** Encodes an element whose content is `parts`. */
export function encodeDer(tag: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const content = Buffer.concat(parts.map((part) => Buffer.from(part)));
  const { length } = content;
  const digits: number[] = [];
  for (let rest = length; rest > 0; rest >>>= 8) digits.unshift(rest & 0xff);
  const long = [0x80 + digits.length, ...digits];
  return Buffer.concat([Buffer.from([tag, ...(length < 0x80 ? [length] : long)]), content]);
}
