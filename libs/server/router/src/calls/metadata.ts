/** The request metadata that the router reads or forwards. */
import {
  BACKUP_POSITION,
  CallerMetadata,
  EMPTY_METADATA,
  ExtensionMetadata,
  type Metadata,
} from '@conclave/base';

/** The metadata from which a member determines the user. */
export const CREDENTIAL_NAMES: readonly string[] = [
  'token',
  'authorization',
  CallerMetadata.COMMON_NAME,
];

/**
 * The metadata that is forwarded to members. In particular, a client's session metadata is dropped.
 */
const FORWARDED: readonly string[] = [
  ...CREDENTIAL_NAMES,
  'client-api-version',
  'traceparent',
  'tracestate',
  BACKUP_POSITION,
  ...Object.values(ExtensionMetadata),
];

export function forwardedMetadata(metadata: Metadata): Metadata {
  return selectMetadata(metadata, FORWARDED);
}

/** Returns the entries with the given names, in that order. */
export function selectMetadata(metadata: Metadata, names: readonly string[]): Metadata {
  if (metadata.size === 0) return EMPTY_METADATA;
  let out: Map<string, string> | null = null;
  for (const name of names) {
    const value = metadata.get(name);
    if (value === undefined) continue;
    out ??= new Map();
    out.set(name, value);
  }
  return out ?? EMPTY_METADATA;
}

/** Reports whether the client set etcd's flag to fail fast without a leader. */
export function wantsLeader(metadata: Metadata): boolean {
  return metadata.get('hasleader') === 'true';
}
