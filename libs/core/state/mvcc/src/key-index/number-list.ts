/**
 * A list of safe integers that grows at its end and is cut at its start.
 *
 * A short list is an array, because a typed array has about 300 bytes of overhead. A longer one is outside
 * the heap, with four bytes for a number. It is divided into blocks, so no change copies much of it.
 */
import { TYPED_ARRAY, type Tally } from '@conclave/memory';

export type NumberList = number[] | LongList;

/** 13 older versions. Below that, a typed array saves no memory, and its frequent growth slows writes. */
const SHORT_LENGTH_MAX = 52;
const BLOCK_BITS = 12;
const BLOCK_LENGTH = 2 ** BLOCK_BITS;
/** A list has at most this part of its length as spare capacity. */
const GROWTH = 1 / 4;

/** A block becomes a `Float64Array` when it receives a number that needs more than 32 bits. */
type Block = Int32Array | Float64Array;

const NO_BLOCK = new Int32Array(0);

class LongList {
  length = 0;
  /** The capacity of the blocks. */
  bytes = 0;
  /** All except the last have `BLOCK_LENGTH` numbers. */
  readonly blocks: Block[] = [NO_BLOCK];
  /** The position of the first number in the first block. */
  #start = 0;

  constructor(capacity: number) {
    this.#resize(0, capacity, false);
  }

  at(i: number): number {
    const at = this.#start + i;
    return (this.blocks[at >>> BLOCK_BITS] as Block)[at % BLOCK_LENGTH] as number;
  }

  push(value: number): void {
    const at = this.#start + this.length++;
    const number = at >>> BLOCK_BITS;
    const offset = at % BLOCK_LENGTH;
    let block = this.blocks[number] ?? NO_BLOCK;
    const widens = (value | 0) !== value && block instanceof Int32Array;
    if (offset === block.length || widens)
      block = this.#resize(number, offset + GROWTH * this.length, widens);
    block[offset] = value;
  }

  cut(n: number): void {
    this.length -= n;
    this.#start += n;
    for (const block of this.blocks.splice(0, this.#start >>> BLOCK_BITS))
      this.bytes -= block.byteLength;
    this.#start %= BLOCK_LENGTH;
  }

  #resize(number: number, capacity: number, widens: boolean): Block {
    const old = this.blocks[number] ?? NO_BLOCK;
    const length = Math.max(old.length, Math.min(BLOCK_LENGTH, Math.ceil(capacity)));
    const isWide = widens || old instanceof Float64Array;
    const block = isWide ? new Float64Array(length) : new Int32Array(length);
    block.set(old);
    this.bytes += block.byteLength - old.byteLength;
    return (this.blocks[number] = block);
  }
}

export function numberAt(list: NumberList, i: number): number {
  return Array.isArray(list) ? (list[i] as number) : list.at(i);
}

/** Returns the list to which the caller can push `count` more numbers. */
export function withRoom(list: NumberList, count: number): NumberList {
  const length = list.length + count;
  return length > SHORT_LENGTH_MAX && Array.isArray(list) ? copyOf(list, 0, length) : list;
}

/** Returns the list without its first `n` numbers, or null if none remain. */
export function withoutFirst(list: NumberList, n: number): NumberList | null {
  const length = list.length - n;
  if (length <= 0) return null;
  if (Array.isArray(list)) return list.slice(n);
  if (length <= BLOCK_LENGTH) return copyOf(list, n, length);
  list.cut(n);
  return list;
}

function copyOf(list: NumberList, from: number, capacity: number): NumberList {
  const copy: NumberList = capacity > SHORT_LENGTH_MAX ? new LongList(capacity) : [];
  for (let i = from; i < list.length; i++) copy.push(numberAt(list, i));
  return copy;
}

const ARRAY_BYTES = 48;
const LONG_LIST_BYTES = 120;

/** Adds the memory of a list to `total`, or subtracts it if `sign` is -1. */
export function countList(list: NumberList | null, total: Tally, sign: number): void {
  if (list === null) return;
  const { length } = list;
  if (Array.isArray(list)) {
    // V8 adds half of an array's length and 16 elements when it grows.
    total.heapBytes += sign * (ARRAY_BYTES + 8 * (length <= 4 ? length : length <= 23 ? 23 : 52));
  } else {
    const blocks = list.blocks.length;
    total.heapBytes += sign * (LONG_LIST_BYTES + blocks * TYPED_ARRAY.heapBytes);
    total.nativeBytes += sign * (list.bytes + blocks * TYPED_ARRAY.nativeBytes);
  }
}
