/**
 * Parses a sequence of JSON objects and arrays, each on one line or indented over several.
 *
 * A *list* is a top-level array, or an array in one named field of a top-level object. Its items are
 * reported one at a time and not retained, so memory use depends on the largest item, not on the file.
 * `JSON.parse` does the parsing. The scanner only finds where each value and item ends.
 */
import { INCOMPLETE, JsonGrammar, LOOKAHEAD_LENGTH, invalid } from './json-grammar.js';
import type { TextBlock } from './text-blocks.js';

/** Large enough for a 32 MiB key-value pair, base64-encoded or escaped. */
const VALUE_LENGTH_MAX = 256 * 1024 * 1024;
/** A few bytes become an object, so a limit on the length alone would let `JSON.parse` take gigabytes. */
const ITEMS_MAX = 8_000_000;

const BACKSLASH = 0x5c;
/** Includes the byte order mark, which concatenated files have at the start of each part. */
const SPACE_BETWEEN_VALUES = /\s/;

/** Consecutive text of the file, and the line on which it starts. */
interface Span {
  readonly line: number;
  text: string;
}

export interface JsonValue {
  /** The line on which the value starts. */
  readonly line: number;
  readonly value: unknown;
  readonly source: readonly Span[];
}

export interface JsonReceiver {
  /** `line` is the start of the top-level value, which is the list itself unless `isField` is set. */
  item(item: JsonValue, list: { readonly line: number; readonly isField: boolean }): void;
  /** A top-level value follows its items, and its list is empty. */
  value(value: JsonValue): void;
}

/** Returns the line of a field, or the first line of the value if it has no such field. */
export function lineOfField({ line, source }: JsonValue, field: string): number {
  const name = new RegExp(`"${field}"\\s*:`, 'i');
  for (const span of source) {
    const at = span.text.search(name);
    if (at >= 0) return span.line + countLineEnds(span.text.slice(0, at));
  }
  return line;
}

/** The text of a value or an item that has not ended yet. */
class PartialValue {
  readonly line: number;
  readonly #source: Span[] = [];
  #length = 0;
  /** The items of its arrays, and the objects and arrays in its fields. */
  #items = 0;

  constructor(line: number) {
    this.line = line;
    this.resume(line);
  }

  /** Starts a span, because the items of a list were omitted. */
  resume(line: number): void {
    this.#source.push({ line, text: '' });
  }

