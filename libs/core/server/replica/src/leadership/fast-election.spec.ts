import type { RawNode } from '@conclave/raft';
import type { ReplicaView } from '../types.js';
import { FastElection } from './fast-election.js';

test.each([
  { voters: 3, voteRejections: 0, campaigns: 0 },
  { voters: 3, voteRejections: 1, campaigns: 1 },
  { voters: 5, voteRejections: 1, campaigns: 0 },
  { voters: 5, voteRejections: 2, campaigns: 1 },
])(
  'a candidate with $voteRejections rejections among $voters voters starts $campaigns campaigns',
  ({ voters, voteRejections, campaigns }) => {
    const campaign = jest.fn();
    const raft = { role: 'candidate', leader: 0, term: 2, voteRejections, campaign };
    const confState = { voters: Array.from({ length: voters }, (_, i) => BigInt(i + 1)) };
    const machine = { confState };
    const replica = {
      machine,
      memberId: 1n,
      nowMs: 0,
      electionMs: 1_000,
      isConnected: () => true,
      roundTripMs: () => 0,
    };
    const election = new FastElection(
      { preVote: true, tickMs: 100 },
      raft as unknown as RawNode,
      replica as unknown as ReplicaView,
    );
    for (let nowMs = 0; nowMs <= 100; nowMs += 10) election.poll(nowMs);
    expect(campaign).toHaveBeenCalledTimes(campaigns);
  },
);
