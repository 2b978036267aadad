/** The key store of etcd's v2 API. See README.md. */
export { applyEtcdRequest, readEtcdStore } from './etcd-store.js';
export type { WaitQuery } from './history.js';
export { Listing } from './listing.js';
export { V2Node } from './node.js';
export { V2Store, v2RequestFault } from './store.js';
export { timeText } from './time-text.js';
export { type V2Event, V2Fault, V2FaultCode } from './types.js';