  append(text: string): void {
    (this.#source.at(-1) as Span).text += text;
    this.#length += text.length;
    this.checkLength(0);
  }

  checkLength(unscanned: number): void {
    if (this.#length + unscanned <= VALUE_LENGTH_MAX) return;
    throw invalid(this.line, 'the JSON value is longer than the limit of 256 MiB');
  }

  countItem(line: number): void {
    if (++this.#items <= ITEMS_MAX) return;
    throw invalid(line, 'the JSON value has more than 8,000,000 items');
  }

  parse(): JsonValue {
    const source = this.#source;
    return { line: this.line, source, value: JSON.parse(source.map(({ text }) => text).join('')) };
  }
}

/** Its methods throw a `FileContentError` that names the line and the cause. */
export class JsonScanner {
  readonly #listField: string;
  readonly #receiver: JsonReceiver;
  readonly #grammar = new JsonGrammar();
  /** The text that has not been scanned, and the line on which it starts. */
  #text = '';
  #line = 1;
  /** An incomplete token is scanned again when the text has doubled, which keeps the total work linear. */
  #rescanLength = 0;
  #value: PartialValue | null = null;
  /** The open list of `#value`. `depth` includes its own bracket. */
  #list: { readonly line: number; readonly isField: boolean; readonly depth: number } | null = null;
  #item: PartialValue | null = null;
  /** The start of the part of `#text` that `#current` does not have yet. */
  #from = 0;
  /** The last field name of the top-level object, in quotes. */
  #name = '';

  constructor(listField: string, receiver: JsonReceiver) {
    this.#listField = listField;
    this.#receiver = receiver;
  }

  add({ text, problem }: TextBlock): void {
    this.#text += text;
    if (problem !== null) {
      // An error on an earlier line is reported first.
      this.#text = this.#text.slice(0, this.#text.lastIndexOf('\n') + 1);
      this.#scan(true);
      throw invalid(this.#line, problem);
    }
    if (this.#text.length < this.#rescanLength) return;
    this.#scan(false);
    (this.#item ?? this.#value)?.checkLength(this.#text.length - LOOKAHEAD_LENGTH);
    this.#rescanLength = Math.min(2 * this.#text.length, VALUE_LENGTH_MAX + 2 * LOOKAHEAD_LENGTH);
  }

  end(): void {
    this.#scan(true);
    if (this.#value === null) return;
    throw invalid(this.#value.line, 'missing closing bracket; the file may be truncated');
  }

  /** Null between values, and between the items of a list. */
  get #current(): PartialValue | null {
    return this.#list === null ? this.#value : this.#item;
  }

  #scan(isLast: boolean): void {
    const text = this.#text;
    const limit = isLast ? text.length : text.length - LOOKAHEAD_LENGTH;
    let at = 0;
    while (at < limit) {
      const character = text[at] as string;
      if (character === '\n') this.#line++;
      if (this.#isSpace(character)) {
        at++;
        continue;
      }
      const end = this.#readFlatObject(text, at) ?? this.#readToken(text, at, isLast);
      if (end === INCOMPLETE) break;
      at = end;
    }
    this.#current?.append(text.slice(this.#from, at));
    this.#from = 0;
    this.#text = text.slice(at);
  }

  #isSpace(character: string): boolean {
    if (character === ' ' || character === '\n' || character === '\t') return true;
    return this.#value === null && character !== '{' && SPACE_BETWEEN_VALUES.test(character);
  }

  /**
   * Reads a value or an item at once if it is a valid object without nesting, as the entries of all
   * formats are. Returns the position after it, or null if its tokens must be read.
   */
  #readFlatObject(text: string, at: number): number | null {
    if (text[at] !== '{' || this.#current !== null || this.#grammar.expected !== 'value')
      return null;
    const end = endOfFlatObject(text, at);
    if (end === null) return null;
    const span = { line: this.#line, text: text.slice(at, end) };
    const value = tryParse(span.text);
    if (value === undefined) return null;
    this.#line += countLineEnds(span.text);
    this.#grammar.skipObject(this.#line);
    this.#report({ line: span.line, value, source: [span] });
    return end;
  }

  #readToken(text: string, at: number, isLast: boolean): number {
    const { closers, expected } = this.#grammar;
    const depth = closers.length;
    const isInArray = closers[depth - 1] === ']';
    const end = this.#grammar.readToken(text, at, this.#line, isLast);
    if (end === INCOMPLETE) return end;
    if (expected === 'name' && depth === 1) this.#name = text.slice(at, end);
    if (expected === 'value' && closers.length >= depth) {
      if (this.#current === null) this.#start(at);
      else if (isInArray || closers.length > depth) this.#current.countItem(this.#line);
    }
    const [value, list, item] = [this.#value as PartialValue, this.#list, this.#item];
    if (list === null) {
      if (text[at] === '[' && this.#isList(depth)) {
        value.append(text.slice(this.#from, end));
        this.#list = { line: value.line, isField: depth > 0, depth: depth + 1 };
      }
    } else if (closers.length < list.depth) {
      this.#list = null;
      this.#from = at;
      value.resume(this.#line);
    } else if (closers.length === list.depth && item !== null) {
      this.#item = null;
      this.#finish(item, text, end);
    }
    if (closers.length === 0) {
      this.#value = null;
      this.#finish(value, text, end);
    }
    return end;
  }

  /** Reports whether an array that starts within `depth` brackets is a list. */
  #isList(depth: number): boolean {
    return depth === 0 || (depth === 1 && JSON.parse(this.#name) === this.#listField);
  }

  #start(at: number): void {
    if (this.#list === null) this.#value = new PartialValue(this.#line);
    else this.#item = new PartialValue(this.#line);
    this.#from = at;
  }

  #finish(partial: PartialValue, text: string, end: number): void {
    partial.append(text.slice(this.#from, end));
    this.#report(partial.parse());
  }

  #report(value: JsonValue): void {
    if (this.#list === null) this.#receiver.value(value);
    else this.#receiver.item(value, this.#list);
  }
}

/** Returns the position after the object at `start`, or null if it is nested or does not end in `text`. */
function endOfFlatObject(text: string, start: number): number | null {
  for (let at = start + 1; at < text.length; at++) {
    const character = text[at];
    if (character === '}') return at + 1;
    if (character === '{' || character === '[') return null;
    if (character !== '"') continue;
    do at = text.indexOf('"', at + 1);
    while (at >= 0 && isEscaped(text, at));
    if (at < 0) return null;
  }
  return null;
}

function isEscaped(text: string, at: number): boolean {
  let start = at;
  while (text.charCodeAt(start - 1) === BACKSLASH) start--;
  return (at - start) % 2 === 1;
}

function tryParse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function countLineEnds(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count++;
  return count;
}
