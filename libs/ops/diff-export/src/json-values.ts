/**
 * Parses a sequence of JSON objects and arrays, each on one line or indented over several.
 *
 * `JSON.parse` does the parsing. The scanner here only finds where each value ends, and recognizes
 * the mistakes that hand-edited files have, for which JavaScript engines give unhelpful errors.
 */
import {
  concatBytes,
  decodeStrictUtf8,
  encodeUtf8,
  escapeText,
  truncateText,
} from '@conclave/base';

export interface JsonValue {
  /** The line on which the value starts. */
  readonly line: number;
  readonly value: unknown;
}

const EXCERPT_LENGTH = 30;

/** Rejects with a `FileContentError` that names the line and the cause. */
export async function* jsonValuesOf(lines: AsyncIterable<TextLine>): AsyncGenerator<JsonValue> {
  const scanner = new JsonScanner();
  for await (const line of lines) yield* scanner.scan(line);
  scanner.end();
}

class JsonScanner {
  #depth = 0;
  /** The lines of the value in progress. */
  #parts: string[] = [];
  #length = 0;
  #startLine = 0;
  /** The line of the previous token if that was a comma, otherwise 0. */
  #commaLine = 0;

  *scan({ number, text }: TextLine): Generator<JsonValue> {
    const whole = this.#depth === 0 ? tryParse(text) : undefined;
    if (whole !== undefined) return yield { line: number, value: whole };
    let start = 0;
    for (let at = 0; at < text.length; at++) {
      const character = text[at] as string;
      if (character === ' ' || character === '\t') continue;
      this.#validate(text, at, number);
      this.#commaLine = character === ',' ? number : 0;
      if (character === '"') {
        at = closingQuote(text, at);
        if (at < 0) throw invalid(number, 'unterminated string; the file may be truncated');
      } else if (character === '{' || character === '[') {
        if (this.#depth++ === 0) [this.#startLine, start] = [number, at];
      } else if ((character === '}' || character === ']') && --this.#depth === 0) {
        yield this.#finish(text.slice(start, at + 1));
      }
    }
    if (this.#depth === 0) return;
    this.#parts.push(text.slice(start));
    this.#length += text.length - start;
    if (this.#length > LINE_BYTES_MAX) {
      throw invalid(this.#startLine, 'the JSON value is longer than the limit of 256 MiB');
    }
  }

  end(): void {
    if (this.#depth === 0) return;
    throw invalid(this.#startLine, 'missing closing bracket; the file may be truncated');
  }

  /** Throws if the token at `at` cannot be valid JSON. */
  #validate(text: string, at: number, line: number): void {
    const character = text[at] as string;
    if (character === '#' || text.startsWith('//', at) || text.startsWith('/*', at)) {
      throw invalid(line, 'JSON does not allow comments; remove the comment');
    }
    const isTopLevel = this.#depth === 0;
    if (isTopLevel ? character === ',' : this.#commaLine > 0 && '}]'.includes(character)) {
      const commaLine = isTopLevel ? line : this.#commaLine;
      throw invalid(commaLine, 'JSON does not allow a trailing comma; remove the comma');
    }
    if (isTopLevel && character !== '{' && character !== '[') {
      const found = truncateText(text.slice(at, at + 2 * EXCERPT_LENGTH), EXCERPT_LENGTH);
      throw invalid(line, `expected a JSON object, found "${escapeText(found)}"`);
    }
  }

  #finish(last: string): JsonValue {
    const text = [...this.#parts, last].join('\n');
    this.#parts = [];
    this.#length = 0;
    try {
      return { line: this.#startLine, value: JSON.parse(text) };
    } catch (error) {
      throw invalid(this.#startLine, `not valid JSON: ${escapeText((error as Error).message)}`);
    }
  }
}

function tryParse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Returns the position of the quote that closes the string at `start`, or -1. */
function closingQuote(text: string, start: number): number {
  for (let at = start + 1; at < text.length; at++) {
    if (text[at] === '"') return at;
    if (text[at] === '\\') at++;
  }
  return -1;
}

function invalid(line: number, reason: string): FileContentError {
  return new FileContentError(`line ${line}: ${reason}`);
}

// Splits a stream of chunks into lines of text. Accepts UTF-8 and UTF-16, with or without a
// byte-order mark, and LF, CRLF or CR line endings.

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
