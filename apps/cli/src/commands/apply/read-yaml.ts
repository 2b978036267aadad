/**
 * Reads one YAML document in bounded time and memory. The library's own check for duplicate keys and its
 * resolution of aliases take quadratic time, so this file does both.
 *
 * A mapping becomes a `Map`. Every scalar is text or bytes, so that `1.10` stays `1.10`, with two exceptions:
 * a value that is left blank is `null`, and a value that is written as `null` or `~` is `undefined`.
 */
import { describeYamlError, escapeText } from '@conclave/base';
import {
  type CST,
  Composer,
  Lexer,
  LineCounter,
  type ParsedNode,
  Parser,
  type YAMLMap,
  isAlias,
  isMap,
  isScalar,
  isSeq,
} from 'yaml';

export const FILE_BYTES_MAX = 16 * 1024 * 1024;
/** A key with its value has about 8 tokens. */
const TOKENS_MAX = 600_000;
const DEPTH_MAX = 32;
/** The limit with all aliases expanded. A node counts as `NODE_SIZE` plus the length of its text. */
const EXPANDED_SIZE_MAX = 4 * FILE_BYTES_MAX;
const NODE_SIZE = 64;

/** Throws an error whose message is meant for the user. */
export function readYaml(text: string): unknown {
  const lines = new LineCounter();
  const composer = new Composer({ schema: 'failsafe', customTags: ['binary'], uniqueKeys: false });
  // The library has no option to limit its errors, and a stack trace for each token would exhaust the heap.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  let document, second;
  try {
    [document, second] = composer.compose(tokensOf(text, lines), true, text.length);
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
  const [problem] = [...(document?.errors ?? []), ...(document?.warnings ?? [])];
  if (problem !== undefined) throw errorAt(lines, problem.pos[0], describeYamlError(problem.code));
  if (second !== undefined)
    throw new Error('the file must contain one YAML document; remove the --- between its sections');
  return new NodeConverter(lines).value(document?.contents ?? null);
}

function errorAt(lines: LineCounter, offset: number, problem: string): Error {
  const { line, col } = lines.linePos(offset);
  return new Error(`line ${line}, column ${col}: ${problem}`);
}

function* tokensOf(text: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  let count = 0;
  for (const lexeme of new Lexer().lex(text)) {
    if (++count > TOKENS_MAX)
      throw new Error('the file has too many entries; use conclavectl import for many keys');
    if (parser.stack.length > DEPTH_MAX)
      throw errorAt(lines, parser.offset, `more than ${DEPTH_MAX} levels of nesting`);
    for (const token of parser.next(lexeme)) {
      yield token;
      if (token.type === 'error') return;
    }
  }
  yield* parser.end();
}

function plainText(node: ParsedNode | null): string | null {
  return isScalar(node) && node.type === 'PLAIN' && node.tag === undefined ? node.source : null;
}

class NodeConverter {
  readonly #lines: LineCounter;
  readonly #anchors = new Map<string, { value: unknown; size: number }>();
  #size = 0;

  constructor(lines: LineCounter) {
    this.#lines = lines;
  }

  value(node: ParsedNode | null): unknown {
    if (node === null) return null;
    const start = this.#size;
    const value = this.#convert(node);
    this.#size += NODE_SIZE;
    if (this.#size > EXPANDED_SIZE_MAX) this.#fail(node, 'the aliases expand to too much data');
    if (node.anchor) this.#anchors.set(node.anchor, { value, size: this.#size - start });
    return value;
  }

  #convert(node: ParsedNode): unknown {
    if (isMap(node)) return this.#mapping(node);
    if (isSeq(node)) return node.items.map((item) => this.value(item));
    if (isAlias(node)) {
      const { value, size } =
        this.#anchors.get(node.source) ??
        this.#fail(node, 'an anchor must come before its alias; quote a value that starts with *');
      this.#size += size;
      return value;
    }
    this.#size += node.source.length;
    const text = plainText(node);
    if (text === '') return null;
    return /^(~|null|Null|NULL)$/.test(text ?? '') ? undefined : node.value;
  }

  #mapping({ items }: YAMLMap.Parsed): Map<unknown, unknown> {
    const [own, inherited] = [new Map<unknown, unknown>(), [] as Map<unknown, unknown>[][]];
    for (const pair of items) {
      const key = this.value(pair.key) ?? plainText(pair.key);
      const value = this.value(pair.value);
      const sources: unknown[] = Array.isArray(value) ? value : [value];
      if (plainText(pair.key) === '<<' && sources.every((one) => one instanceof Map))
        inherited.push(sources);
      else if (own.has(key))
        this.#fail(pair.key, `${escapeText(JSON.stringify(key))} is listed twice`);
      else own.set(key, value);
    }
    for (const source of inherited.flat()) {
      for (const [key, value] of source) if (!own.has(key)) own.set(key, value);
    }
    return own;
  }

  #fail(node: ParsedNode, problem: string): never {
    throw errorAt(this.#lines, node.range[0], problem);
  }
}
