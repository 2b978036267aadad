/** Decides which copy of the data is the cluster. See README.md. */
export { copyOfSummary } from './model/data-copy.js';
export { areForked } from './model/timelines.js';
export type {
  BootstrapFlags,
  KnownPeer,
  MemberIdentity,
  RemoteCluster,
} from './formats/identities.js';
export {
  type AddRequest,
  CHANGE_TIMEOUT_MS,
  type ContactReply,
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
  statusesOf,
  wait,
} from './formats/join-messages.js';
export {
  type JoinRecord,
  type JoinStore,
  type UnusableData,
  damageOf,
  markUnusable,
  newJoinRecord,
  readJoinRecord,
  writeJoinRecord,
} from './formats/join-record.js';
export { encodeJson } from './formats/json-schema.js';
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
} from './formats/recovery-request.js';
export {
  type DataSummary,
  type ListedMember,
  type LostAddress,
  RECOVERY_PATH,
  type RecoveryStatus,
  decodeRecoveryStatus,
} from './formats/recovery-status.js';
export type { BackupFacts } from './member/backup-facts.js';
export { type Contents, readContents } from './member/contents.js';
export { findLeader } from './member/decide-auto-join.js';
export {
  awaitsAnnouncements,
  consent,
  flagsDigest,
  storedDecision,
} from './member/decide-bootstrap.js';
export { runningCluster } from './member/decide-first-start.js';
export {
  FORCE_RECORD,
  FORCE_WAIT_MS,
  entryToSkipAgain,
  forceOutcome,
} from './member/decide-force.js';
export { withRequest } from './member/decide-request.js';
export { createdWith, joinedClusterCreatedWith, restoreFlags } from './member/decide-restore.js';
export { decideStart, problemOf } from './member/decide.js';
export {
  type ConfiguredMember,
  type ConfiguredMembers,
  type DataFacts,
  type MixedData,
  NO_RESPONSE,
  type Observations,
  type PeerReply,
  type PeerReport,
  type StartFacts,
  type StartFlags,
  type Unknown,
  isUnknown,
  reportsOf,
} from './member/facts.js';
export {
  findPredecessor,
  isPermanentLearner,
  sharesUrl,
  stillRunning,
} from './member/join-rule.js';
export {
  type Admission,
  type NewMember,
  type Plan,
  describePlan,
  refuse,
  waitToJoin,
} from './member/plan.js';
export {
  type Assessment,
  type RecoveryContext,
  assessRecovery,
  quorumState,
} from './operator/assess-recovery.js';
export {
  type RecoveryChoice,
  type RecoveryPlan,
  describeCopies,
  finishRestore,
  planRecovery,
} from './operator/recovery-plan.js';
export type { RecoveryStep, StepTarget } from './operator/recovery-steps.js';
export { memberListConflict } from './operator/restored-members.js';
export {
  type Situation,
  forkedMembers,
  hasQuorumWithout,
  isMemberCopy,
  isPeerOf,
  nameOf,
  situationOf,
  strayDirectories,
} from './operator/situation.js';
export {
  type ArchiveCopy,
  type Copy,
  type MemberCopy,
  type Survey,
  selectCluster,
} from './operator/survey.js';
export { chooseFirstCluster, chooseSuccessor } from './gateway/cluster-choice.js';
export { ServedTimeline } from './gateway/served-timeline.js';
