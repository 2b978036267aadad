/**
 * Executes a write: a put, a delete, a transaction or the deletion of a lease's keys (ADR 18).
 *
 *     choose the path -> validate it -> check quotas -> change keys -> commit
 *
 * Most writes finish in the first call of `advance`. A write that visits many keys, or needs a value
 * from the engine, continues in later event-loop iterations.
 *
 * Every member runs this code, also when it replays its log, so it does only what determines the
 * next state. It reads a value only for a compare or for `ignore_value`, and it does not run ranges.
 * If the response contains keys, the member that has the client reads it from history afterwards
 * (read/write-response.ts).
 *
 * Invariants: no other write or compaction request is applied until the commit. A rejected write
 * changes nothing. The result does not depend on the slice size.
 */
import { type ByteString, assert, assertDefined, sortSliced, toByteString } from '@conclave/base';
import { CompareTarget, type PutRequest } from '@conclave/wire';
import { recordValue } from '../encoding/record.js';
import { keyRangeOf } from '../ranges/key-range.js';
import { encodeWithoutRows } from '../read/write-response.js';
import type { StoreState } from '../state.js';
import type { AttachedKeys, CheckedWriteResult, Version, WriteRequest } from '../types.js';
import { checkLimits, putsOf } from '../usage/size-limits.js';
import { PendingRevision } from './pending-revision.js';
import { SliceBudget, SlicedTask, type Steps, fetchRecords, resultOf } from './slices.js';
import { type TxnPath, checkPath, choosePath } from './txn-path.js';

type Rejection = Extract<CheckedWriteResult, { ok: false }>;
type KeyGroup = [ByteString, ...ByteString[]];

/** The cost of finding the group of a key, relative to deleting the key. */
const GROUPING_COST = 1 / 4;

export class WriteTxn {
  /** The number of keys at the visible revision. */
  readonly keyCount: number;
  readonly #state: StoreState;
  readonly #request: WriteRequest;
  readonly #leases: AttachedKeys;
  readonly #next: PendingRevision;
  readonly #budget: SliceBudget;
  readonly #task: SlicedTask<Rejection | null>;
  /** See `WriteOutcome.choices`. */
  readonly #choices: number[] = [];
  #hasRows = false;

  constructor(state: StoreState, request: WriteRequest, leases: AttachedKeys) {
    this.keyCount = state.index.live;
    this.#state = state;
    this.#request = request;
    this.#leases = leases;
    this.#next = new PendingRevision(state, leases, state.options.writeSliceKeys);
    this.#budget = new SliceBudget(state);
    this.#task = new SlicedTask(this.#run(request));
  }

  get hasMovedLeaseKeys(): boolean {
    return this.#next.hasMovedLeaseKeys;
  }

  /**
   * See `SlicedTask.advance`. Leases follow one slice behind, so that reads that waited for earlier
   * entries still see them unchanged after the first.
   */
  advance(ready: () => void): boolean {
    this.#next.moveLeaseKeys();
    return this.#task.advance(ready);
  }

