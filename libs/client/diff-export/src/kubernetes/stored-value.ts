/**
 * Recognizes the values that kube-apiserver stores, without loading the schema. There are three
 * formats: `k8s\0` followed by a protobuf `runtime.Unknown` message that contains the object and its
 * kind; JSON, for custom resources; and `k8s:enc:` followed by ciphertext.
 */
import {
  EMPTY_BYTES,
  decodeStrictUtf8,
  decodeUtf8,
  escapeText,
  truncateText,
} from '@conclave/base';
import { isJsonObject } from '../export-format.js';
import { RawMessageReader } from '../protobuf-reader.js';

export interface KubernetesFormat {
  readonly encoding: 'protobuf' | 'json' | 'encrypted';
  /** One line that is safe to display, such as `Deployment (apps/v1)`. */
  readonly label: string;
  readonly isSecret: boolean;
}

export interface KubernetesValue {
  /** Such as `apps/v1` or `v1`. */
  readonly apiVersion: string;
  /** Such as `Deployment`. */
  readonly kind: string;
  /** The object, encoded as protobuf unless `contentType` is set. */
  readonly raw: Uint8Array;
  readonly contentType: string;
}

const MAGIC = [0x6b, 0x38, 0x73, 0];
const OPENING_BRACE = 0x7b;
const HEADER_BYTES = 256;
const LABEL_CHARS_MAX = 120;
const ENCRYPTED = /^k8s:enc:(\w+):v\d+:([^:]+):/;
/** The API server writes the kind before the data, so this also matches a truncated Secret. */
const JSON_SECRET = /^\{"kind":"Secret","apiVersion":"v1"/;

/** Returns null if the value is in none of the formats. The rest of the value may be malformed. */
export function kubernetesFormat(value: Uint8Array): KubernetesFormat | null {
  if (isKubernetes(value)) {
    const content = new RawMessageReader(value.subarray(MAGIC.length)).field()?.content;
    const type = content instanceof Uint8Array ? lastFields(content) : null;
    return objectFormat('protobuf', textAt(type, 1), textAt(type, 2));
  }
  // The encrypted format starts with the same letter as the protobuf format.
  if (value[0] !== OPENING_BRACE && value[0] !== MAGIC[0]) return null;
  const header = decodeUtf8(value.subarray(0, HEADER_BYTES));
  if (JSON_SECRET.test(header)) return objectFormat('json', 'v1', 'Secret');
  if (value[0] === OPENING_BRACE) return jsonFormat(decodeStrictUtf8(value) ?? '');
  const [, provider, keyName] = ENCRYPTED.exec(header) ?? [];
  if (provider === undefined) return null;
  const label = safeLabel(`Encrypted by the Kubernetes API server (${provider}, ${keyName})`);
  return { encoding: 'encrypted', label, isSecret: false };
}

function jsonFormat(text: string): KubernetesFormat | null {
  if (!text.includes('"apiVersion"')) return null;
  try {
    const { apiVersion, kind, metadata } = JSON.parse(text) as Record<string, unknown>;
    const isObject =
      typeof apiVersion === 'string' && typeof kind === 'string' && isJsonObject(metadata);
    return isObject ? objectFormat('json', apiVersion, kind) : null;
  } catch {
    return null;
  }
}

function objectFormat(
  encoding: 'protobuf' | 'json',
  apiVersion: string,
  kind: string,
): KubernetesFormat {
  const label = kind === '' ? 'Kubernetes object' : safeLabel(`${kind} (${apiVersion})`);
  return { encoding, label, isSecret: apiVersion === 'v1' && kind === 'Secret' };
}

function safeLabel(text: string): string {
  return truncateText(escapeText(text), LABEL_CHARS_MAX);
}

export function isKubernetes(value: Uint8Array): boolean {
  return MAGIC.every((byte, at) => value[at] === byte);
}

/** Returns null if the value is not a well-formed protobuf envelope. */
export function kubernetesValue(value: Uint8Array): KubernetesValue | null {
  if (!isKubernetes(value)) return null;
  const unknown = lastFields(value.subarray(MAGIC.length));
  if (unknown === null) return null;
  const type = lastFields(unknown.get(1) ?? EMPTY_BYTES);
  return {
    apiVersion: textAt(type, 1),
    kind: textAt(type, 2),
    raw: unknown.get(2) ?? EMPTY_BYTES,
    contentType: textAt(unknown, 4),
  };
}

function textAt(fields: ReadonlyMap<number, Uint8Array> | null, number: number): string {
  return decodeUtf8(fields?.get(number) ?? EMPTY_BYTES);
}

/** Returns the length-delimited fields by number. For a repeated field, the last one wins. */
function lastFields(bytes: Uint8Array): ReadonlyMap<number, Uint8Array> | null {
  const fields = new Map<number, Uint8Array>();
  const reader = new RawMessageReader(bytes);
  while (!reader.isAtEnd) {
    const field = reader.field();
    if (field === null) return null;
    if (field.content instanceof Uint8Array) fields.set(field.number, field.content);
  }
  return fields;
}
