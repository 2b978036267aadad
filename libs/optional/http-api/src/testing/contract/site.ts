/** A cluster on which the contract of the client port is checked: the simulator, or real processes. */
import type { Duplex } from 'node:stream';
import type { Random } from '@conclave/base';
import type { Client } from '@conclave/sdk';

export type Headers = Record<string, string>;

export interface Site {
  readonly serverCount: number;
  /** Has root's permissions. */
  readonly admin: Client;
  /** Clients of the other protocols of the port. */
  readonly rpcClients: readonly Client[];
  /** The ways to authenticate. Each returns the headers of a request, with a new token if `isRejected`. */
  readonly logins: readonly ((isRejected: boolean) => Promise<Headers>)[];
  /** Each injects a fault, and resolves once it has removed it. */
  readonly faults: readonly ((random: Random) => Promise<void>)[];
  /** Returns null if the server is down. */
  connect(server: number, isHttp2: boolean): Duplex | null;
}

/** Paces the workload. It uses the global timers, which are virtual in the simulator. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
