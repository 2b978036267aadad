/** Bootstrap, assembly and peer admission for one member. See README.md. */
export { ALARM_NAMES, membershipChanges } from './cluster-log.js';
export {
  type InitialLog,
  type BootstrapFlags,
  type MemberIdentity,
  JOINING_LOG,
  newClusterLog,
  resolveInitialMembers,
  restoredLog,
} from './startup/initial-log.js';
export { type Contents, type LogScan, readContents } from './startup/contents.js';
export { decideStart } from './startup/decide.js';
export { FORCE_RECORD } from './startup/decide-force.js';
export { createdWith } from './startup/decide-restore.js';
export {
  REQUEST_FILE,
  RISKS,
  type RecoveryAction,
  type RecoveryRequest,
  type RestorePoint,
  type Risk,
  type SeenData,
  decodeRecoveryRequest,
  encodeRecoveryRequest,
} from './startup/recovery-request.js';
export type {
  BackupFacts,
  ConfiguredMember,
  ConfiguredMembers,
  DataFacts,
  MixedData,
  Observations,
  PeerReport,
  StartFacts,
  StartFlags,
  Unknown,
} from './startup/facts.js';
export { type Decision, type NewMember, type Plan, describePlan } from './startup/plan.js';
export type { Done, StartupDisk, StartupPorts } from './startup/ports.js';
export { type StartedMember, Startup } from './startup/startup.js';
export {
  type JoinRecord,
  type JoinStore,
  type UnusableData,
  damageOf,
  markUnusable,
  readJoinRecord,
  writeJoinRecord,
} from './join/join-record.js';
export { encodeJson as encodeJoinMessage } from './join/json-schema.js';
export {
  type AddRequest,
  CHANGE_TIMEOUT_MS,
  type JoinHandler,
  type JoinReply,
  type JoinRequest,
  type JoinResponse,
  type JoinTransport,
  type MemberStatus,
  type PromoteRequest,
  STATUS_TIMEOUT_MS,
  checkToken,
  decodeJoinRequest,
  decodeJoinResponse,
  describeReply,
  wait,
} from './join/messages.js';
export { type KnownMember, validateHelloResponse, validateHello } from './peers/handshake.js';
export type { KnownPeer } from './peers/known-peers.js';
export {
  Member,
  type MemberAttachment,
  type MemberPorts,
  type MemberTestHooks,
  NOT_READY,
} from './member.js';
export {
  type MemberOptions,
  type MemberSettings,
  SETTINGS_DEFAULT,
  WRITE_BYTES_MAX,
  memberOptions,
} from './member-options.js';
export {
  type MemberDirectory,
  type OpenedMember,
  bootstrapMember,
  openMember,
} from './startup/open-member.js';
export {
  type DataSummary,
  type LostAddress,
  RECOVERY_PATH,
  type RecoveryStatus,
  decodeRecoveryStatus,
} from './recovery-status.js';
export type { PeerNetwork, PeerNetworkEvents, RemoteCluster } from './peers/peers.js';
export { createBackups } from './snapshots/backup-service.js';
export { findPredecessor, isPermanentLearner, sharesUrl, stillRunning } from './join/join-rule.js';
export { WaitLog } from './join/wait-log.js';
export { acknowledgedIn, readAcknowledged } from './peers/watermark-store.js';
export type { VerifyData } from './damage-monitor.js';
export { PEER_FILES } from './peers/peer-files.js';
