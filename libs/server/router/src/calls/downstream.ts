/**
 * A stream to one member, on behalf of a client stream that can outlive it. After `release`, its
 * events are dropped.
 *
 * Invariant: while it has an owner, the owner is in the `users` of its link.
 */
import type {
  Channel,
  ClientCall,
  ClientCallEvents,
  EndOrigin,
  Metadata,
  StatusCode,
} from '@conclave/base';
import type { LinkEntry, LinkUser } from '../members/member-link.js';

export interface DownstreamOwner extends LinkUser {
  response(bytes: Uint8Array): void;
  /** The owner must release the stream. */
  downstreamEnded(code: StatusCode, message: string, origin: EndOrigin): void;
  downstreamDrained(): void;
}

export class Downstream implements ClientCallEvents {
  readonly entry: LinkEntry;
  #owner: DownstreamOwner | null;
  #call: ClientCall | null = null;

  constructor(owner: DownstreamOwner, entry: LinkEntry) {
    this.#owner = owner;
    this.entry = entry;
    entry.users.add(owner);
  }

  /**
   * Returns false if the channel ended the stream immediately. The owner has then been notified.
   */
  open(method: string, metadata: Metadata): boolean {
    const channel: Channel = this.entry.channel;
    this.#call = channel.open(method, metadata, null, this);
    return this.#owner !== null;
  }

  get isOwned(): boolean {
    return this.#owner !== null;
  }

  send(bytes: Uint8Array): boolean {
    return this.#call === null || this.#call.send(bytes);
  }

  halfClose(): void {
    this.#call?.halfClose();
  }

  pauseInput(): void {
    this.#call?.pauseInput();
  }

  resumeInput(): void {
    this.#call?.resumeInput();
  }

  release(cancel: boolean): void {
    const owner = this.#owner;
    if (owner === null) return;
    this.#owner = null;
    this.entry.users.delete(owner);
    if (cancel) this.#call?.cancel();
  }

  message(bytes: Uint8Array): void {
    this.#owner?.response(bytes);
  }

  ended(code: StatusCode, message: string, origin: EndOrigin = 'handler'): void {
    this.#owner?.downstreamEnded(code, message, origin);
  }

  drained(): void {
    this.#owner?.downstreamDrained();
  }
}
