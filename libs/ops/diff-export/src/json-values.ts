/**
 * Parses a sequence of JSON objects and arrays, each on one line or indented over several.
 *
 * `JSON.parse` does the parsing. The scanner here only finds where each value ends, and recognizes
 * the mistakes that hand-edited files have, for which JavaScript engines give unhelpful errors.
 */
import { truncateText, escapeText } from '@conclave/base';
import { FileContentError, LINE_BYTES_MAX, type TextLine } from './text-lines.js';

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
