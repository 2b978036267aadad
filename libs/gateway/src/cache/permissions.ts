/**
 * What the read cache stores about clients while authentication is enabled.
 *
 * The gateway never validates credentials itself. Stored permissions only save the leader from sending
 * them again: they take effect for a batch only if the leader accepts the credentials for that batch and
 * reports the same auth version.
 */
import { type Metadata, compareBytes, utf8Length } from '@conclave/base';
import { CacheMap } from '@conclave/memory';
import type { ChangesSinceResponse, ReaderCredentials } from '@conclave/wire';
import { CREDENTIAL_NAMES } from '../calls/metadata.js';

/** The estimated memory of a map entry or a typed array, excluding its contents. */
const OBJECT_BYTES = 208;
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
class ReadPermissions {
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

/** Permissions by `ClientCredentials.id`. */
export class PermissionStore extends CacheMap<ReadPermissions> {
  constructor(bytesMax: number) {
    super(bytesMax, (id, permissions) => OBJECT_BYTES + id.length + permissions.bytes);
  }
}

/** A validation request must fit into one link frame. */
export const READERS_BYTES_MAX = 48 * 1024;
/** A member accepts no more than this in one request. */
const READERS_MAX = 1_024;

interface Reader {
  readonly credentials: ClientCredentials;
  /** Referenced here because the store may evict it while the request is in flight. */
  permissions: ReadPermissions | null;
}

/** The clients of one batch of gets, which the leader authenticates once each. */
export class BatchReaders {
  readonly #store: PermissionStore;
  readonly #readers: Reader[] = [];
  readonly #byId = new Map<string, Reader>();
  /** The reader of each get, in the order of the batch. */
  readonly #byGet: Reader[] = [];
  #bytes = 0;
  #isSealed = false;

  constructor(store: PermissionStore) {
    this.#store = store;
  }

  /** Records the client of the next get. Returns false if the request cannot include that client. */
  add(credentials: ClientCredentials): boolean {
    let reader = this.#byId.get(credentials.id);
    if (reader === undefined) {
      if (this.#isSealed || this.#readers.length === READERS_MAX) return false;
      if (this.#bytes + credentials.bytes > READERS_BYTES_MAX) return false;
      this.#bytes += credentials.bytes;
      reader = { credentials, permissions: this.#store.get(credentials.id) ?? null };
      this.#readers.push(reader);
      this.#byId.set(credentials.id, reader);
    }
    this.#byGet.push(reader);
    return true;
  }

  /** Returns the readers for the request. From now on, `add` accepts only these clients. */
  seal(): ReaderCredentials[] {
    this.#isSealed = true;
    return this.#readers.map(({ credentials, permissions }) => {
      return { metadata: credentials.metadata, authVersion: permissions?.authVersion ?? 0 };
    });
  }

  /** Applies the leader's response. Must be called before `allows`. */
  resolve({ authVersion, accepted, readable }: ChangesSinceResponse): void {
    for (const { readers, bounds } of readable) {
      const permissions = new ReadPermissions(authVersion, bounds);
      for (const index of readers) {
        const reader = this.#readers[index];
        if (reader === undefined) continue;
        reader.permissions = permissions;
        this.#store.set(reader.credentials.id, permissions);
      }
    }
    for (const [index, reader] of this.#readers.entries()) {
      const isCurrent = reader.permissions?.authVersion === authVersion;
      if (accepted[index] !== 1 || !isCurrent) reader.permissions = null;
    }
  }

  /** Reports whether the client of the get at `index` in the batch may read `key`. */
  allows(index: number, key: Uint8Array): boolean {
    return this.#byGet[index]?.permissions?.allows(key) === true;
  }
}
