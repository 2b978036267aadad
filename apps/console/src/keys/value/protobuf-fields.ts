/** Formats a protobuf message without a schema, like `protoc --decode_raw`. */
import { decodeEditableText, toHex } from '@conclave/base';
import { type FieldContent, RawMessageReader } from '@conclave/diff-export';

type RawField = readonly [number: number, value: string | readonly RawField[]];

const DEPTH_MAX = 20;
const FIELDS_MAX = 20_000;
const HEX_BYTES_MAX = 64;

export function isMessage(bytes: Uint8Array): boolean {
  return bytes.length > 1 && parseFields(bytes, 0, { left: FIELDS_MAX }) !== null;
}

/** Returns null if the bytes are not a message, or have too many fields. */
export function rawMessageText(bytes: Uint8Array): string | null {
  const fields = parseFields(bytes, 0, { left: FIELDS_MAX });
  return fields === null ? null : formatFields(fields, '');
}

function formatFields(fields: readonly RawField[], indent: string): string {
  return fields
    .map(([number, value]) => {
      if (typeof value === 'string') return `${indent}${number}: ${value}\n`;
      return `${indent}${number} {\n${formatFields(value, `${indent}  `)}${indent}}\n`;
    })
    .join('');
}

function parseFields(
  bytes: Uint8Array,
  depth: number,
  budget: { left: number },
): RawField[] | null {
  const reader = new RawMessageReader(bytes);
  const fields: RawField[] = [];
  while (!reader.isAtEnd) {
    const field = reader.field();
    if (field === null || --budget.left < 0) return null;
    fields.push([field.number, formatContent(field.content, depth, budget)]);
  }
  return fields;
}

/**
 * The wire format does not distinguish strings, nested messages and bytes, so each is tried in
 * order.
 */
function formatContent(
  content: FieldContent,
  depth: number,
  budget: { left: number },
): string | readonly RawField[] {
  if (!(content instanceof Uint8Array)) return String(content);
  const text = decodeEditableText(content);
  if (text !== null) return JSON.stringify(text);
  const fields = depth < DEPTH_MAX ? parseFields(content, depth + 1, budget) : null;
  if (fields !== null) return fields;
  const more = content.length > HEX_BYTES_MAX ? ` … (${content.length} bytes)` : '';
  return `0x${toHex(content.subarray(0, HEX_BYTES_MAX))}${more}`;
}
