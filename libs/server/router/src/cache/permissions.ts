/**
 * What the read cache stores about clients while authentication is enabled.
 *
 * The gateway never validates credentials itself. Stored permissions only save the leader from sending
 * them again: they take effect for a batch only if the leader accepts the credentials for that batch and
 * reports the same auth version.
 */
import { type Metadata, compareBytes, utf8Length } from '@conclave/base';
import { CREDENTIAL_NAMES } from '../calls/metadata.js';

/** The estimated memory of a map entry or a typed array, excluding its contents. */
const OBJECT_BYTES = 128;
/** An upper bound on the protobuf framing of one reader. */
const FRAMING_BYTES = 32;

export interface ClientCredentials {
  /** Equal for two clients if and only if their credentials are equal. */
  readonly id: string;
  /** Alternating names and values. */
  readonly metadata: string[];
  /** An upper bound on their size in a validation request. */
  readonly bytes: number;
}

export function clientCredentials(requestMetadata: Metadata): ClientCredentials {
  const metadata: string[] = [];
  for (const name of CREDENTIAL_NAMES) {
    const value = requestMetadata.get(name);
    if (value !== undefined) metadata.push(name, value);
  }
  const id = JSON.stringify(metadata);
  return { id, metadata, bytes: FRAMING_BYTES + utf8Length(id) };
}

/** The keys that a user may read at one auth version of the leader. Immutable. */
export class ReadPermissions {
  readonly authVersion: number;
  /** The estimated memory use. */
  readonly bytes: number;
  /** The start and the exclusive end of each range, in ascending order. */
  readonly #bounds: readonly Uint8Array[];

  /** Copies `bounds`, so that the response that contained them can be freed. */
  constructor(authVersion: number, bounds: readonly Uint8Array[]) {
    this.authVersion = authVersion;
    this.#bounds = bounds.map((bound) => new Uint8Array(bound));
    this.bytes = bounds.reduce((sum, { length }) => sum + OBJECT_BYTES + length, OBJECT_BYTES);
  }

  /** A key is inside a range if an odd number of bounds is less than or equal to it. */
  allows(key: Uint8Array): boolean {
    let lo = 0;
    let hi = this.#bounds.length;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      if (compareBytes(this.#bounds[mid] as Uint8Array, key) <= 0) lo = mid + 1;
      else hi = mid;
    }
    return lo % 2 === 1;
  }
}

/** Permissions by `ClientCredentials.id`. At its size limit, the oldest entries are evicted. */
export class PermissionStore {
  readonly #bytesMax: number;
  readonly #entries = new Map<string, ReadPermissions>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get(id: string): ReadPermissions | null {
    return this.#entries.get(id) ?? null;
  }

  set(id: string, permissions: ReadPermissions): void {
    this.#delete(id);
    this.#entries.set(id, permissions);
    this.#bytes += entryBytes(id, permissions);
    if (this.#bytes <= this.#bytesMax) return;
    for (const oldest of this.#entries.keys()) {
      this.#delete(oldest);
      if (this.#bytes <= this.#bytesMax) break;
    }
  }

  clear(): void {
    this.#entries.clear();
    this.#bytes = 0;
  }

  #delete(id: string): void {
    const permissions = this.#entries.get(id);
    if (permissions === undefined) return;
    this.#entries.delete(id);
    this.#bytes -= entryBytes(id, permissions);
  }
}

function entryBytes(id: string, permissions: ReadPermissions): number {
  return OBJECT_BYTES + id.length + permissions.bytes;
}
