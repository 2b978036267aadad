/**
 * The keys of a lock, and who holds it (ADR 45).
 *
 *     NAME/ID         A *ticket*: a place in etcd's queue. The one with the lowest create revision is first.
 *     NAME            The *marker*, which the first ticket creates with its own lease.
 *     NAME.queue/ID   A *legacy waiter*: a client of a release before 0.7, which then creates the marker.
 *                     A ticket that waits has such a key too, because programs for those clients list them.
 *
 * etcd's clients respect only the queue, and the earlier clients only the marker. A ticket of this API
 * therefore holds the lock once it has both. Each ticket has a lease of its own, which is never granted
 * again, and whose revocation removes all of its keys at once.
 */
import { type ByteString, fromByteString, toByteString } from '@conclave/base';
import { type KeyValue, keyOfLease, prefixOf } from '@conclave/wire';
import { isKeyLease, leaseIdOf } from './key-leases.js';
import { KeySelection, type Position } from './key-selection.js';

/** The keys of a lock at one revision. */
export interface LockState {
  readonly position: Position;
  /** The first ticket. */
  readonly first: KeyValue | undefined;
  readonly marker: KeyValue | undefined;
  /** The one with the oldest write, unless a ticket has waited for longer. */
  readonly legacyWaiter: KeyValue | undefined;
  /** The caller's ticket. */
  readonly ticket: KeyValue | undefined;
}

export class LockKeys {
  readonly marker: KeySelection;
  readonly tickets: KeySelection;
  readonly prefix: ByteString;
  readonly legacyPrefix: ByteString;

  constructor(name: ByteString | null) {
    this.marker = KeySelection.ofKey(name);
    this.prefix = prefixOf(this.marker.key);
    this.legacyPrefix = `${name}.queue/`;
    this.tickets = KeySelection.ofPrefix(this.prefix);
  }

  ticketOf(id: string): Uint8Array {
    return fromByteString(this.prefix + id);
  }

  legacyKeyOf(ticket: Uint8Array): Uint8Array {
    return fromByteString(this.legacyPrefix + toByteString(ticket).slice(this.prefix.length));
  }

  newLease(ttl: number): bigint {
    return leaseIdOf(this.tickets.key, ttl, null);
  }

  /** Reports whether this API has written a key for this lock. */
  isOwn(entry: KeyValue | undefined): entry is KeyValue {
    return entry !== undefined && isKeyLease({ key: this.tickets.key, lease: entry.lease });
  }

  /**
   * The earlier clients could store anything under the name of a lock, so a key that cannot be a ticket
   * does not delay this API. Any other key might be that of an unknown recipe.
   */
  readonly isTicket = (entry: KeyValue): boolean => {
    const { lease } = entry;
    const key = toByteString(entry.key);
    if (lease === 0n || key.includes('/', this.prefix.length)) return false;
    if (key === toByteString(keyOfLease(this.prefix, lease))) return true;
    return !isKeyLease(entry) && !new LockKeys(key).isOwn(entry);
  };

  /** Reports whether a ticket of this API holds the lock. Only the first one creates the marker. */
  isHeld(ticket: KeyValue | undefined, marker: KeyValue | undefined): boolean {
    return this.isOwn(ticket) && marker?.lease === ticket.lease;
  }

  /** Returns the key of the holder, whichever kind of client that is. */
  holderOf({ first, marker }: LockState): KeyValue | undefined {
    if (first === undefined) return marker;
    return this.isHeld(first, marker) || !this.isOwn(first) ? first : marker;
  }

  isFree({ first, marker, legacyWaiter }: LockState): boolean {
    return (first ?? marker ?? legacyWaiter) === undefined;
  }
}
