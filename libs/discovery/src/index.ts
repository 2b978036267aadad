export { ClusterStore } from './registry/cluster-store.js';
export { DEFAULT_HTTP_OPTIONS, DiscoveryHttp } from './server/discovery-http.js';
export { DiscoveryError, type TokenClient, joinCluster, registerIfNeeded } from './client/join.js';
export { LocalStore } from './registry/local-store.js';
export { MemberFinder, tokenMembers } from './client/member-finder.js';
export { MembershipPublisher } from './client/membership-publisher.js';
export type { ClusterMembership } from './published-cluster.js';
export { abbreviateToken, isToken, registrationOf } from './names.js';
export {
  DEFAULT_STORE_LIMITS,
  type RegistryStore,
  StoreError,
  type StoreLimits,
} from './registry/registry-store.js';
export { type SrvPorts, type SrvQuery, srvCluster } from './client/srv-records.js';
export { DEFAULT_V2_CLIENT, V2TokenClient } from './client/v2-client.js';
export { V3TokenClient } from './client/v3-client.js';
