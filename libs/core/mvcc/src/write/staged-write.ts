/**
 * Executes a write that does not fit into one slice (ADR 18).
 *
 * Its changes go into the key index at the store's next revision, which no read can request yet.
 * The overlay and the caches are not changed until `commit` makes the revision visible in one step.
 * A crash or a snapshot therefore discards a staged write completely.
 *
 * Invariants: no other write or compaction request is applied until the commit. The response and
 * the changes equal those of `applyWrite`, whatever the slice size.
 */
import {
  type ByteString,
  assert,
  assertDefined,
  concatBytes,
  sortSliced,
  toByteString,
} from '@conclave/base';
import type { DeleteRangeRequest, PutRequest, RangeRequest, RequestOp } from '@conclave/wire';
import { ResponseField, deleteBody, putBody, responseOp, txnBody } from '../encoding/response.js';
import type { TombstoneFor } from '../key-index/key-index.js';
import { keyRangeOf } from '../ranges/key-range.js';
import { planRange } from '../read/range-plan.js';
import { RangeRead } from '../read/range-read.js';
import type { RecordRevision } from '../records/record-store.js';
import { RevisionChanges } from '../records/revision-changes.js';
import type { StoreState } from '../state.js';
import type {
  AttachedKeys,
  CheckedWriteResult,
  KeyRange,
  RangeResult,
  WriteRequest,
} from '../types.js';
import { checkTxnLimitsInSlices, needsUsageCount } from '../usage/size-limits.js';
import { choosePathInSlices } from './sliced-path.js';
import { BYTES_PER_KEY, SliceBudget, SlicedTask, type Steps, resultOf } from './slices.js';
import { type TxnPath, checkPath } from './txn-path.js';
import { WriteTxn, publishChange } from './write-txn.js';

/** The response body, or the failure. */
type Outcome = Uint8Array | Extract<CheckedWriteResult, { ok: false }>;

export class StagedWrite {
  /** The number of keys at the visible revision. */
  readonly keyCount: number;
  readonly #state: StoreState;
  readonly #leases: AttachedKeys;
  readonly #changes: RevisionChanges;
  readonly #txn: WriteTxn;
  readonly #budget: SliceBudget;
  readonly #task: SlicedTask<Outcome>;

  constructor(state: StoreState, request: WriteRequest, leases: AttachedKeys) {
    this.keyCount = state.index.live;
    this.#state = state;
    this.#leases = leases;
    // A row costs the engine several times what a key costs here.
    const partRows = Math.ceil(state.options.writeSliceKeys / 4);
    this.#changes = new RevisionChanges(state.revision + 1, state.index, partRows);
    this.#txn = new WriteTxn(state, this.#changes);
    this.#budget = new SliceBudget(state);
    this.#task = new SlicedTask(this.#run(request));
  }

  /** See `SlicedTask.advance`. */
  advance(ready: () => void): boolean {
    return this.#task.advance(ready);
  }

