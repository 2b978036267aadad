/** Buffers the printed form of one response as bytes, because keys and values need not be text. */
import { EMPTY_BYTES } from '@conclave/base';
import {
  type Codec,
  DeleteRangeResponse,
  type KeyValue,
  PutResponse,
  RangeResponse,
  type ResponseOp,
  TxnResponse,
} from '@conclave/wire';
import type { Output } from '../terminal/output.js';

/** Details of the request that the output needs but the response does not repeat. */
export interface PrintDetails {
  /** A lease or member ID. */
  readonly id?: bigint;
  readonly user?: string;
  readonly role?: string;
  /** For `role revoke-permission`, the description of the keys. */
  readonly keys?: string;
  /** `get --print-value-only`. */
  readonly valuesOnly?: boolean;
  /** `lease timetolive --keys`. */
  readonly withKeys?: boolean;
  /** For `move-leader`, the previous leader. */
  readonly leader?: bigint;
  /** For `downgrade`, the requested action. */
  readonly action?: 'validate' | 'enable' | 'cancel';
}

const LINE_END = Buffer.from('\n');
const CHUNK_BYTES = 1024 * 1024;

/**
 * Holds at most about one chunk, whatever the size of the response, and preserves the order of
 * writes.
 */
export class PrintBuffer {
  /** Prints keys and values as `\x61`, and IDs in hex. */
  readonly hex: boolean;
  readonly details: PrintDetails;
  readonly #out: Pick<Output, 'bytes'>;
  #parts: Uint8Array[] = [];
  #bytes = 0;
  /** Text that follows `#parts`. */
  #text = '';

  constructor(hex: boolean, out: Pick<Output, 'bytes'>, details: PrintDetails = {}) {
    this.hex = hex;
    this.#out = out;
    this.details = details;
  }

  /** Flushes the buffer. */
  end(): void {
    this.#endText();
    this.#out.bytes(Buffer.concat(this.#parts));
    this.#parts = [];
    this.#bytes = 0;
  }

  line(text: string | Uint8Array): void {
    this.raw(text);
    this.raw('\n');
  }

  raw(text: string | Uint8Array): void {
    if (typeof text === 'string') this.#text += text;
    else {
      this.#endText();
      this.#parts.push(text);
      this.#bytes += text.length;
    }
    if (this.#bytes + this.#text.length >= CHUNK_BYTES) this.end();
  }

  #endText(): void {
    if (this.#text === '') return;
    const bytes = this.#text === '\n' ? LINE_END : Buffer.from(this.#text);
    this.#text = '';
    this.#parts.push(bytes);
    this.#bytes += bytes.length;
  }

  /** Writes the bytes unchanged, or in hex. */
  keyLine(bytes: Uint8Array): void {
    this.line(this.hex ? Buffer.from(bytes).toString('hex').replace(/../g, '\\x$&') : bytes);
  }

  pair(kv: KeyValue | null): void {
    if (this.details.valuesOnly !== true) this.keyLine(kv?.key ?? EMPTY_BYTES);
    this.keyLine(kv?.value ?? EMPTY_BYTES);
  }
}

/** Writes one type of message in one format. */
export type Writer<T> = (message: T, buffer: PrintBuffer) => void;

/** By full message name. A message without a writer cannot be printed in this format. */
export type Writers = ReadonlyMap<string, Writer<never>>;

export function on<T>({ typeName }: Codec<T>, write: Writer<T>): readonly [string, Writer<never>] {
  return [typeName, write];
}

/** Writes a response within a transaction in the same way as a standalone one. */
export function writeOperation(
  { response }: ResponseOp,
  writers: Writers,
  buffer: PrintBuffer,
): void {
  const write = <T>({ typeName }: Codec<T>, message: T): void =>
    writers.get(typeName)?.(message as never, buffer);
  switch (response?.$case) {
    case 'responseRange':
      return write(RangeResponse, response.responseRange);
    case 'responsePut':
      return write(PutResponse, response.responsePut);
    case 'responseDeleteRange':
      return write(DeleteRangeResponse, response.responseDeleteRange);
    case 'responseTxn':
      return write(TxnResponse, response.responseTxn);
    default:
  }
}
