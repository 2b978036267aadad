/**
 * Reads selected fields of a stream of gRPC messages as the chunks arrive. Other fields are skipped
 * without being read or copied, so the cost does not depend on the size of the values.
 *
 * A field is identified by its path, which has two decimal digits per level: `11_02_03` is field 3 of
 * field 2 of field 11. The path of the whole message is 0.
 */
import type { Sink } from '../client/connection.cjs';

/** Marks a field as a nested message to descend into. */
export const NESTED = -1;
export const CAPTURE_BYTES_MAX = 128;

/** For each length-delimited field of interest: `NESTED`, or how many leading bytes to capture. */
export type Selection = ReadonlyMap<number, number>;

export interface FieldVisitor {
  number(path: number, value: number): void;
  /** Borrows `bytes[0, length)`. */
  bytes(path: number, bytes: Buffer, length: number): void;
  /** Reports the end of a nested message or of the whole message. */
  end(path: number): void;
}

const GRPC_PREFIX_BYTES = 5;
const PATH_BASE = 100;
const State = { PREFIX: 0, TAG: 1, NUMBER: 2, LENGTH: 3, PAYLOAD: 4 } as const;
const WireType = { VARINT: 0, LENGTH_DELIMITED: 2 } as const;

export class Skimmer implements Sink {
  readonly #selection: Selection;
  readonly #visitor: FieldVisitor;
  readonly #captured = Buffer.alloc(CAPTURE_BYTES_MAX);
  /** The offset at which each open message ends, outermost first. */
  readonly #ends: number[] = [];
  #state: number = State.PREFIX;
  /** The offset in the current gRPC message, including its prefix. */
  #offset = 0;
  #messagePath = 0;
  #fieldPath = 0;
  #value = 0;
  #scale = 1;
  #payloadLeft = 0;
  #captureLength = 0;
  #captureAt = 0;

  constructor(selection: Selection, visitor: FieldVisitor) {
    this.#selection = selection;
    this.#visitor = visitor;
  }

  /** Discards an incomplete message. Call this before the skimmer reads another stream. */
  reset(): void {
    this.#state = State.PREFIX;
    this.#ends.length = 0;
    this.#offset = this.#messagePath = this.#value = 0;
    this.#scale = 1;
  }

  take(bytes: Buffer, lo: number, hi: number): void {
    let at = lo;
    while (at < hi) {
      if (this.#state === State.PAYLOAD) {
        at += this.#payload(bytes, at, hi);
        continue;
      }
      const byte = bytes[at++]!;
      this.#offset++;
      if (this.#state === State.PREFIX) this.#prefix(byte);
      else {
        this.#value += (byte & 0x7f) * this.#scale;
        if (byte < 0x80) this.#varint();
        else this.#scale *= 0x80;
      }
    }
  }

  #prefix(byte: number): void {
    this.#value = this.#value * 256 + byte;
    if (this.#offset < GRPC_PREFIX_BYTES) return;
    this.#ends.push(GRPC_PREFIX_BYTES + this.#value);
    this.#value = 0;
    this.#nextField();
  }

  #varint(): void {
    const value = this.#value;
    this.#value = 0;
    this.#scale = 1;
    if (this.#state === State.TAG) {
      const type = value & 7;
      this.#fieldPath = this.#messagePath * PATH_BASE + Math.min(value >>> 3, PATH_BASE - 1);
      if (type === WireType.VARINT) this.#state = State.NUMBER;
      else if (type === WireType.LENGTH_DELIMITED) this.#state = State.LENGTH;
      else throw new Error(`unsupported wire type ${type}`);
    } else if (this.#state === State.NUMBER) {
      this.#visitor.number(this.#fieldPath, value);
      this.#nextField();
    } else this.#beginPayload(value);
  }

  #beginPayload(length: number): void {
    const selected = this.#selection.get(this.#fieldPath) ?? 0;
    if (selected === NESTED) {
      this.#ends.push(this.#offset + length);
      this.#messagePath = this.#fieldPath;
    }
    if (selected === NESTED || length === 0) return this.#nextField();
    this.#state = State.PAYLOAD;
    this.#payloadLeft = length;
    this.#captureLength = Math.min(selected, length);
    this.#captureAt = 0;
  }

  /** Returns the number of bytes consumed. */
  #payload(bytes: Buffer, lo: number, hi: number): number {
    const length = Math.min(this.#payloadLeft, hi - lo);
    const captureEnd = lo + Math.min(length, this.#captureLength - this.#captureAt);
    for (let at = lo; at < captureEnd; at++) this.#captured[this.#captureAt++] = bytes[at]!;
    this.#offset += length;
    this.#payloadLeft -= length;
    if (this.#payloadLeft === 0) {
      if (this.#captureAt > 0)
        this.#visitor.bytes(this.#fieldPath, this.#captured, this.#captureAt);
      this.#nextField();
    }
    return length;
  }

  #nextField(): void {
    const ends = this.#ends;
    this.#state = State.TAG;
    while (ends.length > 0 && this.#offset >= ends[ends.length - 1]!) {
      const path = this.#messagePath;
      ends.pop();
      this.#messagePath = Math.floor(path / PATH_BASE);
      this.#visitor.end(path);
    }
    if (ends.length > 0) return;
    this.#state = State.PREFIX;
    this.#offset = 0;
  }
}
