/** The main loop of a member. See README.md. */
export { AutoCompaction, type AutoCompactionPolicy, PERIOD_MS_MAX } from './auto-compaction.js';
export {
  CorruptionCheck,
  type CorruptionCheckOptions,
  type MemberHash,
  type StateHash,
  differing,
} from './corruption-check.js';
export { foundingLog, soleVoterEntry } from './bootstrap.js';
export { proposal as memberProposal } from './member-proposal.js';
export { lockNameOf } from './lock-capacities.js';
export { type HeldStore, REPLACE_ADVICE } from './peers-held.js';
export { PROPOSAL_GROUP_MAX } from './proposer.js';
export { Replica } from './replica.js';
export { type Moment, Trail } from './trail.js';
export type { Change } from './trail-part.js';
export type { PeerTransport, ReceivedState, ReplicaOptions, SnapshotTransfer } from './options.js';
export { type ReadRound, Timeline } from './timeline.js';
export {
  type CallFailure,
  type Cancel,
  type GroupCancel,
  type GroupDone,
  NO_ORIGIN,
  type Origin,
  type Proposal,
  type ProposalResult,
  type ReplicaDone,
  type ReplicaErrorCode,
  type ReplicaView,
} from './types.js';
