/** The interfaces through which a `LinkPool` reaches the members. */
import type { Channel, Clock, Probe } from '@conclave/base';
import type { HelloResponse, MembersFrame, RefusalCode, Revocations } from '@conclave/wire';

/** Dials `url` immediately, and again after each failure or disconnect, until it is closed. */
export type Dial = (url: string, owner: DialOwner) => DialHandle;

export interface DialHandle {
  /**
   * Closes the link, if there is one, after a short time for its unary calls to finish. The owner is
   * not called before this method returns.
   */
  close(reason: string): void;
}

/** Receives no calls before `Dial` has returned. */
export interface DialOwner {
  /** The cluster to connect to, or 0n for any. It is read for each attempt. */
  clusterId(): bigint;
  /** A member completed the handshake. Returns the owner of the link, or the reason to close it. */
  connected(member: ConnectedMember): LinkOwner | string;
  /** The member rejected the handshake. The dialer will retry. */
  refused(code: RefusalCode): void;
}

export type ConnectedMember = Pick<HelloResponse, 'clusterId' | 'memberId' | 'name'> &
  Partial<Pick<HelloResponse, 'incarnation'>>;

export interface LinkOwner {
  /** Called once, before the other methods. */
  up(channel: Channel): void;
  /** Returns false if the member is ignored, because it is on another timeline or in another cluster. */
  members(frame: MembersFrame): boolean;
  /** Called last, before the calls on the channel end. */
  closed(reason: string): void;
}

/** Enforces the revoked certificates on a gateway's connections. */
export interface RevocationPort {
  add(revocations: Revocations): void;
  /** Closes the revoked connections. Returns true once they are closed and their calls are canceled. */
  disconnect(): boolean;
}

export interface LinkPoolPorts {
  readonly clock: Clock;
  readonly probe: Probe;
  readonly dial: Dial;
  readonly revoked?: RevocationPort;
}
