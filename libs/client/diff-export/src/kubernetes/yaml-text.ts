/**
 * Formats an object as YAML in the layout of `kubectl get -o yaml`: keys are sorted, lists are not
 * indented, and multi-line strings are literal blocks. Long lines are not folded, so that a diff shows
 * one line per field. Characters that could control a terminal appear only as escapes in quoted strings.
 */
import { escapeText } from '@conclave/base';
import { JsonNumber, type Tree, type TreeObject, UndecodableError } from './object-tree.js';

const CHARS_MAX = 16 * 1024 * 1024;
/** YAML requires the explicit form `? KEY` above 1024 characters. */
const KEY_CHARS_MAX = 1_000;

const YAML_SYNTAX = /^$|^[\s,[\]{}#&*!|>'"%@`]|^[-?:](?: |$)|^(?:---|\.\.\.)|: | #|\t|[\s:]$/;
/** Kubernetes parses YAML 1.1, which has more keywords and number formats than YAML 1.2. */
const KEYWORD = /^(?:~|null|y|yes|n|no|true|false|on|off|<<|=|[-+]?\.(?:inf|nan))$/i;
const NUMBER = /^[-+]?(?:0[xob][\da-f_]+|(?:\d[\d_:]*(?:\.[\d_]*)?|\.\d[\d_]*)(?:e[-+]?\d+)?)$/i;
const TIMESTAMP = /^\d{4}-\d\d?-\d\d?(?:$|[t ])/i;
const LONE_SURROGATE = /\p{Cs}/u;

/** Throws an `UndecodableError` if the text would be too long. */
export function yamlText(object: TreeObject): string {
  const writer = new YamlWriter();
  writer.value(object, '', '');
  return writer.text;
}

class YamlWriter {
  text = '';

  /**
   * `start` is the text before the value on its first line: indentation and list markers. `indent` is
   * the indentation of the following lines.
   */
  value(value: Tree, start: string, indent: string): void {
    if (!hasEntries(value)) return this.#scalar(value, start, indent);
    let prefix = start;
    if (Array.isArray(value)) {
      for (const item of value) {
        this.value(item, `${prefix}- `, `${indent}  `);
        prefix = indent;
      }
      return;
    }
    for (const name of [...value.keys()].sort()) {
      this.#entry(name, value.get(name) ?? null, prefix, indent);
      prefix = indent;
    }
  }

  #entry(name: string, value: Tree, start: string, indent: string): void {
    const key = oneLineString(name);
    const head = key.length > KEY_CHARS_MAX ? `${start}? ${key}\n${indent}:` : `${start}${key}:`;
    if (!hasEntries(value)) return this.#scalar(value, `${head} `, `${indent}  `);
    this.#line(head);
    const inner = Array.isArray(value) ? indent : `${indent}  `;
    this.value(value, inner, inner);
  }

  #scalar(value: Tree, start: string, indent: string): void {
    if (typeof value !== 'string') return this.#line(start + literalText(value));
    const lines = value.replace(/\n$/, '').split('\n');
    // Parsers disagree about lines of only spaces at the start and the end of a block.
    const edges = [lines.find(Boolean) ?? '', lines.findLast(Boolean) ?? ''];
    const isBlock =
      value.includes('\n') && edges.every((line) => /\S/.test(line)) && lines.every(isPrintable);
    if (!isBlock) return this.#line(start + oneLineString(value));
    const chomping = value.endsWith('\n\n') ? '+' : value.endsWith('\n') ? '' : '-';
    this.#line(`${start}|${/^\s/.test(value) ? '2' : ''}${chomping}`);
    for (const line of lines) this.#line(line === '' ? '' : indent + line);
  }

  #line(line: string): void {
    this.text += `${line}\n`;
    if (this.text.length > CHARS_MAX) throw new UndecodableError('too large to show');
  }
}

function hasEntries(value: Tree): value is Tree[] | TreeObject {
  return value instanceof Map ? value.size > 0 : Array.isArray(value) && value.length > 0;
}

function literalText(value: Exclude<Tree, string>): string {
  if (value instanceof JsonNumber) return value.text;
  if (value instanceof Map) return '{}';
  return Array.isArray(value) ? '[]' : String(value);
}

function oneLineString(text: string): string {
  const needsQuotes = [YAML_SYNTAX, KEYWORD, NUMBER, TIMESTAMP].some((form) => form.test(text));
  return needsQuotes || !isPrintable(text) ? escapeText(JSON.stringify(text)) : text;
}

function isPrintable(text: string): boolean {
  return escapeText(text) === text && !LONE_SURROGATE.test(text);
}
