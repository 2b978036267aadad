/**
 * Decides when a leader sends a snapshot and when a follower accepts one (thesis 5.2, 5.3). The
 * replica creates, transfers, verifies and installs it.
 *
 * During an installation, the follower accepts no appends and applies no entries. It still handles
 * votes, heartbeats and term changes.
 */
import { assert, assertDefined, assertEq } from '@conclave/base';
import type { RaftMessage, SnapshotMeta } from '@conclave/wire';
import { appendResponse, snapshotMessage } from '../message.js';
import type { Progress } from '../tracker/progress.js';
import type { Raft } from '../raft.js';
import { Role, type Slot, type SlotSnapshotMeta } from '../types.js';

/**
 * Requests a snapshot for a peer that needs entries before the cut, unless the peer is inactive.
 */
export function needSnapshot(r: Raft, peer: Progress): void {
  if (!peer.recentActive) return;
  peer.becomeSnapshot();
  r.snapshotsToSend.push(peer.slot);
  r.emit({ kind: 'snapshot', step: 'needed', peer: peer.slot, index: peer.next });
}

/** Announces the snapshot that the replica chose. Returns false if it is no longer needed. */
export function announceSnapshot(r: Raft, to: Slot, meta: SnapshotMeta): boolean {
  const peer = r.tracker.get(to);
  if (r.role !== Role.LEADER || peer === undefined || peer.state !== 'snapshot') return false;
  peer.snapshot = meta;
  peer.snapshotTick = r.tick;
  r.send(snapshotMessage(to, r.slot, r.term, meta));
  r.emit({ kind: 'snapshot', step: 'announced', peer: to, index: meta.index });
  return true;
}

/** Repeats the announcement once per election timeout, in case it or its response was lost. */
export function repeatAnnouncement(r: Raft, peer: Progress): void {
  if (peer.snapshot === null || r.tick - peer.snapshotTick < r.config.electionTicks) return;
  peer.snapshotTick = r.tick;
  r.send(snapshotMessage(peer.slot, r.slot, r.term, peer.snapshot));
}

/** Handles the result of a transfer. In either case, the peer is probed on its next response. */
export function snapshotReported(r: Raft, slot: Slot, ok: boolean): void {
  const peer = r.tracker.get(slot);
  if (r.role !== Role.LEADER || peer === undefined || peer.state !== 'snapshot') return;
  if (!ok) peer.snapshot = null;
  peer.becomeProbe();
  peer.paused = true;
}

/** Handles a snapshot announcement. `meta` is its metadata with slots instead of member IDs. */
export function handleSnapshot(r: Raft, m: RaftMessage, meta: SlotSnapshotMeta | null): void {
  if (meta === null || m.snapshot === null) {
    r.ignore(m, 'malformed');
    return;
  }
  if (r.installing !== null) {
    r.ignore(m, 'installing-snapshot');
    return;
  }
  if (meta.index <= r.log.commit) {
    r.emit({ kind: 'snapshot', step: 'ignored', peer: m.from, index: meta.index });
    acknowledgeCommit(r, m.from);
    return;
  }
  if (!includesMember(meta, r.slot)) {
    r.ignore(m, 'malformed');
    return;
  }
  if (r.log.matches(meta.index, meta.term)) {
    // The log already contains the snapshot's entries, so only the commit index advances.
    r.emit({ kind: 'snapshot', step: 'skipped', peer: m.from, index: meta.index });
    r.log.commitTo(meta.index);
    acknowledgeCommit(r, m.from);
    return;
  }
  r.installing = meta;
  r.snapshotToInstall = meta;
  r.emit({ kind: 'snapshot', step: 'accepted', peer: m.from, index: meta.index });
}

function includesMember({ confState }: SlotSnapshotMeta, slot: Slot): boolean {
  const { voters, learners, votersOutgoing } = confState;
  return voters.includes(slot) || learners.includes(slot) || votersOutgoing.includes(slot);
}

/** Acknowledges the commit index, up to which the log always matches the leader's. */
export function acknowledgeCommit(r: Raft, to: Slot): void {
  r.sendAfterAppend(appendResponse(to, r.slot, r.term, r.log.commit, false, 0, 0));
}

/** Resets the log and configuration to the snapshot that the replica installed. */
export function snapshotInstalled(r: Raft, meta: SlotSnapshotMeta): void {
  const expected = assertDefined(r.installing, 'snapshotInstalled: a snapshot was accepted');
  assertEq(
    meta.index,
    expected.index,
    'snapshotInstalled: the index matches the accepted snapshot',
  );
  assertEq(meta.term, expected.term, 'snapshotInstalled: the term matches the accepted snapshot');
  assert(r.role !== Role.LEADER, 'a leader never installs a snapshot');
  r.log.reset(meta.index, meta.term);
  r.unstable.reset(meta.index);
  r.installing = null;
  r.snapshotToInstall = null;
  r.confChangesHandled = 0;
  r.applyReadId = 0;
  r.entriesToApply = [];
  r.applyBatches = [];
  r.applyingBytes = 0;
  r.tracker.change(meta.confState, r.log.lastIndex + 1);
  r.emit({ kind: 'snapshot', step: 'installed', peer: r.leader, index: meta.index });
  if (r.leader !== 0) acknowledgeCommit(r, r.leader);
}

/** Resumes with the old log after a failed installation. */
export function snapshotFailed(r: Raft): void {
  if (r.installing === null) return;
  r.emit({ kind: 'snapshot', step: 'failed', peer: r.leader, index: r.installing.index });
  r.installing = null;
  r.snapshotToInstall = null;
}
