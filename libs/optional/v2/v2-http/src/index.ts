/** etcd's v2 HTTP API. See README.md. */
export { v2Endpoint } from './endpoint.js';
export { type KeyError, KeyErrorCode, sendKeyError } from './key-error.js';
export { KeysHttp } from './keys-http.js';
export { v2Limits } from './v2-limits.js';
