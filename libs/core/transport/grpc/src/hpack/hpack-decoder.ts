/**
 * Decodes header blocks (RFC 7541).
 *
 * An oversized block is still decoded to its end, to keep the dynamic table synchronized. The
 * excess fields are dropped and `isTooLarge` is set. Indexed fields share their strings with the
 * table, so they allocate no memory.
 */
import { Buffer } from 'node:buffer';

import { TABLE_BYTES_DEFAULT } from '../http2/frames.js';
import { isFieldName, isFieldValue } from '../http2/header-rules.js';
import { FIELD_OVERHEAD_BYTES, DynamicTable, STATIC_COUNT, STATIC_FIELDS } from './hpack-table.js';
import { decodedBytesMax, decodeHuffman } from './huffman.js';

const SIZE_UPDATES_MAX = 2;
/** The pseudo-headers do not count against the field limit. */
const PSEUDO_FIELDS = 4;
/** No valid length or index comes close to this limit. */
const INTEGER_MAX = 0xfffffff;

export interface HeaderLimits {
  readonly headerFieldsMax: number;
  readonly headerBytesMax: number;
  readonly headerBlockBytesMax: number;
}

/** Allocates a buffer for Huffman decoding, which decoders can share. */
export function huffmanScratch(headerBlockBytesMax: number): Buffer {
  return Buffer.allocUnsafeSlow(decodedBytesMax(headerBlockBytesMax));
}

/** The decoder of one connection. */
export class HpackDecoder {
  readonly #limits: HeaderLimits;
  readonly #scratch: Buffer;
  readonly #table = new DynamicTable();
  /** The last block's fields, as alternating names and values. The array is reused. */
  readonly fields: string[] = [];
  /** The last block exceeded a limit, so `fields` is incomplete. */
  isTooLarge = false;
  /** The last block contained an invalid name or value. */
  isMalformed = false;
  #fieldCount = 0;
  #fieldBytes = 0;
  #bytes: Buffer;
  #at = 0;
  #end = 0;
  /** The last string that was read, and whether it is a valid name or value. */
  #text = '';
  #isTextValid = true;

  constructor(limits: HeaderLimits, scratch: Buffer) {
    this.#limits = limits;
    this.#scratch = scratch;
    this.#bytes = scratch;
  }

  /** Increases whenever the dynamic table changes. */
  get generation(): number {
    return this.#table.generation;
  }

  /** Decodes `bytes[lo, hi)`. Returns false on a compression error, which is fatal. */
  decode(bytes: Buffer, lo: number, hi: number): boolean {
    this.fields.length = 0;
    this.isTooLarge = false;
    this.isMalformed = false;
    this.#fieldCount = 0;
    this.#fieldBytes = 0;
    this.#bytes = bytes;
    this.#at = lo;
    this.#end = hi;
    const isValid = this.#readBlock();
    this.#bytes = this.#scratch;
    return isValid;
  }

  #readBlock(): boolean {
    let sizeUpdates = 0;
    let hasField = false;
    while (this.#at < this.#end) {
      const first = this.#bytes[this.#at] as number;
      if ((first & 0xe0) === 0x20) {
        if (hasField || ++sizeUpdates > SIZE_UPDATES_MAX || !this.#resize()) return false;
        continue;
      }
      hasField = true;
      if (first >= 0x80) {
        if (!this.#readIndexed()) return false;
      } else if (!this.#readLiteral(first)) return false;
    }
    return true;
  }

  #resize(): boolean {
    const size = this.#readInteger(5);
    if (size < 0 || size > TABLE_BYTES_DEFAULT) return false;
    this.#table.resize(size);
    return true;
  }

  #readIndexed(): boolean {
    const index = this.#readInteger(7);
    if (index < 1) return false;
    if (index <= STATIC_COUNT) {
      const at = (index - 1) * 2;
      this.#take(STATIC_FIELDS[at] as string, STATIC_FIELDS[at + 1] as string, true);
      return true;
    }
    const table = this.#table;
    const dynamicIndex = index - STATIC_COUNT - 1;
    if (dynamicIndex >= table.count) return false;
    this.#take(table.name(dynamicIndex), table.value(dynamicIndex), table.isValid(dynamicIndex));
    return true;
  }

  #readLiteral(first: number): boolean {
    const isIndexed = (first & 0x40) !== 0;
    const index = this.#readInteger(isIndexed ? 6 : 4);
    if (index < 0) return false;
    let name: string;
    let isValid = true;
    if (index === 0) {
      if (!this.#readString(true)) return false;
      name = this.#text;
      isValid = this.#isTextValid;
    } else if (index <= STATIC_COUNT) {
      name = STATIC_FIELDS[(index - 1) * 2] as string;
    } else {
      const dynamicIndex = index - STATIC_COUNT - 1;
      if (dynamicIndex >= this.#table.count) return false;
      name = this.#table.name(dynamicIndex);
      // The entry may be invalid only because of its value, so check the name separately.
      isValid = this.#table.isValid(dynamicIndex) || isNameText(name);
    }
    if (!this.#readString(false)) return false;
    isValid &&= this.#isTextValid;
    if (isIndexed) this.#table.insert(name, this.#text, isValid);
    this.#take(name, this.#text, isValid);
    return true;
  }

  #take(name: string, value: string, isValid: boolean): void {
    if (!isValid) this.isMalformed = true;
    this.#fieldCount++;
    this.#fieldBytes += name.length + value.length + FIELD_OVERHEAD_BYTES;
    const limits = this.#limits;
    if (
      this.#fieldCount > limits.headerFieldsMax + PSEUDO_FIELDS ||
      this.#fieldBytes > limits.headerBytesMax
    ) {
      this.isTooLarge = true;
      return;
    }
    this.fields.push(name, value);
  }

  /** Reads an integer with a prefix of `bits` (section 5.1). Returns -1 if it is invalid. */
  #readInteger(bits: number): number {
    const mask = (1 << bits) - 1;
    let value = (this.#bytes[this.#at++] as number) & mask;
    if (value < mask) return value;
    for (let shift = 0; shift <= 21; shift += 7) {
      if (this.#at >= this.#end) return -1;
      const byte = this.#bytes[this.#at++] as number;
      value += (byte & 0x7f) << shift;
      if (byte < 0x80) return value <= INTEGER_MAX ? value : -1;
    }
    return -1;
  }

  /** Reads a string literal (section 5.2) into `#text`. */
  #readString(isName: boolean): boolean {
    if (this.#at >= this.#end) return false;
    const isCoded = (this.#bytes[this.#at] as number) >= 0x80;
    const length = this.#readInteger(7);
    if (length < 0 || length > this.#end - this.#at) return false;
    const lo = this.#at;
    const hi = lo + length;
    this.#at = hi;
    if (!isCoded) {
      this.#setText(this.#bytes, lo, hi, isName);
      return true;
    }
    const decoded = decodeHuffman(this.#bytes, lo, hi, this.#scratch);
    if (decoded < 0) return false;
    this.#setText(this.#scratch, 0, decoded, isName);
    return true;
  }

  #setText(bytes: Buffer, lo: number, hi: number, isName: boolean): void {
    this.#text = bytes.toString('latin1', lo, hi);
    this.#isTextValid = isName ? isFieldName(bytes, lo, hi) : isFieldValue(bytes, lo, hi);
  }
}

function isNameText(name: string): boolean {
  return isFieldName(Buffer.from(name, 'latin1'), 0, name.length);
}
