/**
 * Hands committed entries to the state machine: in order, exactly once, and with a bound on the bytes
 * that are being applied. Unless the node applies ahead, they must also be durable locally.
 */
import { assertEq, assertLe, type Index } from '@conclave/base';
import type { Entry } from '@conclave/wire';
import { APPLYING_FACTOR, memoryBytesMax } from '../config.js';
import { NO_ENTRIES } from '../message.js';
import { entryBytes } from './raft-log.js';
import type { Raft } from '../raft.js';
import { Role } from '../types.js';

/** The last index that may be applied now. */
function applyLimit(r: Raft): Index {
  if (r.installing !== null) return 0;
  // A configuration must not take effect and then be forgotten in a crash.
  const isAhead = r.appliesAhead && !r.log.hasUnappliedConfChange;
  return Math.min(r.log.commit, isAhead ? r.unstable.emittedIndex : r.unstable.durableIndex);
}

/** Whether `takeCommitted` would return entries or request them from disk. */
export function hasCommitted(r: Raft): boolean {
  if (r.log.applying >= applyLimit(r)) return false;
  return r.applyReadId === 0 && r.applyingBytes < APPLYING_FACTOR * r.config.committedBytesMax;
}

/** Returns the next committed entries. If they are only on disk, requests them and returns none. */
export function takeCommitted(r: Raft): readonly Entry[] {
  if (!hasCommitted(r)) return NO_ENTRIES;
  const lo = r.log.applying + 1;
  const limit = applyLimit(r);
  const bytesMax = r.config.committedBytesMax;
  let entries: readonly Entry[];
  if (lo >= r.log.memoryFirst) {
    entries = r.log.slice(lo, limit + 1, bytesMax);
  } else if (r.entriesToApply.length > 0) {
    entries = r.entriesToApply;
    r.entriesToApply = NO_ENTRIES;
  } else {
    const id = ++r.lastReadId;
    r.applyReadId = id;
    const hi = Math.min(limit + 1, r.log.memoryFirst);
    r.entriesRequests.push({ id, lo, hi, bytesMax });
    return NO_ENTRIES;
  }
  const last = (entries[entries.length - 1] as Entry).index;
  assertLe(last, limit, 'takeCommitted: within the apply limit');
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  r.log.applying = last;
  r.applyBatches.push({ last, bytes });
  r.applyingBytes += bytes;
  return entries;
}

/** Receives the entries that were read for applying. If there are none, the read is repeated. */
export function applyEntriesRead(r: Raft, entries: readonly Entry[]): void {
  r.applyReadId = 0;
  const first = entries[0];
  if (first === undefined) return;
  assertEq(
    first.index,
    r.log.applying + 1,
    'entriesRead: the entries are those requested for applying',
  );
  r.entriesToApply = entries;
}

/**
 * Records that all entries up to `index` are applied, and evicts those that are no longer needed.
 */
export function recordApplied(r: Raft, index: Index): void {
  const changes = r.log.confChangesTo(index);
  assertLe(changes, r.confChangesHandled, 'appliedTo: each change was applied or rejected');
  r.confChangesHandled -= changes;
  r.log.appliedTo(index);
  while (r.applyBatches.length > 0) {
    const batch = r.applyBatches[0] as { last: Index; bytes: number };
    if (batch.last > index) break;
    r.applyingBytes -= batch.bytes;
    r.applyBatches.shift();
  }
  evict(r);
}

export function evict(r: Raft): void {
  const { config, unstable } = r;
  r.log.evict(
    unstable.durableIndex,
    config.cacheBytesMax,
    memoryBytesMax(config),
    replicatedToAll(r),
  );
}

/** The highest applied index that every follower has. Returns 0 unless this node is the leader. */
function replicatedToAll(r: Raft): Index {
  if (r.role !== Role.LEADER) return 0;
  let known = r.log.applied;
  for (const peer of r.tracker.peers) {
    if (peer.slot !== r.slot && peer.match < known) known = peer.match;
  }
  return known;
}
