/**
 * Replays revisions of another store. Each revision becomes one write, so it gets the same revision
 * number. To keep create revisions and versions equal too, a revision that does not follow from the
 * current state is rejected before it changes anything.
 */
import { type ByteString, EMPTY_BYTES, type Revision, toByteString } from '@conclave/base';
import { type ImportVersion, type KeyValue, PutRequest } from '@conclave/wire';
import type { StoreState } from '../state.js';
import type { AttachedKeys, MvccEvent } from '../types.js';
import { PendingRevision } from '../write/pending-revision.js';

export interface ReplayResult {
  /** The events of all applied revisions, in order. */
  readonly events: readonly MvccEvent[];
  /** Why the next revision was rejected, or null if all were applied. */
  readonly code: 'import-order' | 'lease-not-found' | null;
}

/** Skips revisions that the store already has. */
export function replay(
  state: StoreState,
  versions: readonly ImportVersion[],
  leases: AttachedKeys,
): ReplayResult {
  const events: MvccEvent[] = [];
  let at = 0;
  while (at < versions.length && mainOf(versions[at]) <= state.revision) at++;
  while (at < versions.length) {
    const next = readNextRevision(state, versions, at);
    if (next === null) return { events, code: 'import-order' };
    for (const { lease } of next) {
      if (lease !== 0n && !leases.exists(lease)) {
        return { events, code: 'lease-not-found' };
      }
    }
    // The size of the request bounds the changes, so all of them are listed.
    const revision = new PendingRevision(state, leases, Infinity);
    for (const { key, value, lease, version } of next) {
      if (version > 0) revision.put(PutRequest.create({ key, value, lease }));
      else {
        revision.deleteKeys([toByteString(key)]);
        state.counts.deletes++;
      }
    }
    revision.commit();
    for (const event of revision.events) events.push(event);
    at += next.length;
  }
  return { events, code: null };
}

function mainOf(version: ImportVersion | undefined): Revision {
  return version?.kv?.modRevision ?? 0;
}

/** A live key's state within the revision being validated. */
interface KeyState {
  readonly create: Revision;
  readonly version: number;
}

/** Returns the versions of the store's next revision, starting at `at`, or null if invalid. */
function readNextRevision(
  state: StoreState,
  versions: readonly ImportVersion[],
  at: number,
): readonly KeyValue[] | null {
  const main = state.revision + 1;
  const states = new Map<ByteString, KeyState | null>();
  const found: KeyValue[] = [];
  for (let i = at; i < versions.length && mainOf(versions[i]) === main; i++) {
    const { kv, sub } = versions[i] as ImportVersion;
    if (kv === null || kv.key.length === 0 || sub !== found.length) return null;
    const key = toByteString(kv.key);
    const known = states.get(key);
    const before = known === undefined ? currentState(state, key) : known;
    const after = kv.version === 0 ? null : { create: kv.createRevision, version: kv.version };
    if (after === null ? before === null : !follows(after, before, main)) return null;
    states.set(key, after);
    found.push(after === null ? { ...kv, value: EMPTY_BYTES, lease: 0n } : kv);
  }
  return found.length === 0 ? null : found;
}

function follows(after: KeyState, before: KeyState | null, main: Revision): boolean {
  if (before === null) return after.create === main && after.version === 1;
  return after.create === before.create && after.version === before.version + 1;
}

function currentState(state: StoreState, key: ByteString): KeyState | null {
  const history = state.index.get(key);
  const at = history === undefined ? -1 : history.aliveAt(state.revision);
  if (history === undefined || at < 0) return null;
  return { create: history.createAt(at), version: history.versionAt(at) };
}
