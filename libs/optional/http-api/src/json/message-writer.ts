/**
 * Serializes a message as etcd's gateway does: .proto field names, no default values, 64-bit
 * integers as strings, bytes as base64 and enums by name.
 */
import { type ChunkedMessage, assertDefined, quoteText } from '@conclave/base';
import { type Codec, RangeResponse, ResponseOp, TxnResponse, FieldReader } from '@conclave/wire';
import type { FieldPlan, MessagePlan } from './message-plan.js';
import { toBase64 } from './json-values.js';

type Values = Readonly<Record<string, unknown>>;

/** Returns one line of JSON, without a newline. */
export function writeMessage(plan: MessagePlan, message: object): string {
  const values = message as Values;
  let out = '{';
  for (const field of plan.fields) {
    const text = fieldText(field, values);
    if (text === '') continue;
    if (out.length > 1) out += ',';
    out += field.label + text;
  }
  return `${out}}`;
}

/** '' for a field that has its default value. */
function fieldText(field: FieldPlan, values: Values): string {
  const { property, oneof, isRepeated } = field.shape;
  if (oneof !== null) {
    const chosen = values[oneof] as (Values & { $case: string }) | null;
    return chosen?.$case === property ? valueText(field, chosen[property]) : '';
  }
  const value = values[property];
  if (isRepeated) {
    const list = value as readonly unknown[];
    return list.length === 0 ? '' : `[${list.map((one) => valueText(field, one)).join(',')}]`;
  }
  return isDefault(value) ? '' : valueText(field, value);
}

function isDefault(value: unknown): boolean {
  if (value instanceof Uint8Array) return value.length === 0;
  return value === null || value === 0 || value === 0n || value === false || value === '';
}

function valueText(field: FieldPlan, value: unknown): string {
  if (field.message !== null) return writeMessage(field.message, value as object);
  switch (field.shape.kind) {
    case 'bytes':
      return `"${toBase64(value as Uint8Array)}"`;
    case 'string':
      return quoteText(value as string);
    case 'int64':
    case 'uint64':
      return `"${String(value)}"`;
    case 'enum': {
      const name = field.enum?.names.get(value as number);
      return name === undefined ? String(value) : `"${name}"`;
    }
    default:
      return String(value);
  }
}

/** The fields that lead to the rows of a range. They are entered instead of being decoded. */
const NESTED = new Map<Codec<object>, { tag: number; name: string; codec: Codec<object> }>([
  [TxnResponse, { tag: 0x1a, name: 'responses', codec: ResponseOp }],
  [ResponseOp, { tag: 0x0a, name: 'response_range', codec: RangeResponse }],
]);

/** A JSON object that has not been closed. */
interface Level {
  readonly plan: MessagePlan;
  readonly codec: Codec<object>;
  /** The offset at which its message ends. */
  readonly end: number;
  lastField: FieldPlan | null;
}

/**
 * Converts a streamed RangeResponse or TxnResponse to JSON one field at a time, so that it is never in
 * memory as a whole. The text is the same as that of `writeMessage`.
 */
export class StreamedJson {
  readonly #reader: FieldReader;
  readonly #levels: Level[];
  #opening = '{';

  constructor(message: ChunkedMessage, plan: MessagePlan, codec: Codec<object>) {
    this.#reader = new FieldReader(message);
    this.#levels = [{ plan, codec, end: message.length, lastField: null }];
  }

  get isDone(): boolean {
    return this.#levels.length === 0;
  }

  /** Returns the text for the fields that have arrived, ending soon after `lengthMax`. */
  next(lengthMax: number): string {
    let text = this.#opening;
    this.#opening = '';
    while (text.length < lengthMax && !this.isDone) {
      const step = this.#step(this.#levels.at(-1) as Level);
      if (step === null) break;
      text += step;
    }
    return text;
  }

  /** Returns null if more input is needed. */
  #step(level: Level): string | null {
    const reader = this.#reader;
    if (reader.offset === level.end) {
      this.#levels.pop();
      return level.lastField?.shape.isRepeated === true ? ']}' : '}';
    }
    const prefix = reader.peek();
    if (prefix === null) return null;
    const nested = NESTED.get(level.codec);
    if (prefix.tag === nested?.tag) {
      const field = level.plan.fields.find(({ shape }) => shape.name === nested.name) as FieldPlan;
      const plan = assertDefined(field.message, 'a nested field is a message');
      const end = reader.offset + prefix.bytes;
      this.#levels.push({ plan, codec: nested.codec, end, lastField: null });
      reader.take(prefix.prefixBytes);
      return `${startValue(level, field)}{`;
    }
    const bytes = reader.take(prefix.bytes);
    if (bytes === null) return null;
    const values = level.codec.decode(bytes) as Record<string, unknown>;
    for (const field of level.plan.fields) {
      const text = fieldText(field, values);
      if (text === '') continue;
      return startValue(level, field) + (field.shape.isRepeated ? text.slice(1, -1) : text);
    }
    return '';
  }
}

/** Returns the text between the previous value of the object and the next value of `field`. */
function startValue(level: Level, field: FieldPlan): string {
  const { lastField } = level;
  if (lastField === field) return ',';
  level.lastField = field;
  const separator = lastField === null ? '' : lastField.shape.isRepeated ? '],' : ',';
  return separator + field.label + (field.shape.isRepeated ? '[' : '');
}
