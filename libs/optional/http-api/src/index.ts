/** The JSON and WebSocket endpoints. See README.md. */
export { jsonEndpoint, socketEndpoint } from './endpoints.js';
export { hexValue } from './json/json-values.js';
export { readJsonHeaders } from './json/json-protocol.js';
export { HttpOutput } from './http-output.js';
