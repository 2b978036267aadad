/**
 * CRC-32C (Castagnoli) as in RFC 3720 appendix B.4, using slicing-by-8. A program can register a
 * native implementation for large inputs, which changes only the speed.
 */
const POLYNOMIAL = 0x82f6_3b78;

const TABLES: readonly Uint32Array[] = makeTables();

function makeTables(): Uint32Array[] {
  const tables = Array.from({ length: 8 }, () => new Uint32Array(256));
  const first = tables[0] as Uint32Array;
  for (let n = 0; n < 256; n++) {
    let c = n;
    for (let k = 0; k < 8; k++) c = c & 1 ? (c >>> 1) ^ POLYNOMIAL : c >>> 1;
    first[n] = c >>> 0;
  }
  for (let t = 1; t < 8; t++) {
    const before = tables[t - 1] as Uint32Array;
    const here = tables[t] as Uint32Array;
    for (let n = 0; n < 256; n++) {
      const c = before[n] as number;
      here[n] = ((first[c & 255] as number) ^ (c >>> 8)) >>> 0;
    }
  }
  return tables;
}

const [T0, T1, T2, T3, T4, T5, T6, T7] = TABLES as unknown as [
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
  Uint32Array,
];

/** A native call costs about 250 ns, as much as 200 bytes cost in JavaScript. */
const NATIVE_BYTES_MIN = 256;
/** Loading an addon takes milliseconds, which a process with little data would never recover. */
const BYTES_BEFORE_LOAD = 1024 * 1024;

export type NativeCrc32c = (bytes: Uint8Array, previous: number) => number;

let native: NativeCrc32c | null = null;
let loadNative: (() => NativeCrc32c | null) | null = null;
let bytesUntilLoad = 0;

/**
 * Registers a native implementation for this thread. `load` is called at most once, when large
 * inputs have added up to 1 MiB. It returns null if the implementation is unavailable.
 */
export function registerNativeCrc32c(load: () => NativeCrc32c | null): void {
  native = null;
  loadNative = load;
  bytesUntilLoad = BYTES_BEFORE_LOAD;
}

/** Returns the unsigned checksum of `bytes[lo, hi)`, continuing from the checksum `previous`. */
export function crc32c(bytes: Uint8Array, previous = 0, lo = 0, hi = bytes.length): number {
  const length = hi - lo;
  if (length < NATIVE_BYTES_MIN) return portableCrc32c(bytes, previous, lo, hi);
  if (loadNative !== null) {
    bytesUntilLoad -= length;
    if (bytesUntilLoad <= 0) {
      native = loadNative();
      loadNative = null;
    }
  }
  if (native === null || hi > bytes.length) return portableCrc32c(bytes, previous, lo, hi);
  // `subarray` is several times slower on a Node.js Buffer.
  const range =
    length === bytes.length && lo === 0
      ? bytes
      : new Uint8Array(bytes.buffer, bytes.byteOffset + lo, length);
  return native(range, previous >>> 0);
}

function portableCrc32c(bytes: Uint8Array, previous: number, lo: number, hi: number): number {
  let c = ~previous;
  let i = lo;
  for (const end = hi - 7; i < end; i += 8) {
    const a =
      c ^
      ((bytes[i] as number) |
        ((bytes[i + 1] as number) << 8) |
        ((bytes[i + 2] as number) << 16) |
        ((bytes[i + 3] as number) << 24));
    c =
      (T7[a & 255] as number) ^
      (T6[(a >>> 8) & 255] as number) ^
      (T5[(a >>> 16) & 255] as number) ^
      (T4[a >>> 24] as number) ^
      (T3[bytes[i + 4] as number] as number) ^
      (T2[bytes[i + 5] as number] as number) ^
      (T1[bytes[i + 6] as number] as number) ^
      (T0[bytes[i + 7] as number] as number);
  }
  for (; i < hi; i++) c = (T0[(c ^ (bytes[i] as number)) & 255] as number) ^ (c >>> 8);
  return ~c >>> 0;
}

/** The polynomial 1 in reflected bit order. */
const ONE = 0x8000_0000;

/** Multiplies two reflected polynomials modulo the CRC-32C polynomial. */
function multiply(a: number, b: number): number {
  let product = 0;
  let factor = b | 0;
  for (let rest = a | 0; rest !== 0; rest <<= 1) {
    product ^= factor & (rest >> 31);
    factor = (factor >>> 1) ^ (POLYNOMIAL & -(factor & 1));
  }
  return product;
}

/** SHIFTS[i] is x to the power of 8 * 2^i. */
const SHIFTS: readonly number[] = makeShifts();

function makeShifts(): number[] {
  // x^8
  const shifts = [0x0080_0000];
  while (shifts.length < 53) {
    const last = shifts[shifts.length - 1] as number;
    shifts.push(multiply(last, last));
  }
  return shifts;
}

/** Caches `shiftOf` for short lengths. 0 means not computed, because no shift is 0. */
const SHORT_SHIFTS = new Int32Array(32 * 1024);

/** Returns x to the power of 8 * `length`. */
function shiftOf(length: number): number {
  let shift = ONE;
  for (let i = 0, rest = length; rest > 0; i++, rest = Math.floor(rest / 2)) {
    if (rest % 2 === 1) shift = multiply(SHIFTS[i] as number, shift);
  }
  return shift;
}

/**
 * Returns the checksum of two concatenated buffers from their checksums and the `length` of the
 * second. Takes O(log length) time.
 */
export function joinCrc32c(first: number, second: number, length: number): number {
  const isShort = length < SHORT_SHIFTS.length;
  const shift = isShort ? (SHORT_SHIFTS[length] ||= shiftOf(length)) : shiftOf(length);
  return (multiply(shift, first) ^ second) >>> 0;
}
