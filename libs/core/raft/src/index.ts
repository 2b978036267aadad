export {
  changeConf,
  type ConfChangeErrorCode,
  type ConfChangeResult,
  EMPTY_CONF_STATE,
  isJoint,
  type SlotChange,
  type SlotConfChange,
} from './membership/conf-change.js';
export {
  type CampaignRefusal,
  type IgnoreReason,
  NO_RAFT_PROBE,
  type RaftEvent,
  type RaftProbe,
} from './event.js';
export { RawNode } from './raw-node.js';
export {
  type RaftAppend,
  type EntriesRequest,
  type PeerWatermark,
  type PeerProgress,
  type ProposedEntry,
  type ProposeResult,
  type RaftConfig,
  type RaftInitialState,
  type RaftStatus,
  type ReadState,
  type Ready,
  Role,
  type Slot,
  type SlotConfState,
  type SlotHardState,
  type SlotSnapshotMeta,
  type SoftState,
} from './types.js';
export type { TransferResult } from './election/transfer.js';
