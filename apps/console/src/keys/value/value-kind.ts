/**
 * Detects a value's format from its bytes. A wrong guess is harmless, because every view shows the
 * entire value.
 */
import { decodeEditableText, decodeStrictUtf8 } from '@conclave/base';
import { isJson, isKubernetes } from '@conclave/diff-export';
import { isMessage } from './protobuf-fields.js';

export const KINDS = [
  'json',
  'yaml',
  'text',
  'certificate',
  'kubernetes',
  'protobuf',
  'hex',
] as const;
export type ValueKind = (typeof KINDS)[number];

export const KIND_NAMES: Readonly<Record<ValueKind, string>> = {
  json: 'JSON',
  yaml: 'YAML',
  text: 'Text',
  certificate: 'Certificate',
  kubernetes: 'Kubernetes',
  protobuf: 'Protobuf',
  hex: 'Binary',
};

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
