/**
 * Converts one YAML document. The library's own check for duplicate keys and its resolution of aliases
 * take quadratic time, so this file does both.
 *
 * A mapping becomes a `Map`. Every scalar is text or bytes, so that `1.10` stays `1.10`, with two exceptions:
 * a value that is left blank is `null`, and a value that is written as `null` or `~` is `undefined`.
 */
import { describeYamlError, escapeText } from '@conclave/base';
import { parseYamlDocuments, yamlErrorAt } from '@conclave/process';
import { SETTING_FILE_BYTES_MAX } from '@conclave/sockets';
import {
  type LineCounter,
  type ParsedNode,
  type YAMLMap,
  isAlias,
  isMap,
  isScalar,
  isSeq,
} from 'yaml';

/** Throws an error whose message is meant for the user. */
export function readYaml(text: string): unknown {
  const { first, others, lines } = parseYamlDocuments(text, SETTING_FILE_BYTES_MAX, {
    schema: 'failsafe',
    customTags: ['binary'],
  });
  const [problem] = first.warnings;
  if (problem !== undefined)
    throw yamlErrorAt(lines, problem.pos[0], describeYamlError(problem.code));
  if (others.length > 0)
    throw new Error('the file must contain one YAML document; remove the --- between its sections');
  return new NodeConverter(lines).value(first.contents);
}

function plainText(node: ParsedNode | null): string | null {
  return isScalar(node) && node.type === 'PLAIN' && node.tag === undefined ? node.source : null;
}

class NodeConverter {
  readonly #lines: LineCounter;
  readonly #anchors = new Map<string, unknown>();

  constructor(lines: LineCounter) {
    this.#lines = lines;
  }

  value(node: ParsedNode | null): unknown {
    if (node === null) return null;
    const value = this.#convert(node);
    if (node.anchor) this.#anchors.set(node.anchor, value);
    return value;
  }

  #convert(node: ParsedNode): unknown {
    if (isMap(node)) return this.#mapping(node);
    if (isSeq(node)) return node.items.map((item) => this.value(item));
    if (isAlias(node)) return this.#anchors.get(node.source);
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
    throw yamlErrorAt(this.#lines, node.range[0], problem);
  }
}
