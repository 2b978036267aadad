/** The keys and the RPCs of etcd's v2 API. See README.md. */
export { applyEtcdRequest, readEtcdStore } from './etcd-store.js';
export { V2Store } from './store.js';
export { v2Attachment } from './v2-attachment.js';
export { V2Keys, v2StoreOf } from './v2-keys.js';
export { v2Rows } from './v2-rows.js';
export { V2StoreErrorCode } from './types.js';