  commit(): CheckedWriteResult {
    assert(this.#task.isDone, 'commit: the write is fully staged');
    if (this.#task.result !== null) return this.#task.result;
    this.#next.commit();
    const { events, large } = this.#next;
    const { revision } = this.#state;
    const outcome = { request: this.#request, revision, choices: this.#choices };
    const body = this.#hasRows ? null : encodeWithoutRows(outcome);
    return { ok: true, revision, body, outcome, events, large };
  }

  *#run(write: WriteRequest): Steps<Rejection | null> {
    if (write.type === 'delete-keys') return yield* this.#deleteKeys(write.keys);
    const state = this.#state;
    const budget = this.#budget;
    let path: TxnPath;
    if (write.type === 'txn')
      path = yield* choosePath(state, budget, write.request, state.revision);
    else if (write.type === 'put') path = [{ $case: 'requestPut', requestPut: write.request }];
    else path = [{ $case: 'requestDeleteRange', requestDeleteRange: write.request }];
    const code = checkPath(state, path, this.#leases);
    if (code !== null) return { ok: false, code };
    const violation = state.usage.list.length > 0 ? yield* checkLimits(state, budget, path) : null;
    if (violation !== null) return { ok: false, code: 'quota-exceeded', violation };
    let operations = 0;
    for (const step of path) {
      if (step.$case === 'branch') {
        this.#choices.push(step.succeeded ? 1 : 0);
        continue;
      }
      if (budget.isSpent) yield budget.pause();
      budget.left--;
      if (++operations === 2) state.counts.txns++;
      if (step.$case === 'requestPut') {
        const put = step.requestPut;
        const value = put.ignoreValue ? yield* this.#currentValue(put) : put.value;
        if (this.#next.put(put, value) && put.prevKv) this.#hasRows = true;
        budget.spendBytes(value.length);
      } else if (step.$case === 'requestDeleteRange') {
        const { key, rangeEnd, prevKv } = step.requestDeleteRange;
        const count = yield* this.#deleteRange(key, rangeEnd);
        this.#choices.push(count);
        if (count > 0 && prevKv) this.#hasRows = true;
      } else {
        state.counts.ranges++;
        this.#hasRows = true;
      }
    }
    return null;
  }

  /** A valid request puts a key at most once, so its current version is already committed. */
  *#currentValue(put: PutRequest): Steps<Uint8Array> {
    const state = this.#state;
    const history = assertDefined(state.index.get(toByteString(put.key)), 'the key exists');
    const [record] = yield* fetchRecords(state, [history.version(history.find(state.revision))]);
    return recordValue(record as Uint8Array);
  }

  /** Returns the number of deleted keys. */
  *#deleteRange(key: Uint8Array, rangeEnd: Uint8Array): Steps<number> {
    const budget = this.#budget;
    const next = this.#next;
    const range = keyRangeOf(key, rangeEnd);
    const before = next.size;
    this.#state.counts.deletes++;
    for (let from = range?.key ?? null; range !== null && from !== null;) {
      const { size } = next;
      from = next.deleteRange(from, range.end, Math.max(1, budget.left));
      if (from !== null) yield budget.pause();
      else budget.left -= next.size - size;
    }
    return next.size - before;
  }

  /** Sorting groups of adjacent keys is several times as fast as sorting all keys. */
  *#deleteKeys(keys: readonly ByteString[]): Steps<null> {
    const { scheduler, counts, index } = this.#state;
    const budget = this.#budget;
    const groups = new Map<object, KeyGroup>();
    for (const key of keys) {
      if (budget.isSpent) yield budget.pause();
      budget.left -= GROUPING_COST;
      const id = index.groupOf(key);
      const group = groups.get(id);
      if (group === undefined) groups.set(id, [key]);
      else group.push(key);
    }
    // Other writes wait for this sort, so it does not share the budget of background jobs.
    const foreground = { yieldTo: (task: () => void) => scheduler.yieldTo(task) };
    const sorted = yield* resultOf<KeyGroup[]>((done) =>
      sortSliced([...groups.values()], (a, b) => (a[0] < b[0] ? -1 : 1), foreground, done),
    );
    counts.deletes += keys.length;
    if (keys.length > 1) counts.txns++;
    let slice: ByteString[] = [];
    for (const group of sorted) {
      for (const key of group.sort()) {
        if (slice.length > 0 && slice.length >= budget.left) {
          this.#next.deleteKeys(slice);
          slice = [];
          yield budget.pause();
        }
        slice.push(key);
      }
    }
    if (slice.length > 0) this.#next.deleteKeys(slice);
    return null;
  }
}

// Estimates, before a write runs, which current values it reads.

/** A write that needs more gains little from sharing an engine read with others. */
const RECORDS_MAX = 16;
const BYTES_MAX = 64 * 1024;

/** See `MvccStore.readAhead`. */
export function readAhead(state: StoreState, write: WriteRequest): boolean {
  const keys = copiedKeys(write);
  for (const { key, rangeEnd, target } of write.type === 'txn' ? write.request.compare : []) {
    if (target === CompareTarget.VALUE && rangeEnd.length === 0) keys.push(key);
  }
  if (keys.length > RECORDS_MAX) return false;
  const versions = currentVersions(state, keys);
  if (totalSize(versions) > BYTES_MAX) return false;
  // Entries before the write may replace these versions and compact them.
  const read = { floor: state.compactRevision, restart: () => undefined };
  state.reads.add(read);
  state.records.fetch(versions, () => state.reads.remove(read));
  return true;
}

/** See `MvccStore.copiedBytes`. */
export function copiedBytes(state: StoreState, write: WriteRequest): number {
  return totalSize(currentVersions(state, copiedKeys(write)));
}

/** Returns the keys of the puts with `ignore_value`, in all branches. */
function copiedKeys(write: WriteRequest): Uint8Array[] {
  return putsOf(write)
    .filter((put) => put.ignoreValue)
    .map((put) => put.key);
}

function currentVersions(state: StoreState, keys: readonly Uint8Array[]): Version[] {
  const versions: Version[] = [];
  for (const key of keys) {
    const history = state.index.get(toByteString(key));
    const at = history?.aliveAt(state.revision) ?? -1;
    if (history !== undefined && at >= 0) versions.push(history.version(at));
  }
  return versions;
}

function totalSize(versions: readonly Version[]): number {
  return versions.reduce((bytes, { size }) => bytes + size, 0);
}
