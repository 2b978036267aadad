export type { Access, Auth, RolePermission } from './admin/auth.js';
export type { Cluster, ClusterMember } from './admin/cluster.js';
export type { Alarm, Maintenance, MemberStatus, StoreHash } from './admin/maintenance.js';
export type { ClosableChannel, Dial } from './calls/channels.js';
export type { ClientEvents, Logger } from './calls/connection-state.js';
export type { RequestMetadata } from './calls/metadata.js';
export type { RequestOptions } from './calls/request-options.js';
export type { User } from './calls/credentials.js';
export { Client, type ClientOptions } from './client.js';
export { ClientError, type ClientErrorCode } from './client-error.js';
export type { TlsOptions } from './dial/dial-options.js';
export type { Entry } from './entry.js';
export { type Key, type KeyRange, type Value, between, from, prefix } from './key-space.js';
export type { Kv } from './kv.js';
export {
  type DeleteOptions,
  type DeleteResult,
  type GetOptions,
  type LevelOptions,
  type LevelResult,
  type ListOptions,
  type ListResult,
  type Operation,
  type PutOptions,
  type PutResult,
  type SortBy,
  del,
  get,
  list,
  put,
} from './operations.js';
export {
  type Codec,
  type SchemaIssue,
  type SchemaResult,
  type StandardSchema,
  bytes,
  json,
  text,
} from './recipes/codec.js';
export type { CampaignOptions, Election, ElectionOptions, Leadership } from './recipes/election.js';
export type { StreamOptions, TypedFollowOptions } from './recipes/follow.js';
export type { Lock, LockOptions } from './recipes/lock.js';
export type { WaitOptions } from './recipes/pause.js';
export type { RegisterOptions, Registration, TypedRegisterOptions } from './recipes/register.js';
export type { Tx } from './recipes/transact.js';
export type { FollowOptions, TypedKey } from './recipes/typed-key.js';
export {
  type Comparable,
  type Condition,
  type KeyConditions,
  type Operations,
  type ResultsOf,
  type Transaction,
  type TransactionResult,
  when,
} from './transaction.js';
export type { WatchBatch, WatchEvent } from './watch/watch-buffer.js';
export type { RawWatch, RawWatchOptions } from './watch/raw-watch.js';
export type { StalenessOptions } from './watch/staleness.js';
export type { Watch, WatchOptions } from './watch/watch.js';
export type { Lease } from './lease/lease.js';
export type { KeepAliveOptions, LeaseInfo, LeaseOptions, Leases } from './lease/leases.js';
export {
  AuthService,
  ClusterService,
  KvService,
  LeaseService,
  MaintenanceService,
  type MethodDescriptor,
  QuotaService,
} from '@conclave/wire';
