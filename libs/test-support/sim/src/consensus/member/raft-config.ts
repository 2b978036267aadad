/** Translates the knobs of a scenario into the Raft settings of a member. */
import type { RaftConfig } from '@conclave/raft';
import type { Knobs } from '../raft-scenario.js';

export function raftConfig(slot: number, k: Knobs, seed: number): RaftConfig {
  return {
    slot,
    electionTicks: k.electionTicks,
    heartbeatTicks: k.heartbeatTicks,
    preVote: k.preVote,
    checkQuorum: k.checkQuorum,
    messageBytesMax: k.messageBytesMax,
    inflightMessagesMax: k.inflightMessagesMax,
    inflightBytesMax: k.inflightBytesMax,
    uncommittedBytesMax: k.uncommittedBytesMax,
    committedBytesMax: k.committedBytesMax,
    cacheBytesMax: k.cacheBytesMax,
    diskStallTicks: k.diskStallTicks,
    disableProposalForwarding: !k.proposalForwarding,
    stepDownOnRemoval: k.stepDownOnRemoval,
    seed,
  };
}

/** Returns settings that differ from `usual`, as those of another release might. */
export function otherVersionConfig(usual: RaftConfig, k: Knobs): RaftConfig {
  return {
    ...usual,
    preVote: !k.preVote,
    checkQuorum: !k.checkQuorum,
    messageBytesMax: k.messageBytesMax === 1 ? 1_000 : 1,
    cacheBytesMax: k.cacheBytesMax === 0 ? 5_000 : 0,
    disableProposalForwarding: k.proposalForwarding,
  };
}
