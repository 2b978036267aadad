/** The plain HTTP, JSON and WebSocket endpoints. See README.md. */
export { jsonEndpoint, socketEndpoint } from './endpoints.js';
export { readJsonHeaders } from './json/json-protocol.js';
export { HttpOutput } from './http-output.js';
export { type Body, type BodyLimits, BodyReader } from './body-reader.js';
export { PasswordLogins, basicCredentials } from './password-logins.js';
export { plainEndpoint } from './plain/plain-api.js';
