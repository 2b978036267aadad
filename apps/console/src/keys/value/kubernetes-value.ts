/**
 * Parses Kubernetes' storage format: `k8s\0`, followed by a protobuf `runtime.Unknown` message that
 * contains the object and its kind.
 */
import { EMPTY_BYTES, decodeUtf8 } from '@conclave/base';
import { RawMessageReader } from './protobuf-reader.js';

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

export function isKubernetes(value: Uint8Array): boolean {
  return MAGIC.every((byte, at) => value[at] === byte);
}

/** Returns null if the value is not a well-formed Kubernetes object. */
export function kubernetesValue(value: Uint8Array): KubernetesValue | null {
  if (!isKubernetes(value)) return null;
  const unknown = lastFields(value.subarray(MAGIC.length));
  if (unknown === null) return null;
  const type = lastFields(unknown.get(1) ?? EMPTY_BYTES);
  const textAt = (fields: ReadonlyMap<number, Uint8Array> | null, number: number): string => {
    return decodeUtf8(fields?.get(number) ?? EMPTY_BYTES);
  };
  return {
    apiVersion: textAt(type, 1),
    kind: textAt(type, 2),
    raw: unknown.get(2) ?? EMPTY_BYTES,
    contentType: textAt(unknown, 4),
  };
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
