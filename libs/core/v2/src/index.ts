/** The key store of etcd's v2 API. See README.md. */
export { applyEtcdRequest, readEtcdStore } from './etcd-store.js';
export type { WaitQuery } from './history.js';
export { Listing, type ListingOptions } from './listing.js';
export { V2Node } from './node.js';
export {
  EXPIRED_PER_ENTRY,
  type V2Changes,
  type V2Outcome,
  V2Store,
  v2RequestFault,
} from './store.js';
export { timeText } from './time-text.js';
export { type V2Event, V2Fault, V2FaultCode } from './types.js';
