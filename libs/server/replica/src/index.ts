/** The main loop of a member. See README.md. */
export {
  AutoCompaction,
  type AutoCompactionPolicy,
  PERIOD_MS_MAX,
} from './maintenance/auto-compaction.js';
export {
  CorruptionCheck,
  type CorruptionCheckOptions,
  type MemberHash,
  type StateHash,
  findDivergentMembers,
} from './maintenance/corruption-check.js';
export { bootstrapLog, soleVoterEntry } from './membership/bootstrap.js';
export { proposal as memberProposal } from './proposals/member-proposal.js';
export { lockNameOf } from './audit/lock-capacities.js';
export { type WatermarkStore, REPLACE_ADVICE } from './raft/watermarks.js';
export { PROPOSAL_GROUP_MAX } from './proposals/proposer.js';
export { Replica } from './replica.js';
export { type RevisionTime, AuditLog } from './audit/audit-log.js';
export type { AuditRecord } from './audit/audit-segment.js';
export type { PeerTransport, ReceivedState, ReplicaOptions, SnapshotTransfer } from './options.js';
export { type ReadRound, LatencyTimeline } from './telemetry/timeline.js';
export {
  type CallFailure,
  type Cancel,
  type GroupCancel,
  type GroupDone,
  NO_ORIGIN,
  type RequestOrigin,
  type Proposal,
  type ProposalResult,
  type ReplicaDone,
  type ReplicaErrorCode,
  type ReplicaView,
} from './types.js';
export { LatencyMeter } from './telemetry/latency-meter.js';
export { Scrub } from './maintenance/scrub.js';
