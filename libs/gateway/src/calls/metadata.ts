/** The request metadata that the router reads or forwards. */
import {
  BACKUP_POSITION,
  CallerMetadata,
  EMPTY_METADATA,
  ExtensionMetadata,
  type Metadata,
  SessionMetadata,
  TraceMetadata,
  URGENT,
} from '@conclave/base';

/** The metadata from which a member determines the user. */
export const CREDENTIAL_NAMES: readonly string[] = [
  'token',
  'authorization',
  CallerMetadata.COMMON_NAME,
];

/** Forwarded metadata that does not affect the content of a response. */
export const NEUTRAL_NAMES: ReadonlySet<string> = new Set([
  ...CREDENTIAL_NAMES,
  TraceMetadata.PARENT,
  'tracestate',
  URGENT,
]);

/**
 * The metadata that is forwarded to members. A session is added only if it is from a write ID.
 */
const FORWARDED: readonly string[] = [
  ...CREDENTIAL_NAMES,
  'client-api-version',
  'traceparent',
  'tracestate',
  BACKUP_POSITION,
  ...Object.values(ExtensionMetadata),
];

const WITH_SESSION = [...FORWARDED, SessionMetadata.SESSION];

export function forwardedMetadata(metadata: Metadata): Metadata {
  const hasWriteId = metadata.get(SessionMetadata.SESSION)?.includes('@') === true;
  return selectMetadata(metadata, hasWriteId ? WITH_SESSION : FORWARDED);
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

/** Adds the client's address, unless it is empty. */
export function withAddress(metadata: Metadata, address: string): Metadata {
  return address === '' ? metadata : new Map(metadata).set(CallerMetadata.ADDRESS, address);
}

/** Reports whether the client set etcd's flag to fail fast without a leader. */
export function wantsLeader(metadata: Metadata): boolean {
  return metadata.get('hasleader') === 'true';
}

/** At this limit, the oldest entry is replaced. */
const ENTRIES_MAX = 16;
/** Metadata with more names is not interned. */
const NAMES_MAX = 8;

/** Maps equal metadata to one object, so that links and sessions can compare it by identity. */
export class MetadataInterner {
  readonly #entries: Metadata[] = [];
  #next = 0;

  intern(metadata: Metadata): Metadata {
    if (metadata.size > NAMES_MAX) return metadata;
    for (const entry of this.#entries) if (isSame(entry, metadata)) return entry;
    this.#entries[this.#next] = metadata;
    this.#next = (this.#next + 1) % ENTRIES_MAX;
    return metadata;
  }
}

function isSame(one: Metadata, other: Metadata): boolean {
  if (one === other) return true;
  if (one.size !== other.size) return false;
  for (const [name, value] of one) if (other.get(name) !== value) return false;
  return true;
}
