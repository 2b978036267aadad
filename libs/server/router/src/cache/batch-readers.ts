/** The clients of one batch of gets, which the leader authenticates once each. */
import type { ChangesSinceResponse, ReaderCredentials } from '@conclave/wire';
import { type ClientCredentials, type PermissionStore, ReadPermissions } from './permissions.js';

/** A validation request must fit into one link frame. */
export const READERS_BYTES_MAX = 48 * 1024;
/** A member accepts no more than this in one request. */
const READERS_MAX = 1_024;

interface Reader {
  readonly credentials: ClientCredentials;
  /** Referenced here because the store may evict it while the request is in flight. */
  permissions: ReadPermissions | null;
}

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
      reader = { credentials, permissions: this.#store.get(credentials.id) };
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
