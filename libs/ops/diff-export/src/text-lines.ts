/**
 * Splits a stream of chunks into lines of text. Accepts UTF-8 and UTF-16, with or without a
 * byte-order mark, and LF, CRLF or CR line endings.
 */
import { concatBytes, encodeUtf8, decodeStrictUtf8 } from '@conclave/base';

declare class TextDecoder {
  constructor(encoding: string, options: { fatal: boolean });
  decode(bytes?: Uint8Array, options?: { stream: boolean }): string;
}

/** Large enough for a 32 MiB key-value pair, base64-encoded or escaped. */
export const LINE_BYTES_MAX = 256 * 1024 * 1024;
const LF = 10;
const CR = 13;
const BYTE_ORDER_MARK = '\ufeff';
/** The number of bytes needed to distinguish UTF-8, UTF-16 and UTF-32. */
const SIGNATURE_BYTES = 4;

/** The contents of a file are invalid, as opposed to unreadable. */
export class FileContentError extends Error {}

export interface TextLine {
  /** Starts at 1. */
  readonly number: number;
  readonly text: string;
}

/** Skips blank lines. Rejects with a `FileContentError` if a line is too long or not valid text. */
export async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<TextLine, void> {
  let parts: Uint8Array[] = [];
  let pendingBytes = 0;
  let number = 0;
  let afterCr = false;
  function* finishLine(last: Uint8Array): Generator<TextLine> {
    const text = decodeStrictUtf8(parts.length === 0 ? last : concatBytes([...parts, last]));
    parts = [];
    pendingBytes = 0;
    number++;
    if (text === null) {
      throw new FileContentError(`line ${number}: not valid UTF-8; save the file as UTF-8`);
    }
    if (text.trim() === '') return;
    // Concatenated files have a byte-order mark at the start of each part.
    yield { number, text: text.startsWith(BYTE_ORDER_MARK) ? text.slice(1) : text };
  }
  for await (const chunk of toUtf8(chunks)) {
    let start = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at];
      if (byte === CR || byte === LF) {
        if (byte === CR || !afterCr) yield* finishLine(chunk.subarray(start, at));
        start = at + 1;
      }
      afterCr = byte === CR;
    }
    pendingBytes += chunk.length - start;
    if (pendingBytes > LINE_BYTES_MAX) {
      throw new FileContentError(`line ${number + 1}: longer than the limit of 256 MiB`);
    }
    if (start < chunk.length) parts.push(chunk.subarray(start));
  }
  if (pendingBytes > 0) yield* finishLine(new Uint8Array(0));
}

/** Converts UTF-16 to UTF-8, and passes any other input through. */
async function* toUtf8(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  /** The start of the input, until it is long enough to identify the encoding. */
  let start: Uint8Array | null = new Uint8Array(0);
  let decoder: TextDecoder | null = null;
  for await (let chunk of chunks) {
    if (start !== null) {
      start = concatBytes([start, chunk]);
      if (start.length < SIGNATURE_BYTES) continue;
      decoder = utf16Decoder(start);
      [chunk, start] = [start, null];
    }
    yield decoder === null ? chunk : transcode(decoder, chunk);
  }
  if (start !== null) decoder = utf16Decoder(start);
  if (decoder !== null) transcode(decoder, undefined);
  else if (start !== null) yield start;
}

/** Without a byte-order mark, relies on the first character being ASCII, as it is in JSON. */
function utf16Decoder([a, b, c, d]: Uint8Array): TextDecoder | null {
  if ((a === 0 && b === 0) || (c === 0 && d === 0)) {
    throw new FileContentError('the file is binary or UTF-32; expected JSON in UTF-8 or UTF-16');
  }
  if ((a === 0xff && b === 0xfe) || b === 0) return new TextDecoder('utf-16le', { fatal: true });
  if ((a === 0xfe && b === 0xff) || a === 0) return new TextDecoder('utf-16be', { fatal: true });
  return null;
}

/** An undefined `chunk` marks the end of the input. */
function transcode(decoder: TextDecoder, chunk: Uint8Array | undefined): Uint8Array {
  try {
    return encodeUtf8(decoder.decode(chunk, { stream: chunk !== undefined }));
  } catch {
    throw new FileContentError('not valid UTF-16; the file may be truncated or binary');
  }
}
