/** A member as a process: its flags, start-up, listeners and shutdown. See README.md. */
export type { NodeConfig } from './config/node-config.js';
export {
  type FailpointHooks,
  type NodeHooks,
  type StartContext,
  startContext,
} from './start-context.js';
export { acceptsOwnProof } from './auth/server-proof.js';
export { planStart } from './startup/start-member.js';
export {
  type LoadResult,
  type OptionalConfig,
  loadNodeConfig,
  readNodeSettings,
  usage,
} from './config/load-config.js';
export { joinHttp, joinTransport } from './peers/join-http.js';
export {
  type Bootstrap,
  type InitialMember,
  type RestoreConfig,
  type V3Discovery,
  isLoopbackUrl,
  parseInitialCluster,
} from './config/bootstrap-config.js';
export { ConclaveNode } from './node.js';
export { FailedCheck } from './startup/initial-hash-check.js';
export type {
  AssembledNode,
  DynamicBootstrap,
  MemberSource,
  NodeAttachment,
  NodeFeatures,
  StartupFeatures,
} from './node-features.js';
export { serveWaitingProbes } from './startup/waiting-server.js';
export { flagGroups } from './config/flag-table.js';
export { within } from './within.js';
export { importPublishedRevocations } from './auth/published-revocations.js';
