/**
 * Detects a value's format from its bytes, and formats binary values. A wrong guess is harmless,
 * because every view shows the entire value.
 */
import { decodeEditableText, decodeStrictUtf8, toHex } from '@conclave/base';
import { type FieldContent, RawMessageReader, isJson, isKubernetes } from '@conclave/diff-export';

export const KIND_NAMES = {
  json: 'JSON',
  yaml: 'YAML',
  text: 'Text',
  certificate: 'Certificate',
  kubernetes: 'Kubernetes',
  protobuf: 'Protobuf',
  hex: 'Binary',
} as const;
export type ValueKind = keyof typeof KIND_NAMES;
export const KINDS = Object.keys(KIND_NAMES) as ValueKind[];

const CERTIFICATE = '-----BEGIN CERTIFICATE-----';
/** The number of lines that YAML detection examines. */
const LINES_MAX = 40;
/** Matches `name: value`, `name:`, `- item` and indented lines. */
const YAML_LINE = /^(?:(?:- )*(?:"[^"]+"|'[^']+'|[\w.$/-]+):(?: .*)?|- .+|\s+.+|---|\.\.\.)$/;
const YAML_NAME = /^(?:- )*(?:"[^"]+"|'[^']+'|[\w.$/-]+):(?: |$)/;
/** Larger values are not tested for protobuf. */
const MESSAGE_BYTES_MAX = 1024 * 1024;

/** Returns the encoding, so a Kubernetes object is reported as `protobuf` or `json`. */
export function detectValueKind(value: Uint8Array): ValueKind {
  if (isKubernetes(value)) return 'protobuf';
  const text = decodeEditableText(value);
  if (text === null) {
    const isProtobuf =
      decodeStrictUtf8(value) === null && value.length <= MESSAGE_BYTES_MAX && isMessage(value);
    return isProtobuf ? 'protobuf' : 'hex';
  }
  if (text.includes(CERTIFICATE)) return 'certificate';
  if (isJson(text)) return 'json';
  return isYaml(text) ? 'yaml' : 'text';
}

/** Requires at least two lines, because a single `name: value` could be prose. */
function isYaml(text: string): boolean {
  const lines = text
    .slice(0, 100 * LINES_MAX)
    .split(/\r?\n/, LINES_MAX)
    .filter((line) => line.trim() !== '' && !line.startsWith('#'));
  const names = lines.filter((line) => YAML_NAME.test(line)).length;
  return lines.length > 1 && names > 0 && lines.every((line) => YAML_LINE.test(line));
}

// Formats a protobuf message without a schema, like `protoc --decode_raw`.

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

// Formats bytes as a hex dump with offsets and an ASCII column.

const COLUMNS = 16;

export function hexDump(bytes: Uint8Array): string {
  const lines: string[] = [];
  const digits = Math.max(4, (bytes.length - 1).toString(16).length);
  for (let at = 0; at < bytes.length; at += COLUMNS) {
    const row = bytes.subarray(at, at + COLUMNS);
    const hex = toHex(row)
      .replace(/..(?=.)/g, '$& ')
      .padEnd(3 * COLUMNS - 1);
    const middle = 3 * (COLUMNS / 2);
    const offset = at.toString(16).padStart(digits, '0');
    lines.push(`${offset}  ${hex.slice(0, middle)} ${hex.slice(middle)}  ${asText(row)}`);
  }
  return lines.join('\n');
}

function asText(row: Uint8Array): string {
  let text = '';
  for (const byte of row) text += byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·';
  return text;
}
