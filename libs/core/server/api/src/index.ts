/** etcd's RPCs, independent of the client protocol. See README.md. */
export { Api, type ApiAttachment } from './api.js';
export {
  type MembershipChange,
  type MembershipContext,
  addition,
  mayAdd,
  mayPromote,
  mayRemove,
  promotion,
  proposeChange,
  removal,
} from './cluster/membership-change.js';
export { type ApiErrorCode, failureOf } from './error-table.js';
export type { CallGate } from './call/call-scope.js';
export { API_DEFAULTS, type ApiOptions, type AuthPorts, QUOTA_BYTES_DEFAULT } from './options.js';
export { ApiContext, type UnaryMethod } from './context.js';
export { wasForwarded } from './forwarding/to-leader.js';
export { type CallListener, UnaryCall, type WaitPhase } from './call/unary-call.js';
export { queryOtherMembers, serveAtMember } from './forwarding/to-member.js';
export { serveAtLessor } from './lease/lease.js';
export { moveLeaderFromAnywhere, statusOf } from './maintenance/maintenance.js';
export { Access, type AccessErrorCode } from './auth/access.js';
export { unlessGatewayIsCutOff } from './auth/survey.js';
export { tryDecode } from './forwarding/member-link.js';
export { ServerStreamingCall } from './call/streaming-call.js';
export { implement } from './methods.js';
