/** The key store of etcd's v2 API. See README.md. */
export { applyEtcdRequest, readEtcdStore } from './etcd-store.js';
export type { WaitQuery } from './history.js';
export { V2Listing } from './listing.js';
export { V2Node } from './node.js';
export { V2Store, validateV2Request } from './store.js';
export { timeText } from './time-text.js';
export { type V2Event, V2StoreError, V2StoreErrorCode } from './types.js';
