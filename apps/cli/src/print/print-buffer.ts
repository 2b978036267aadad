/** What is printed at once: lines as bytes, for keys and values need not be text. */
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

/** What was asked, where an answer does not say it again. */
export interface Asked {
  /** Of a lease or a member. */
  readonly id?: bigint;
  readonly user?: string;
  readonly role?: string;
  /** `role revoke-permission`: which keys, in words. */
  readonly keys?: string;
  /** `get --print-value-only`. */
  readonly valuesOnly?: boolean;
  /** `lease timetolive --keys`. */
  readonly withKeys?: boolean;
  /** `move-leader`: from whom. */
  readonly leader?: bigint;
  /** `downgrade`: what was asked for. */
  readonly action?: 'validate' | 'enable' | 'cancel';
}

const LINE_END = Buffer.from('\n');
const PIECE_BYTES = 1024 * 1024;

/** Invariant: of an answer of any size a piece at most is held, in the order in which it was written. */
export class Page {
  /** Bytes of keys as `\x61`, ids in hex. */
  readonly hex: boolean;
  readonly asked: Asked;
  readonly #out: Pick<Output, 'bytes'>;
  #parts: Uint8Array[] = [];
  #bytes = 0;
  /** What was written behind the parts. */
  #text = '';

  constructor(hex: boolean, out: Pick<Output, 'bytes'>, asked: Asked = {}) {
    this.hex = hex;
    this.#out = out;
    this.asked = asked;
  }

  /** What was not yet printed. */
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
    if (this.#bytes + this.#text.length >= PIECE_BYTES) this.end();
  }

  #endText(): void {
    if (this.#text === '') return;
    const bytes = this.#text === '\n' ? LINE_END : Buffer.from(this.#text);
    this.#text = '';
    this.#parts.push(bytes);
    this.#bytes += bytes.length;
  }

  /** As they are, or in hex. */
  keyLine(bytes: Uint8Array): void {
    this.line(this.hex ? Buffer.from(bytes).toString('hex').replace(/../g, '\\x$&') : bytes);
  }

  pair(kv: KeyValue | null): void {
    if (this.asked.valuesOnly !== true) this.keyLine(kv?.key ?? EMPTY_BYTES);
    this.keyLine(kv?.value ?? EMPTY_BYTES);
  }
}

/** How one kind of message is written in one form. */
export type Writer<T> = (message: T, page: Page) => void;

/** By the full name of the message. Who is not there cannot be shown in this form. */
export type Writers = ReadonlyMap<string, Writer<never>>;

export function on<T>({ typeName }: Codec<T>, write: Writer<T>): readonly [string, Writer<never>] {
  return [typeName, write];
}

/** An answer within that of a transaction, written as it is alone. */
export function writeOperation({ response }: ResponseOp, writers: Writers, page: Page): void {
  const write = <T>({ typeName }: Codec<T>, message: T): void =>
    writers.get(typeName)?.(message as never, page);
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
