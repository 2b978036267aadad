/**
 * Checks the tokens of a sequence of JSON objects and arrays. `JSON.parse` cannot replace this, because
 * the errors of JavaScript engines do not name the line.
 */
import { escapeText, truncateText } from '@conclave/base';
import { FileContentError } from './text-blocks.js';

const EXCERPT_LENGTH = 30;
/** An error message quotes from this many code units, starting at the invalid token. */
export const LOOKAHEAD_LENGTH = 2 * EXCERPT_LENGTH;
/** The result for a token that may continue after the end of the text. */
export const INCOMPLETE = -1;
const DEPTH_MAX = 32;

const LITERAL = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)$/;
const WORD = /[^ \t\n,:[\]{}"]+/y;
// oxlint-disable-next-line no-control-regex
const SPECIAL_IN_STRING = /["\\\0-\x1f]/g;
const ESCAPE = /\\(["\\/bfnrt]|u[\da-fA-F]{4})/y;

export class JsonGrammar {
  /** The closing brackets of the open objects and arrays. */
  readonly closers: string[] = [];
  /** What may follow. `separator` is a comma or a closing bracket. */
  expected: 'value' | 'name' | 'colon' | 'separator' = 'value';
  /** The first character of the previous token. */
  #previous = '';
  #previousLine = 0;

  /**
   * Returns the position after the token at `at`, or `INCOMPLETE`, which changes nothing. Throws if the
   * token is not valid here. Unless `isLast` is set, the text must extend `LOOKAHEAD_LENGTH` beyond `at`.
   */
  readToken(text: string, at: number, line: number, isLast: boolean): number {
    const character = text[at] as string;
    this.#checkCommonMistakes(text, at, line);
    const closer = this.closers.at(-1);
    let end = at + 1;
    if (character === closer && (this.expected === 'separator' || '{['.includes(this.#previous))) {
      this.closers.pop();
      this.#endValue();
    } else if (this.expected === 'separator') {
      if (character !== ',') {
        // The missing character belongs after the previous token, which may be on an earlier line.
        const onLine = '}]'.includes(character) ? line : this.#previousLine;
        throw unexpected(`"," or "${closer}"`, text, at, onLine);
      }
      this.expected = closer === '}' ? 'name' : 'value';
    } else if (this.expected === 'colon') {
      if (character !== ':') throw unexpected('":"', text, at, line);
      this.expected = 'value';
    } else if (this.expected === 'name') {
      if (character !== '"') throw unexpected('a field name in double quotes', text, at, line);
      end = endOfString(text, at, line, isLast);
      if (end === INCOMPLETE) return end;
      this.expected = 'colon';
    } else if (character === '{' || character === '[') {
      if (this.closers.push(character === '{' ? '}' : ']') > DEPTH_MAX) {
        throw invalid(line, `more than ${DEPTH_MAX} levels of nesting`);
      }
      this.expected = character === '{' ? 'name' : 'value';
    } else {
      end = (character === '"' ? endOfString : endOfLiteral)(text, at, line, isLast);
      if (end === INCOMPLETE) return end;
      this.#endValue();
    }
    this.#previous = character;
    this.#previousLine = line;
    return end;
  }

  /** Accepts a valid object that ends on `line`, where a value is expected. */
  skipObject(line: number): void {
    this.#endValue();
    this.#previous = '}';
    this.#previousLine = line;
  }

  #endValue(): void {
    this.expected = this.closers.length === 0 ? 'value' : 'separator';
  }

  #checkCommonMistakes(text: string, at: number, line: number): void {
    const character = text[at] as string;
    const isSlashComment = character === '/' && (text[at + 1] === '/' || text[at + 1] === '*');
    if (character === '#' || isSlashComment) {
      throw invalid(line, 'JSON does not allow comments; remove the comment');
    }
    const isTopLevel = this.closers.length === 0;
    if (isTopLevel ? character === ',' : this.#previous === ',' && '}]'.includes(character)) {
      const commaLine = isTopLevel ? line : this.#previousLine;
      throw invalid(commaLine, 'JSON does not allow a trailing comma; remove the comma');
    }
    if (isTopLevel && character !== '{' && character !== '[') {
      throw invalid(line, `expected a JSON object, found ${excerpt(text, at)}`);
    }
  }
}

function endOfLiteral(text: string, start: number, line: number, isLast: boolean): number {
  WORD.lastIndex = start;
  const [word = ''] = WORD.exec(text) ?? [];
  if (start + word.length === text.length && !isLast) return INCOMPLETE;
  if (!LITERAL.test(word)) throw unexpected('a value', text, start, line);
  return start + word.length;
}

function endOfString(text: string, start: number, line: number, isLast: boolean): number {
  SPECIAL_IN_STRING.lastIndex = start + 1;
  while (SPECIAL_IN_STRING.test(text)) {
    const at = SPECIAL_IN_STRING.lastIndex - 1;
    if (text[at] === '"') return at + 1;
    if (text[at] === '\n') throw unterminated(line);
    if (text[at] !== '\\') {
      throw invalid(line, 'a string contains a tab or a control character; write it as an escape');
    }
    ESCAPE.lastIndex = at;
    if (ESCAPE.test(text)) SPECIAL_IN_STRING.lastIndex = ESCAPE.lastIndex;
    else if (!isLast && at + LOOKAHEAD_LENGTH > text.length) return INCOMPLETE;
    else if (at + 1 < text.length && text[at + 1] !== '\n') {
      throw invalid(line, `invalid escape at ${excerpt(text, at)}; write a backslash as \\\\`);
    }
  }
  if (isLast) throw unterminated(line);
  return INCOMPLETE;
}

function excerpt(text: string, at: number): string {
  const [rest = ''] = text.slice(at, at + LOOKAHEAD_LENGTH).split('\n');
  return `"${escapeText(truncateText(rest, EXCERPT_LENGTH))}"`;
}

function unexpected(expected: string, text: string, at: number, line: number): FileContentError {
  return invalid(line, `not valid JSON: expected ${expected}, found ${excerpt(text, at)}`);
}

function unterminated(line: number): FileContentError {
  return invalid(line, 'unterminated string; the file may be truncated');
}

export function invalid(line: number, reason: string): FileContentError {
  return new FileContentError(`line ${line}: ${reason}`);
}
