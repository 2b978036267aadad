/**
 * Formats an object as YAML in the layout of `kubectl get -o yaml`: keys are sorted, lists are not
 * indented, and multi-line strings are literal blocks. Long lines are not folded, so that a diff shows
 * one line per field. Characters that could control a terminal appear only as escapes in quoted strings.
 */
import { escapeText } from '@conclave/base';
import { Document, type ScalarTag, isScalar, visit } from 'yaml';
import { JsonNumber, type TreeObject, UndecodableError } from './object-tree.js';

const CHARS_MAX = 16 * 1024 * 1024;
/** Parsers disagree about lines of only spaces at the start and the end of a block. */
const BLANK_EDGE = /^\n+$|^\n*[^\S\n]+\n|\n[^\S\n]+\n*$/;
/** PyYAML rejects these unless they are quoted: `=`, and one line with a tab. */
const NOT_PLAIN = /^=$|^[^\n\t]*\t[^\n]*$/;

const JSON_NUMBER: ScalarTag = {
  tag: 'tag:yaml.org,2002:float',
  default: true,
  identify: (value) => value instanceof JsonNumber,
  resolve: (text) => new JsonNumber(text),
  stringify: ({ value }) => (value as JsonNumber).text,
};

/** Throws an `UndecodableError` if the text would be too long. */
export function yamlText(object: TreeObject): string {
  const document = new Document(object, {
    aliasDuplicateObjects: false,
    // Kubernetes parses YAML 1.1, which has more keywords and number formats than YAML 1.2.
    compat: 'yaml-1.1',
    customTags: [JSON_NUMBER],
    sortMapEntries: true,
  });
  let chars = 0;
  visit(document, (_key, node, ancestors) => {
    const text = isScalar(node) && typeof node.value === 'string' ? node.value : '';
    const lines = text.split('\n');
    // The indentation of a line is about as long as the list of its ancestors.
    chars += text.length + lines.length * ancestors.length;
    if (chars > CHARS_MAX) throw new UndecodableError('too large to show');
    const needsQuotes =
      BLANK_EDGE.test(text) ||
      NOT_PLAIN.test(text) ||
      lines.some((line) => escapeText(line) !== line);
    if (isScalar(node) && needsQuotes) node.type = 'QUOTE_DOUBLE';
  });
  const text = document.toString({
    blockQuote: 'literal',
    doubleQuotedAsJSON: true,
    indentSeq: false,
    lineWidth: 0,
    singleQuote: false,
  });
  return text.split('\n').map(escapeText).join('\n');
}
