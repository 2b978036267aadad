/**
 * What Kubernetes stores: `k8s\0`, then a protobuf message `runtime.Unknown` that names the kind of an
 * object and holds it.
 */
import { EMPTY_BYTES, decodeUtf8 } from '@conclave/base';
import { RawMessageReader } from './protobuf-reader.js';

export interface KubernetesValue {
  /** Its group and version, or the version alone: `v1`. */
  readonly apiVersion: string;
  /** Such as `Deployment`. */
  readonly kind: string;
  /** The object, in protobuf unless `contentType` says otherwise. */
  readonly raw: Uint8Array;
  readonly contentType: string;
}

const MAGIC = [0x6b, 0x38, 0x73, 0];

export function isKubernetes(value: Uint8Array): boolean {
  return MAGIC.every((byte, at) => value[at] === byte);
}

/** Null: it is none, or damaged. */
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

/** Fields that have a length, by number; of a repeated one the last. */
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