  commit(): CheckedWriteResult {
    const state = this.#state;
    const changes = this.#changes;
    const body = assertDefined(this.#task.result, 'commit: the write is fully staged');
    state.records.unpin();
    if (!(body instanceof Uint8Array)) return body;
    const { revision } = this.#txn;
    changes.finish();
    state.revision = revision;
    if (changes.size > state.options.writeSliceKeys) {
      state.records.overlay.addLarge(changes);
      state.responseCache.clear();
      state.changed.begin(revision);
      return { ok: true, revision, body, events: [], leaseMoves: [], large: changes };
    }
    for (const version of changes.versions()) {
      publishChange(state, version.key, version, changes.record(version));
    }
    return { ok: true, revision, body, events: [...changes.events()], leaseMoves: [] };
  }

  *#run(write: WriteRequest): Steps<Outcome> {
    const state = this.#state;
    // Finding the size took a slice. Reads that wait for earlier entries also run in this pause.
    yield* this.#budget.spend(state.options.writeSliceKeys);
    if (write.type === 'delete-range') return yield* this.#deleteRange(write.request, false);
    if (write.type === 'delete-keys') return yield* this.#deleteKeys(write.keys);
    assert(write.type === 'txn', 'a single put is never staged');
    const path = yield* choosePathInSlices(this.#budget, write.request, state.revision);
    const code = checkPath(state, path, (id) => this.#leases.exists(id));
    if (code !== null) return { ok: false, code };
    if (needsUsageCount(state, write)) yield (resume) => state.usage.whenCounted(resume);
    const violation = yield* checkTxnLimitsInSlices(state, path, this.#budget);
    if (violation !== null) return { ok: false, code: 'quota-exceeded', violation };
    if (path.ops.length > 1) state.counts.txns++;
    return yield* this.#runPath(path, false);
  }

  *#runPath(path: TxnPath, isNested: boolean): Steps<Uint8Array> {
    const responses: Uint8Array[] = [];
    const nested = path.nested.values();
    for (const op of path.ops) {
      const response = yield* this.#runOp(op, nested);
      responses.push(response);
      yield* this.#budget.spend(1 + Math.floor(response.length / BYTES_PER_KEY));
    }
    return txnBody(isNested, path.succeeded, responses);
  }

  *#runOp(op: RequestOp, nested: Iterator<TxnPath, undefined>): Steps<Uint8Array> {
    const request = assertDefined(op.request, 'the path is valid');
    switch (request.$case) {
      case 'requestRange':
        return responseOp(ResponseField.range, yield* this.#range(request.requestRange));
      case 'requestPut':
        return responseOp(ResponseField.put, yield* this.#put(request.requestPut));
      case 'requestDeleteRange': {
        const body = yield* this.#deleteRange(request.requestDeleteRange, true);
        return responseOp(ResponseField.deleteRange, body);
      }
      case 'requestTxn': {
        const path = assertDefined(nested.next().value, 'a nested transaction has a path');
        return responseOp(ResponseField.txn, yield* this.#runPath(path, true));
      }
    }
  }

  *#range(request: RangeRequest): Steps<Uint8Array> {
    const state = this.#state;
    state.counts.ranges++;
    const plan = assertDefined(planRange(request), 'the path is valid');
    const { revision } = this.#txn;
    const fixed = request.revision > 0 ? request.revision : revision;
    const result = yield* resultOf<RangeResult>((done) =>
      new RangeRead(state, plan, done, fixed, revision).restart(),
    );
    assert(result.ok, 'a range at a fixed revision succeeds');
    if (!plan.point) yield* this.#budget.spend(state.options.rangeSliceRows);
    return result.body;
  }

  *#put(request: PutRequest): Steps<Uint8Array> {
    const { index, records } = this.#state;
    const readsValue = request.prevKv || request.ignoreValue;
    const history = readsValue ? index.get(toByteString(request.key)) : undefined;
    if (history?.alive === true) {
      const { main, sub } = history.version(history.length - 1);
      const [record] = yield* this.#budget.fetch([{ main, sub }]);
      records.pin(main, sub, record as Uint8Array);
    }
    const previous = this.#txn.put(request);
    for (const { key, from, to } of this.#txn.leaseMoves.splice(0))
      this.#leases.move(key, from, to);
    return putBody(this.#txn.revision, previous);
  }

  *#deleteRange(request: DeleteRangeRequest, hasHeader: boolean): Steps<Uint8Array> {
    const { index, counts } = this.#state;
    const changes = this.#changes;
    const range = keyRangeOf(request.key, request.rangeEnd);
    const previous = request.prevKv && range !== null ? yield* this.#previousFields(range) : [];
    const before = changes.size;
    const tombstoneFor: TombstoneFor = (key, lease) => {
      if (lease !== 0n) this.#leases.move(typeof key === 'string' ? key : key.key, lease, 0n);
      return changes.addDelete(key);
    };
    counts.deletes++;
    for (let from = range?.key ?? null; from !== null;) {
      const [max, size] = [this.#budget.keysMax(false), changes.size];
      from = index.deleteRange(from, range?.end ?? null, max, tombstoneFor);
      yield* this.#budget.spend(from === null ? changes.size - size : max);
    }
    const count = changes.size - before;
    if (range !== null && count > 0) changes.ranges.push(range);
    return concatBytes([deleteBody(hasHeader ? this.#txn.revision : 0, count, []), ...previous]);
  }

  /** Encodes the live keys of a range as `prev_kvs`, the last fields of a DeleteRangeResponse. */
  *#previousFields(range: KeyRange): Steps<Uint8Array[]> {
    const fields: Uint8Array[] = [];
    for (let from: ByteString | null = range.key; from !== null;) {
      const revisions: RecordRevision[] = [];
      from = yield* this.#budget.walk(from, range.end, true, (history) => {
        if (history.alive) revisions.push(history.version(history.length - 1));
        return true;
      });
      fields.push(deleteBody(0, 0, yield* this.#budget.fetch(revisions)));
    }
    return fields;
  }

  *#deleteKeys(keys: readonly ByteString[]): Steps<Uint8Array> {
    const { index, scheduler, counts, options } = this.#state;
    // Other writes wait for this sort, so it does not share the budget of background jobs.
    const foreground = { yieldTo: (task: () => void) => scheduler.yieldTo(task) };
    const sorted = yield* resultOf<ByteString[]>((done) =>
      sortSliced(keys.slice(), (a, b) => (a < b ? -1 : a > b ? 1 : 0), foreground, done),
    );
    counts.deletes += sorted.length;
    counts.txns++;
    let key: ByteString = '';
    const tombstoneFor: TombstoneFor = (stored, lease) => {
      this.#leases.move(key, lease, 0n);
      return this.#changes.addDelete(stored);
    };
    for (let from = 0; from < sorted.length; from += options.writeSliceKeys) {
      for (key of sorted.slice(from, from + options.writeSliceKeys))
        index.delete(key, tombstoneFor);
      this.#changes.ranges.push({ key: sorted[from] as ByteString, end: `${key}\0` });
      yield* this.#budget.spend(options.writeSliceKeys);
    }
    return deleteBody(0, 0, []);
  }
}
