import type { Caller } from '../calls/caller.js';
import type { Client } from '../client.js';
import type { SpareLeases } from './spare-leases.js';

/** The parts of a client that recipes use. A namespace has them too, so recipes work under a prefix. */
export interface Basis {
  readonly kv: Client['kv'];
  readonly watch: Client['watch'];
  /** @internal */
  readonly spareLeases: SpareLeases;
  /** @internal */
  readonly caller: Pick<Caller, 'settings' | 'lastFailure'>;
}
