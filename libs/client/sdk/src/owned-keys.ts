import { type ByteString, toByteString } from '@conclave/base';

/** The parts of a `Lease` that are needed here. */
export interface OwningLease {
  readonly id: bigint;
  readonly signal: AbortSignal;
}

/** The stored keys of a client's registrations, locks and elections, which must stay on their leases. */
export class OwnedKeys {
  readonly #leases = new Map<ByteString, OwningLease>();

  /** Records the key until its lease ends, or until the returned function is called. */
  add(key: Uint8Array, lease: OwningLease): () => void {
    const name = toByteString(key);
    const remove = (): void => {
      lease.signal.removeEventListener('abort', remove);
      if (this.#leases.get(name) === lease) this.#leases.delete(name);
    };
    if (lease.signal.aborted) return remove;
    this.#leases.set(name, lease);
    lease.signal.addEventListener('abort', remove);
    return remove;
  }

  leaseOf(key: Uint8Array): bigint | undefined {
    return this.#leases.size === 0 ? undefined : this.#leases.get(toByteString(key))?.id;
  }
}
