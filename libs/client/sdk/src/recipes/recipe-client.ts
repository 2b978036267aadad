import type { Caller } from '../calls/caller.js';
import type { Key, KeyRange, KeySpace } from '../key-space.js';
import type { Kv } from '../kv.js';
import type { Watch, WatchOptions } from '../watch/watch.js';
import type { LeasePool } from './lease-pool.js';

/** The parts of a client that recipes use. A namespace has them too, so recipes work under a prefix. */
export interface RecipeClient {
  readonly kv: Kv;
  watch(range: Key | KeyRange, options?: WatchOptions): Watch;
  /** @internal */
  readonly leasePool: LeasePool;
  /** @internal */
  readonly space: KeySpace;
  /** @internal */
  readonly caller: Pick<
    Caller,
    'call' | 'settings' | 'credentials' | 'lastFailure' | 'state' | 'ownWrites'
  >;
}
