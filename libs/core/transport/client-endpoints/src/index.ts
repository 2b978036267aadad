export { ClientEndpoints, type ClientEndpointsPorts } from './client-endpoints.js';
export { type HttpExtension, debugVars } from './http/http-router.js';
export { PLAIN_TEXT, onlyMethods, redirect, sendBody, sendError } from './http/http-response.js';
export { type AlarmName, type NodeVersions, type NodeView, versionsJson } from './node-view.js';
export { HttpGuard } from './http/http-guard.js';
export type { EndpointFactory } from './endpoint.js';
export { etcdServices } from './services/etcd-services.js';
export { readAuthStatus } from './services/auth-status.js';
