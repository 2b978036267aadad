export { ClientEndpoints } from './client-endpoints.js';
export { type HttpExtension, debugVars } from './http/http-router.js';
export { PLAIN_TEXT, onlyMethods, sendBody } from './http/http-response.js';
export { type AlarmName, type NodeVersions, type NodeView, versionsJson } from './node-view.js';
export { CONSOLE_FOLDER, PageFiles } from './http/page-files.js';
export { type KeyError, KeyErrorCode, sendKeyError } from './v2/key-error.js';
export { KeysHttp } from './v2/keys-http.js';
export { v2Limits } from './v2/v2-limits.js';
