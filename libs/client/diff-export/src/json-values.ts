/**
 * Parses a sequence of JSON objects and arrays, each on one line or indented over several.
 *
 * `JSON.parse` does the parsing. The scanner here only finds where each value ends, and checks the
 * grammar, because the errors of JavaScript engines do not name the line.
 */
import {
  CONTAINS_NUL,
  concatBytes,
  decodeStrictUtf8,
  encodeUtf8,
  escapeText,
  fileEncoding,
  truncateText,
} from '@conclave/base';
import { JsonBounds } from './json-bounds.js';

export interface JsonValue {
  /** The line on which the value starts. */
  readonly line: number;
  readonly value: unknown;
  /** Returns the line of a field, in the value itself or in an item of its outermost array. */
  lineOf(field: string | null, item?: number): number;
}

const EXCERPT_LENGTH = 30;

/** Rejects with a `FileContentError` that names the line and the cause. */
export async function* jsonValuesOf(lines: AsyncIterable<TextLine>): AsyncGenerator<JsonValue> {
  const scanner = new JsonScanner();
  for await (const line of lines) yield* scanner.scan(line);
  scanner.end();
}

const LITERAL = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)$/;
const WORD = /[^ \t,:[\]{}"]+/y;

class JsonScanner {
  /** The closing brackets of the open objects and arrays. */
  #closers: string[] = [];
  /** What may follow. `separator` is a comma or a closing bracket. */
  #expected: 'value' | 'name' | 'colon' | 'separator' = 'value';
  /** The lines of the value in progress. */
  #lines: TextLine[] = [];
  #length = 0;
  /** The lines on which the items of its outermost array start. */
  #itemLines: number[] = [];
  #previous = { character: '', line: 0 };

  *scan({ number, text }: TextLine): Generator<JsonValue> {
    const whole = this.#closers.length === 0 ? tryParse(text) : undefined;
    if (whole !== undefined) return yield { line: number, value: whole, lineOf: () => number };
    let start = 0;
    for (let at = 0; at < text.length; at++) {
      const character = text[at] as string;
      if (character === ' ' || character === '\t') continue;
      if (this.#closers.length === 0) start = at;
      at = this.#readToken(text, at, number);
      this.#previous = { character, line: number };
      if (this.#closers.length === 0)
        yield this.#finish({ number, text: text.slice(start, at + 1) });
    }
    if (this.#closers.length === 0) return;
    this.#lines.push({ number, text: text.slice(start) });
    this.#length += text.length - start;
    if (this.#length > LINE_BYTES_MAX) {
      throw invalid(this.#startLine, 'the JSON value is longer than the limit of 256 MiB');
    }
  }

  end(): void {
    if (this.#closers.length === 0) return;
    throw invalid(this.#startLine, 'missing closing bracket; the file may be truncated');
  }

  get #startLine(): number {
    return this.#lines[0]?.number ?? 0;
  }

  /** Returns the position of the token's last character. Throws if the token is not valid here. */
  #readToken(text: string, at: number, line: number): number {
    this.#checkCommonMistakes(text, at, line);
    const character = text[at] as string;
    const closer = this.#closers.at(-1);
    const expected = this.#expected;
    const unexpected = (what: string, onLine = line): FileContentError =>
      invalid(onLine, `not valid JSON: expected ${what}, found ${excerpt(text, at)}`);
    const isEmpty = '{['.includes(this.#previous.character);
    if (character === closer && (expected === 'separator' || isEmpty)) {
      this.#closers.pop();
      this.#expected = 'separator';
    } else if (expected === 'separator') {
      // The missing character belongs after the previous token, which may be on an earlier line.
      const onLine = '}]'.includes(character) ? line : this.#previous.line;
      if (character !== ',') throw unexpected(`"," or "${closer}"`, onLine);
      this.#expected = closer === '}' ? 'name' : 'value';
    } else if (expected === 'colon') {
      if (character !== ':') throw unexpected('":"');
      this.#expected = 'value';
    } else if (expected === 'name') {
      if (character !== '"') throw unexpected('a field name in double quotes');
      this.#expected = 'colon';
      return endOfString(text, at, line);
    } else {
      const isItem = closer === ']' && this.#closers.length <= 2;
      if (isItem) this.#itemLines.push(line);
      this.#expected = character === '{' ? 'name' : character === '[' ? 'value' : 'separator';
      if (character === '"') return endOfString(text, at, line);
      if (character === '{' || character === '[') this.#closers.push(character === '{' ? '}' : ']');
      else {
        WORD.lastIndex = at;
        const [word = ''] = WORD.exec(text) ?? [];
        if (!LITERAL.test(word)) throw unexpected('a value');
        return at + word.length - 1;
      }
    }
    return at;
  }

  #checkCommonMistakes(text: string, at: number, line: number): void {
    const character = text[at] as string;
    if (character === '#' || text.startsWith('//', at) || text.startsWith('/*', at)) {
      throw invalid(line, 'JSON does not allow comments; remove the comment');
    }
    const isTopLevel = this.#closers.length === 0;
    const followsComma = this.#previous.character === ',';
    if (isTopLevel ? character === ',' : followsComma && '}]'.includes(character)) {
      const commaLine = isTopLevel ? line : this.#previous.line;
      throw invalid(commaLine, 'JSON does not allow a trailing comma; remove the comma');
    }
    if (isTopLevel && character !== '{' && character !== '[') {
      throw invalid(line, `expected a JSON object, found ${excerpt(text, at)}`);
    }
  }

  #finish(last: TextLine): JsonValue {
    const [lines, itemLines] = [[...this.#lines, last], this.#itemLines];
    [this.#lines, this.#itemLines, this.#length, this.#expected] = [[], [], 0, 'value'];
    const line = (lines[0] as TextLine).number;
    const lineOf = (field: string | null, item?: number): number => {
      const [from = line, to = Infinity] =
        item === undefined ? [] : itemLines.slice(item, item + 2);
      if (field === null) return from;
      const name = new RegExp(`"${field}"\\s*:`, 'i');
      const found = lines.find(
        ({ number, text }) => number >= from && number < to && name.test(text),
      );
      return found?.number ?? from;
    };
    return { line, lineOf, value: JSON.parse(lines.map(({ text }) => text).join('\n')) };
  }
}

function excerpt(text: string, at: number): string {
  return `"${escapeText(truncateText(text.slice(at, at + 2 * EXCERPT_LENGTH), EXCERPT_LENGTH))}"`;
}

function tryParse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Returns the position of the quote that closes the string at `start`. Throws if it is invalid. */
function endOfString(text: string, start: number, line: number): number {
  for (let at = start + 1; at < text.length; at++) {
    const character = text[at] as string;
    if (character === '"') return at;
    if (character < ' ') {
      throw invalid(line, 'a string contains a tab or a control character; write it as an escape');
    }
    if (character !== '\\' || ++at === text.length) continue;
    if (!/^(["\\/bfnrt]|u[\da-fA-F]{4})/.test(text.slice(at, at + 5))) {
      throw invalid(line, `invalid escape at ${excerpt(text, at - 1)}; write a backslash as \\\\`);
    }
  }
  throw invalid(line, 'unterminated string; the file may be truncated');
}

function invalid(line: number, reason: string): FileContentError {
  return new FileContentError(`line ${line}: ${reason}`);
}

// Splits a stream of chunks into lines of text. Accepts the same encodings as `fileText`,
// and LF, CRLF or CR line endings.

declare class TextDecoder {
  constructor(encoding: string, options: { fatal: boolean });
  decode(bytes?: Uint8Array, options?: { stream: boolean }): string;
}

/** Large enough for a 32 MiB key-value pair, base64-encoded or escaped. */
export const LINE_BYTES_MAX = 256 * 1024 * 1024;
/** A longer line is checked for NUL bytes before its end, which a device or a sparse file may not have. */
const UNCHECKED_BYTES_MAX = 1024 * 1024;
const LF = 10;
const CR = 13;
const BYTE_ORDER_MARK = '\ufeff';
const UTF16_MARK_BYTES = 2;

/** The contents of a file are invalid, as opposed to unreadable. */
export class FileContentError extends Error {}

export interface TextLine {
  /** Starts at 1. */
  readonly number: number;
  readonly text: string;
}

/** Skips blank lines. Rejects with a `FileContentError` if a line exceeds a limit or is not valid text. */
export async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<TextLine, void> {
  let parts: Uint8Array[] = [];
  let pendingBytes = 0;
  let number = 0;
  let afterCr = false;
  const bounds = new JsonBounds();
  function check(bytes: Uint8Array): void {
    const hasNul = pendingBytes > UNCHECKED_BYTES_MAX && bytes.includes(0);
    const problem = hasNul ? CONTAINS_NUL : bounds.add(bytes);
    if (problem !== null) throw invalid(number + 1, problem);
  }
  function* finishLine(last: Uint8Array): Generator<TextLine> {
    check(last);
    const text = decodeStrictUtf8(parts.length === 0 ? last : concatBytes([...parts, last]));
    parts = [];
    pendingBytes = 0;
    number++;
    if (text === null) {
      throw new FileContentError(`line ${number}: not valid UTF-8; save the file as UTF-8`);
    }
    if (text.includes('\0')) throw new FileContentError(`line ${number}: ${CONTAINS_NUL}`);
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
    check(chunk.subarray(start));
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
      if (start.length < UTF16_MARK_BYTES) continue;
      const encoding = fileEncoding(start);
      if (encoding !== 'utf-8') decoder = new TextDecoder(encoding, { fatal: true });
      [chunk, start] = [start, null];
    }
    yield decoder === null ? chunk : transcode(decoder, chunk);
  }
  if (decoder !== null) transcode(decoder, undefined);
  else if (start !== null) yield start;
}

/** An undefined `chunk` marks the end of the input. */
function transcode(decoder: TextDecoder, chunk: Uint8Array | undefined): Uint8Array {
  try {
    return encodeUtf8(decoder.decode(chunk, { stream: chunk !== undefined }));
  } catch {
    throw new FileContentError('not valid UTF-16; the file may be truncated or binary');
  }
}
