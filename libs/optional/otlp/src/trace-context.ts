/**
 * W3C Trace Context, as the text of the `traceparent` header and as bytes in a log entry (flags,
 * trace ID, span ID). Invalid input is treated as having no context.
 */
import { TRACE_CONTEXT_BYTES, assertEq, assertLe } from '@conclave/base';

export interface TraceContext {
  /** 32 lower-case hex digits, not all zero. */
  readonly traceId: string;
  /** 16 lower-case hex digits, not all zero. */
  readonly spanId: string;
  readonly sampled: boolean;
}

const SAMPLED = 1;
const PATTERN = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;
const TEXT_CHARS_MAX = 512;
const TRACE_ID_BYTES = 16;
const NO_TRACE_ID = '0'.repeat(32);
const NO_SPAN_ID = '0'.repeat(16);
/**
 * Returns null if the header is invalid. Of a version after 00, only the fields of version 00 are
 * read.
 */
export function parseTraceparent(text: string): TraceContext | null {
  if (text.length > TEXT_CHARS_MAX) return null;
  const match = PATTERN.exec(text);
  if (match === null) return null;
  const [, version, traceId, spanId, flags, rest] = match as unknown as string[];
  if (version === 'ff' || (version === '00' && rest !== undefined)) return null;
  return checked(traceId as string, spanId as string, Number.parseInt(flags as string, 16));
}

/** The value of a lower-case hex digit. */
function digit(code: number): number {
  return code < 0x3a ? code - 0x30 : code - 0x57;
}

function checked(traceId: string, spanId: string, flags: number): TraceContext | null {
  if (traceId === NO_TRACE_ID || spanId === NO_SPAN_ID) return null;
  return { traceId, spanId, sampled: (flags & SAMPLED) === SAMPLED };
}

export function formatTraceparent(context: TraceContext): string {
  return `00-${context.traceId}-${context.spanId}-${context.sampled ? '01' : '00'}`;
}

/** Returns a new array of `TRACE_CONTEXT_BYTES` bytes. */
export function contextToBytes(context: TraceContext): Uint8Array {
  const bytes = new Uint8Array(TRACE_CONTEXT_BYTES);
  bytes[0] = context.sampled ? SAMPLED : 0;
  const hex = context.traceId + context.spanId;
  assertEq(hex.length, 2 * (TRACE_CONTEXT_BYTES - 1), 'a trace id and a span id');
  for (let i = 0; i < hex.length; i += 2) {
    bytes[1 + i / 2] = digit(hex.charCodeAt(i)) * 16 + digit(hex.charCodeAt(i + 1));
  }
  return bytes;
}

/** Returns null if the length is wrong or an ID is all zeros. */
export function contextFromBytes(bytes: Uint8Array): TraceContext | null {
  if (bytes.length !== TRACE_CONTEXT_BYTES) return null;
  const hex = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('hex');
  const spanAt = 2 + 2 * TRACE_ID_BYTES;
  return checked(hex.slice(2, spanAt), hex.slice(spanAt), bytes[0] as number);
}

const SPAN_ID_BYTES = 8;
const WORD_BYTES = 4;
const WORDS = 2 ** 32;

/**
 * Generates trace and span IDs. They are formatted through a buffer, because converting a number to
 * eight hex digits takes half a microsecond.
 */
export class TraceIds {
  readonly #random: () => number;
  readonly #bytes = Buffer.alloc(TRACE_ID_BYTES);

  /** `random` returns a number in [0, 1). */
  constructor(random: () => number) {
    this.#random = random;
  }

  /** 32 hex digits, not all zero. */
  trace(): string {
    return this.#draw(TRACE_ID_BYTES);
  }

  /** 16 hex digits, not all zero. */
  span(): string {
    return this.#draw(SPAN_ID_BYTES);
  }

  #draw(length: number): string {
    assertLe(length, this.#bytes.length, 'the ID fits the buffer');
    const last = length - WORD_BYTES;
    for (let at = 0; at < last; at += WORD_BYTES) {
      this.#bytes.writeUInt32BE(Math.floor(this.#random() * WORDS), at);
    }
    // The last word is at least 1, because an all-zero ID is invalid.
    this.#bytes.writeUInt32BE(1 + Math.floor(this.#random() * (WORDS - 1)), last);
    return this.#bytes.toString('hex', 0, length);
  }
}
