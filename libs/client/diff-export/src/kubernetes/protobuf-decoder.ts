/**
 * Converts a protobuf object to the JSON that the API server would return for it. Fields that are not
 * in the schema are preserved under names such as `unknownField7`.
 */
import { EMPTY_BYTES, decodeEditableText, decodeUtf8, encodeBase64 } from '@conclave/base';
import { type FieldContent, RawMessageReader } from '../protobuf-reader.js';
import {
  DecodeBudget,
  JsonNumber,
  type Tree,
  type TreeObject,
  UndecodableError,
  parseJsonTree,
} from './object-tree.js';
import { type FieldType, type MessageType, messageType, parseFields } from './schema.js';
import type { KubernetesValue } from './stored-value.js';

/** The occurrences of each field, by field number. */
type RawFields = ReadonlyMap<number, readonly FieldContent[]>;

const NO_FIELDS: MessageType = new Map();
/** By convention, the first field of every kind is its metadata. */
const UNKNOWN_KIND = parseFields(['1:metadata:meta/ObjectMeta']);
/** Deeper unknown fields are shown as base64. */
const UNKNOWN_DEPTH_MAX = 32;

class MalformedError extends UndecodableError {
  constructor() {
    super('malformed or truncated');
  }
}

/** Throws an `UndecodableError`. A null `value` is a malformed envelope. */
export function decodeProtobufObject(value: KubernetesValue | null): TreeObject {
  if (value === null) throw new MalformedError();
  const { apiVersion, kind, raw } = value;
  const type = messageType(`${apiVersion}/${kind}`);
  const decoder = new ProtobufDecoder();
  const object =
    type === undefined
      ? (unlessMalformed(() => decoder.message(raw, UNKNOWN_KIND, 0)) ??
        decoder.message(raw, NO_FIELDS, 0))
      : decoder.message(raw, type, 0);
  return object.set('apiVersion', apiVersion).set('kind', kind);
}

class ProtobufDecoder {
  readonly #budget = new DecodeBudget();

  message(bytes: Uint8Array, type: MessageType, depth: number): TreeObject {
    const object: TreeObject = new Map();
    for (const { name, isNullIfAbsent } of type.values()) {
      if (isNullIfAbsent) object.set(name, null);
    }
    for (const [number, contents] of this.#fields(bytes, depth)) {
      const field = type.get(number);
      if (field === undefined) {
        const values = contents.map((content) => this.#unknown(content, depth + 1));
        object.set(`unknownField${number}`, values.length === 1 ? (values[0] as Tree) : values);
        continue;
      }
      const value = this.#field(field, contents, depth + 1);
      if (field.name === '' && value instanceof Map) {
        for (const [name, inlined] of value) object.set(name, inlined);
      } else if (!field.omitsZero || !isZero(value)) object.set(field.name, value);
    }
    return object;
  }

  #fields(bytes: Uint8Array, depth: number): RawFields {
    const fields = new Map<number, FieldContent[]>();
    const reader = new RawMessageReader(bytes);
    while (!reader.isAtEnd) {
      this.#budget.spend(depth);
      const field = reader.field();
      if (field === null) throw new MalformedError();
      const contents = fields.get(field.number);
      if (contents === undefined) fields.set(field.number, [field.content]);
      else contents.push(field.content);
    }
    return fields;
  }

  #field({ type, shape }: FieldType, contents: readonly FieldContent[], depth: number): Tree {
    if (shape === 'single') return this.#value(type, contents.at(-1), depth);
    if (shape === 'list') return contents.map((content) => this.#value(type, content, depth + 1));
    return new Map(
      contents.map((content) => {
        const entry = this.#fields(bytesOf(content), depth);
        return [textOf(last(entry, 1)), this.#value(type, last(entry, 2), depth + 1)];
      }),
    );
  }

  /** An undefined `content` is the zero value. */
  #value(type: string, content: FieldContent | undefined, depth: number): Tree {
    if (type === 'string') return textOf(content);
    if (type === 'bytes') return encodeBase64(bytesOf(content));
    if (type === 'bool') return integerOf(content) !== 0n;
    if (type === 'int') return new JsonNumber(String(integerOf(content)));
    const message = messageType(type);
    if (message !== undefined) return this.message(bytesOf(content), message, depth);
    return this.#customJson(type, this.#fields(bytesOf(content), depth), depth);
  }

  /** Decodes the messages whose JSON form is not an object with their fields. */
  #customJson(type: string, fields: RawFields, depth: number): Tree {
    switch (type) {
      case 'time':
      case 'microtime':
        return timeText(fields, type === 'microtime');
      case 'quantity':
        return textOf(last(fields, 1));
      case 'intorstring':
        return integerOf(last(fields, 1)) === 0n
          ? this.#value('int', last(fields, 2), depth)
          : textOf(last(fields, 3));
      case 'strings':
        return (fields.get(1) ?? []).map(textOf);
      case 'json': {
        const raw = bytesOf(last(fields, 1));
        if (raw.length === 0) return null;
        const tree = parseJsonTree(decodeUtf8(raw), depth, this.#budget);
        return tree === undefined ? encodeBase64(raw) : tree;
      }
      default:
        throw new Error(`the Kubernetes schema does not define the type ${type}`);
    }
  }

  /** The wire format does not distinguish strings, messages and bytes, so each is tried in order. */
  #unknown(content: FieldContent, depth: number): Tree {
    if (typeof content === 'bigint') return this.#value('int', content, depth);
    if (typeof content === 'string') return content;
    const nested = (): Tree =>
      depth > UNKNOWN_DEPTH_MAX ? null : this.message(content, NO_FIELDS, depth);
    return decodeEditableText(content) ?? unlessMalformed(nested) ?? encodeBase64(content);
  }
}

function unlessMalformed<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof MalformedError) return null;
    throw error;
  }
}

/** Formats RFC 3339 in UTC. An empty message is Go's zero time, which is null in JSON. */
function timeText(fields: RawFields, hasMicroseconds: boolean): Tree {
  if (fields.size === 0) return null;
  const seconds = integerOf(last(fields, 1));
  const time = new Date(Number(seconds) * 1_000);
  if (Number.isNaN(time.getTime())) return new JsonNumber(String(seconds));
  const microseconds = String(integerOf(last(fields, 2)) / 1_000n).padStart(6, '0');
  return time.toISOString().replace('.000', hasMicroseconds ? `.${microseconds}` : '');
}

function isZero(value: Tree): boolean {
  return value instanceof JsonNumber ? value.text === '0' : !value;
}

function last(fields: RawFields, number: number): FieldContent | undefined {
  return fields.get(number)?.at(-1);
}

function bytesOf(content: FieldContent = EMPTY_BYTES): Uint8Array {
  if (typeof content !== 'object') throw new MalformedError();
  return content;
}

function textOf(content: FieldContent | undefined): string {
  return decodeUtf8(bytesOf(content));
}

function integerOf(content: FieldContent = 0n): bigint {
  if (typeof content !== 'bigint') throw new MalformedError();
  return BigInt.asIntN(64, content);
}
