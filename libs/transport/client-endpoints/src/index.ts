export {
  ClientEndpoints,
  type ClientEndpointsOptions,
  type ClientEndpointsPorts,
  type EndpointProtocols,
} from './client-endpoints.js';
export { debugVars } from './http/debug-vars.js';
export { onlyMethods } from './http/http-response.js';
export { type HttpExtension } from './http/http-router.js';
export { type AlarmName, type NodeVersions, type NodeView, versionsJson } from './node-view.js';
export { CONSOLE_FOLDER, PageFiles } from './http/page-files.js';
export { type KeyError, KeyErrorCode, sendKeyError } from './v2/key-error.js';
export { KeysHttp, type KeysPorts } from './v2/keys-http.js';
export { type V2Limits, v2Limits } from './v2/v2-limits.js';
