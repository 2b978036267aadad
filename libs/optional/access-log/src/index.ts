/** The access log of members and gateways. */
export { AccessLog } from './access-log.js';
export { ACCESS_LOG_FLAGS, type AccessLogOptions, accessLogOptions } from './options.js';
export { GatewayTokenUsers, memberTokenUsers } from './token-users.js';
