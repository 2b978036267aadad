/** Protobuf varints for non-negative safe integers and 64-bit IDs. */

/** Returns the encoded size of `n`, an integer in [0, 2^53). */
export function varintSize(n: number): number {
  let size = 1;
  while (n >= 128) {
    n = n < 0x80000000 ? n >>> 7 : Math.floor(n / 128);
    size++;
  }
  return size;
}

/** Writes `n`, an integer in [0, 2^53), at `at` and returns the end offset. */
export function writeVarint(out: Uint8Array, at: number, n: number): number {
  while (n >= 0x80000000) {
    out[at++] = (n % 128) | 128;
    n = Math.floor(n / 128);
  }
  while (n >= 128) {
    out[at++] = (n & 127) | 128;
    n >>>= 7;
  }
  out[at++] = n;
  return at;
}

/** Returns the size of a length-delimited field with a one-byte tag. */
export function bytesFieldSize(length: number): number {
  return 1 + varintSize(length) + length;
}

/** Writes a length-delimited field at `at` and returns the end offset. */
export function writeBytesField(
  out: Uint8Array,
  at: number,
  tag: number,
  bytes: Uint8Array,
): number {
  out[at] = tag;
  const start = writeVarint(out, at + 1, bytes.length);
  out.set(bytes, start);
  return start + bytes.length;
}

/** Returns the encoded size of a 64-bit ID. Negative IDs use two's complement. */
export function idSize(id: bigint): number {
  let rest = BigInt.asUintN(64, id);
  let size = 1;
  for (; rest >= 128n; rest >>= 7n) size++;
  return size;
}

export function writeId(out: Uint8Array, at: number, id: bigint): number {
  let rest = BigInt.asUintN(64, id);
  for (; rest >= 128n; rest >>= 7n) out[at++] = Number(rest & 127n) | 128;
  out[at++] = Number(rest);
  return at;
}

/** Reads consecutive varints from a row. */
export class VarintReader {
  bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at = 0) {
    this.bytes = bytes;
    this.at = at;
  }

  get done(): boolean {
    return this.at >= this.bytes.length;
  }

  /** Returns an integer in [0, 2^53), or NaN if the varint is truncated or too large. */
  next(): number {
    let n = 0;
    let unit = 1;
    for (let i = 0; i < 8; i++) {
      const b = this.bytes[this.at++];
      if (b === undefined) return Number.NaN;
      n += (b & 127) * unit;
      if (b < 128) return n <= Number.MAX_SAFE_INTEGER ? n : Number.NaN;
      unit *= 128;
    }
    return Number.NaN;
  }
}
