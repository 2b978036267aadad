/**
 * Parses a user's YAML file in bounded time and memory. The library limits neither the nesting, nor the
 * number of nodes, nor what `<<` merges expand to.
 *
 * Invariant: an error never quotes the file, which may contain a password.
 */
import { describeYamlError } from '@conclave/base';
import {
  type CST,
  Composer,
  type Document,
  type DocumentOptions,
  Lexer,
  LineCounter,
  type ParseOptions,
  type ParsedNode,
  Parser,
  type SchemaOptions,
  isAlias,
  isPair,
  isScalar,
} from 'yaml';

/** A key with its value has about 8 tokens. */
const TOKENS_MAX = 600_000;
const DEPTH_MAX = 32;
const DOCUMENTS_MAX = 100;
/** With all aliases expanded, a document may be this many times larger than the largest file. */
const EXPANSION_MAX = 4;
/** A node counts as this much, plus the length of its text. */
const NODE_SIZE = 64;
const TOO_MANY_ENTRIES = 'the file has too many entries';

export interface YamlDocuments {
  /** It has no errors, and each of its aliases refers to an earlier, complete node. */
  readonly first: Document.Parsed;
  /** They may have errors, and their aliases must not be expanded. */
  readonly others: readonly Document.Parsed[];
  readonly lines: LineCounter;
}

/**
 * Throws an error whose message is meant for the user. `fileBytesMax` is the limit with which the file
 * was read. Duplicate keys are left to the caller, because the library's check takes quadratic time.
 */
export function parseYamlDocuments(
  text: string,
  fileBytesMax: number,
  options: ParseOptions & DocumentOptions & SchemaOptions = {},
): YamlDocuments {
  const lines = new LineCounter();
  // The library's own warnings quote the file.
  const composer = new Composer({ ...options, uniqueKeys: false, logLevel: 'error' });
  const documents: Document.Parsed[] = [];
  // The library has no option to limit its errors, and a stack trace for each token would exhaust the heap.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    for (const document of composer.compose(tokensOf(text, lines), true, text.length)) {
      if (documents.push(document) > DOCUMENTS_MAX)
        throw new Error(`the file has more than ${DOCUMENTS_MAX} YAML documents`);
    }
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
  const [first, ...others] = documents as [Document.Parsed, ...Document.Parsed[]];
  const [problem] = first.errors;
  if (problem !== undefined)
    throw yamlErrorAt(lines, problem.pos[0], describeYamlError(problem.code));
  checkExpandedSize(first.contents, EXPANSION_MAX * fileBytesMax, lines);
  return { first, others, lines };
}

export function yamlErrorAt(lines: LineCounter, offset: number, problem: string): Error {
  const { line, col } = lines.linePos(offset);
  return new Error(`line ${line}, column ${col}: ${problem}`);
}

function* tokensOf(text: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  let count = 0;
  for (const lexeme of new Lexer().lex(text)) {
    if (++count > TOKENS_MAX) throw new Error(TOO_MANY_ENTRIES);
    if (parser.stack.length > DEPTH_MAX)
      throw yamlErrorAt(lines, parser.offset, `more than ${DEPTH_MAX} levels of nesting`);
    for (const token of parser.next(lexeme)) {
      yield token;
      if (token.type === 'error') return;
    }
  }
  yield* parser.end();
}

/** Visits each node once, so it takes linear time however far the aliases expand. */
function checkExpandedSize(root: ParsedNode | null, sizeMax: number, lines: LineCounter): void {
  const anchorSizes = new Map<string, number>();
  let size = 0;
  const add = (node: ParsedNode | null): void => {
    if (node === null) return;
    const fail = (problem: string): never => {
      throw yamlErrorAt(lines, node.range[0], problem);
    };
    const start = size;
    // Within this node, the name already refers to it, so an alias would form a cycle.
    if (node.anchor) anchorSizes.delete(node.anchor);
    if (isAlias(node)) {
      size +=
        anchorSizes.get(node.source) ??
        fail('an anchor must come before its alias; quote a value that starts with *');
    } else if (isScalar(node)) size += node.source.length;
    else {
      for (const item of node.items) (isPair(item) ? [item.key, item.value] : [item]).forEach(add);
    }
    size += NODE_SIZE;
    if (size > sizeMax)
      fail(isAlias(node) ? 'the aliases expand to too much data' : TOO_MANY_ENTRIES);
    if (node.anchor) anchorSizes.set(node.anchor, size - start);
  };
  add(root);
}
