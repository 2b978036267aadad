/**
 * Time: election timers, heartbeats, CheckQuorum (thesis 6.2), the watch on the own disk, and the
 * end of transfers that do not succeed. Ticks go on whatever the disk and apply do.
 */
import { becomeFollower, campaign, isPromotable, setLeader } from './election.js';
import { proposeHeld } from './propose.js';
import type { Raft } from './raft.js';
import { Role } from './ready.js';
import { expireForwarded } from './reads.js';
import { goOnRecalling } from './recall.js';
import { broadcastHeartbeat } from './replication.js';
import { abortTransfer, handOver } from './transfer.js';

export function tick(r: Raft, ticks: number): void {
  if (r.wentBack) return;
  r.tick += ticks;
  goOnRecalling(r);
  if (r.role === Role.LEADER) {
    tickLeader(r, ticks);
    return;
  }
  expireForwarded(r);
  r.electionElapsed += ticks;
  if (r.electionElapsed < r.electionTimeout) return;
  if (isPromotable(r)) {
    r.electionElapsed = 0;
    campaign(r);
  }
  // Whoever led has been silent: one that may not campaign (a learner, say) does not name it any more.
  if (r.role === Role.FOLLOWER) setLeader(r, 0);
}

/**
 * How many ticks, and parts of one, may pass at once, so that nobody notices: 1 unless all members have
 * all there is and wait for nothing. Then a leader is heard four times within the shortest election
 * timeout, and a follower looks at the time when several of its heartbeats are missing.
 */
export function restTicks(r: Raft): number {
  const { electionTicks, heartbeatTicks } = r.config;
  if (r.role === Role.LEADER) {
    return isSettled(r) ? Math.max(heartbeatTicks, electionTicks / 4) : 1;
  }
  if (r.role !== Role.FOLLOWER || r.leader === 0 || r.recall !== null || r.takeOverUntil > 0) {
    return 1;
  }
  return Math.max(1, Math.floor((3 * electionTicks) / 4) - r.electionElapsed);
}

function isSettled(r: Raft): boolean {
  const { lastIndex, commit } = r.log;
  if (commit < lastIndex || r.reads.length > 0 || r.leadTransferee !== 0) return false;
  return r.tracker.peers.every((peer) => peer.match === lastIndex);
}

function tickLeader(r: Raft, ticks: number): void {
  // A leader with a stalled disk would block every write. The only voter has no successor, and keeps
  // serving reads and keepalives.
  if (r.isDiskStalled && !r.tracker.isSingleton(r.slot)) {
    r.emit({ kind: 'disk-stalled', term: r.term });
    handOver(r);
    becomeFollower(r, r.term, 0);
    return;
  }
  r.electionElapsed += ticks;
  if (r.electionElapsed >= r.config.electionTicks) {
    r.electionElapsed = 0;
    if (r.config.checkQuorum && !r.tracker.takeQuorumActive(r.slot)) {
      r.emit({ kind: 'quorum-lost', term: r.term });
      becomeFollower(r, r.term, 0);
      return;
    }
    // Proposals were refused for an election timeout: the target is not worth more.
    abortTransfer(r);
  }
  r.heartbeatElapsed += ticks;
  if (r.heartbeatElapsed >= r.config.heartbeatTicks) {
    r.heartbeatElapsed = 0;
    broadcastHeartbeat(r);
  }
  // Its turn may have come without an entry applied: when a transfer was given up, say.
  proposeHeld(r);
}
