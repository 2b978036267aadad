/**
 * The 64-bit XXH3 hash without a seed, which is the checksum of RocksDB's table blocks
 * (https://github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md). The loop over the input uses pairs of
 * 32-bit numbers, because `bigint` is several times slower.
 */
import { assertLe } from '@conclave/base';

/** A block ends in a 32-bit count, so the algorithm for shorter inputs is omitted. */
export const XXH3_BYTES_MIN = 4;

const SECRET = Buffer.from(
  'b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671fcb79e64eccc0e578825ad07dccff7221' +
    'b8084674f743248ee03590e6813a264c3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8' +
    'a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364eac5ac8334d3ebc3c581a0fffa1363eb' +
    '170ddd51b7f0da49d316552629d4689e2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e',
  'hex',
);
const PRIME32_1 = 0x9e3779b1;
const PRIME64_1 = 0x9e3779b185ebca87n;
const PRIME_MX2 = 0x9fb21c651e98df25n;
const INITIAL = BigUint64Array.of(
  0xc2b2ae3dn,
  PRIME64_1,
  0xc2b2ae3d27d4eb4fn,
  0x165667b19e3779f9n,
  0x85ebca77c2b2ae63n,
  0x85ebca77n,
  0x27d4eb2f165667c5n,
  0x9e3779b1n,
);
const STRIPE_BYTES = 64;
const BLOCK_BYTES = 1024;

const TWO_32 = 2 ** 32;
const KEYS = new DataView(SECRET.buffer, SECRET.byteOffset, SECRET.length);

/** Scratch space: eight accumulators, each with its low half first. */
const lanes = new Uint32Array(16);
const laneBytes = Buffer.from(lanes.buffer);

export function xxh3(input: Buffer): bigint {
  const { length } = input;
  assertLe(XXH3_BYTES_MIN, length, 'length of the input');
  if (length <= 8) return hashShort(input);
  let sum = BigInt(length) * PRIME64_1;
  if (length <= 16) {
    const low = keyed(input, 0, 24) ^ SECRET.readBigUInt64LE(32);
    const high = keyed(input, length - 8, 40) ^ SECRET.readBigUInt64LE(48);
    laneBytes.writeBigUInt64LE(low);
    sum = BigInt(length) + laneBytes.readBigUInt64BE() + high + fold(low * high);
  } else if (length <= 128) {
    for (let at = 0; 2 * at < length; at += 16)
      sum += mix(input, at, 2 * at) + mix(input, length - at - 16, 2 * at + 16);
  } else if (length <= 240) {
    for (let at = 0; at < 128; at += 16) sum += mix(input, at, at);
    sum = avalanche(sum) + mix(input, length - 16, 119);
    for (let at = 128; at + 16 <= length; at += 16) sum += mix(input, at, at - 125);
  } else {
    fillLanes(input);
    for (let at = 0; at < STRIPE_BYTES; at += 16) sum += mix(laneBytes, at, at + 11);
  }
  return avalanche(sum);
}

function hashShort(input: Buffer): bigint {
  const joined =
    (BigInt(input.readUInt32LE()) << 32n) | BigInt(input.readUInt32LE(input.length - 4));
  let value = joined ^ keyed(SECRET, 8, 16);
  value ^= fold(value << 49n) ^ fold(value << 24n);
  value = BigInt.asUintN(64, value * PRIME_MX2);
  value = BigInt.asUintN(64, (value ^ ((value >> 35n) + BigInt(input.length))) * PRIME_MX2);
  return value ^ (value >> 28n);
}

function fillLanes({ buffer, byteOffset, length }: Buffer): void {
  const input = new DataView(buffer, byteOffset, length);
  laneBytes.set(new Uint8Array(INITIAL.buffer));
  for (let at = 0; at < length; at += BLOCK_BYTES) {
    const bytes = Math.min(BLOCK_BYTES, length - 1 - at);
    accumulate(input, at, Math.floor(bytes / STRIPE_BYTES), 0);
    if (bytes === BLOCK_BYTES) scramble();
  }
  accumulate(input, length - STRIPE_BYTES, 1, 121);
}

function accumulate(input: DataView, start: number, stripes: number, secretAt: number): void {
  for (let lane = 0; lane < 8; lane++) {
    let sum = lanes[2 * lane] as number;
    let low = sum | 0;
    let high = (lanes[2 * lane + 1] as number) | 0;
    for (let stripe = 0; stripe < stripes; stripe++) {
      const at = start + STRIPE_BYTES * stripe;
      const keyAt = secretAt + 8 * (stripe + lane);
      const a = input.getInt32(at + 8 * lane, true) ^ KEYS.getInt32(keyAt, true);
      const b = input.getInt32(at + 8 * lane + 4, true) ^ KEYS.getInt32(keyAt + 4, true);
      const neighbor = input.getInt32(at + 8 * (lane ^ 1), true);
      sum += (a >>> 0) * (b >>> 0) + (neighbor >>> 0);
      low = (low + Math.imul(a, b) + neighbor) | 0;
      high = (high + input.getInt32(at + 8 * (lane ^ 1) + 4, true)) | 0;
    }
    setLane(lane, sum, low, high);
  }
}

function scramble(): void {
  for (let lane = 0; lane < 8; lane++) {
    const before = lanes[2 * lane + 1] as number;
    const low = (lanes[2 * lane] as number) ^ (before >>> 15) ^ KEYS.getInt32(128 + 8 * lane, true);
    const high = before ^ KEYS.getInt32(132 + 8 * lane, true);
    setLane(lane, (low >>> 0) * PRIME32_1, Math.imul(low, PRIME32_1), Math.imul(high, PRIME32_1));
  }
}

/** Stores `sum + high * 2^32`. `sum` has a rounding error below 2^20, and `low` is its exact low half. */
function setLane(lane: number, sum: number, low: number, high: number): void {
  lanes[2 * lane] = low;
  lanes[2 * lane + 1] = high + Math.round((sum - (low >>> 0)) / TWO_32);
}

function mix(input: Buffer, at: number, secretAt: number): bigint {
  return fold(keyed(input, at, secretAt) * keyed(input, at + 8, secretAt + 8));
}

function keyed(input: Buffer, at: number, secretAt: number): bigint {
  return input.readBigUInt64LE(at) ^ SECRET.readBigUInt64LE(secretAt);
}

function fold(product: bigint): bigint {
  return BigInt.asUintN(64, product) ^ (product >> 64n);
}

function avalanche(sum: bigint): bigint {
  const value = BigInt.asUintN(64, sum);
  const product = BigInt.asUintN(64, (value ^ (value >> 37n)) * 0x165667919e3779f9n);
  return product ^ (product >> 32n);
}
