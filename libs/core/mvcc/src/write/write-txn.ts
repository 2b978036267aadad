/**
 * Executes one put, delete or transaction at the store's next revision.
 *
 * The request has been validated and prefetched, so it cannot fail partway. Each change goes
 * directly into the key index and the overlay, where later ranges see it. All changes share one
 * main revision and have consecutive sub revisions starting at 0.
 *
 * A staged write (staged-write.ts) uses only `put`, and collects the change outside the overlay.
 */
import {
  type ByteString,
  type Revision,
  assert,
  assertDefined,
  assertEq,
  keyHash,
  toByteString,
} from '@conclave/base';
import {
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  SortTarget,
} from '@conclave/wire';
import { DeletedEvent } from './deleted-event.js';
import type { KeyHistory } from '../key-index/key-history.js';
import { keyRangeOf } from '../ranges/key-range.js';
import { type RangeRow, RangeSelection, keyOnly, planRange, rowOrder } from '../read/range-plan.js';
import { storedVersion } from '../encoding/packed-version.js';
import { encodeRecord, encodeTombstone, recordKey, recordValue } from '../encoding/record.js';
import {
  ResponseField,
  deleteBody,
  putBody,
  rangeBody,
  responseOp,
  txnBody,
} from '../encoding/response.js';
import type { RevisionChanges } from '../records/revision-changes.js';
import type { StoreState } from '../state.js';
import type { TxnPath } from './txn-path.js';
import type { KeyRange, LeaseMove, MvccEvent, StoredVersion, Version } from '../types.js';

export class WriteTxn {
  readonly events: MvccEvent[] = [];
  readonly leaseMoves: LeaseMove[] = [];
  readonly #state: StoreState;
  readonly #begin: Revision;
  readonly #main: Revision;
  readonly #staged: RevisionChanges | null;
  #sub = 0;

  constructor(state: StoreState, staged: RevisionChanges | null = null) {
    this.#staged = staged;
    this.#state = state;
    this.#begin = state.revision;
    this.#main = state.revision + 1;
  }

  /** The revision visible inside the transaction. The first change increments it. */
  get revision(): Revision {
    return (this.#staged?.size ?? this.#sub) === 0 ? this.#begin : this.#main;
  }

  /** Returns the previous record if the request sets `prev_kv` and the key existed. */
  put(request: PutRequest): Uint8Array | null {
    this.#state.counts.puts++;
    const key = toByteString(request.key);
    const history = this.#state.index.get(key);
    const before = history?.alive === true ? history.version(history.length - 1) : null;
    let previous: Uint8Array | null = null;
    if (before !== null && (request.prevKv || request.ignoreValue)) {
      previous = this.#state.records.now(before.main, before.sub);
    }
    const value = request.ignoreValue ? recordValue(validated(previous)) : request.value;
    this.#state.counts.putBytes += key.length + value.length;
    const lease = request.ignoreLease ? validated(before).lease : request.lease;
    const create = before === null ? this.#main : before.create;
    const version = before === null ? 1 : before.version + 1;
    const record = encodeRecord(
      this.#state.recordBytes,
      request.key,
      create,
      this.#main,
      version,
      value,
      lease,
    );
    const settled = history === undefined ? null : this.#eventPrevious(history, before);
    const main = this.#main;
    const sub = this.#staged?.size ?? this.#sub++;
    this.#store(
      key,
      storedVersion(main, sub, create, version, lease, false, record),
      record,
      request.key,
    );
    this.events.push({
      type: 'put',
      key,
      main,
      sub,
      kv: record,
      create,
      previous: settled,
    });
    this.#moveLease(key, before === null ? 0n : before.lease, lease);
    return request.prevKv ? previous : null;
  }

  /** Deletes the keys in the range. Returns their previous records if `prevKv` is set. */
  deleteRange(range: KeyRange | null, point: boolean, prevKv: boolean): DeletedKeys {
    this.#state.counts.deletes++;
    const { index } = this.#state;
    const previous: Uint8Array[] = [];
    const before = this.events.length;
    if (range !== null && point) {
      const history = index.get(range.key);
      if (history !== undefined) this.#deleteAlive(history, prevKv, previous);
    } else if (range !== null) {
      // Appending a tombstone does not change the index structure, so it is safe during the walk.
      index.walk(range.key, range.end, Number.MAX_SAFE_INTEGER, (history) => {
        this.#deleteAlive(history, prevKv, previous);
        return true;
      });
    }
    return { count: this.events.length - before, previous };
  }

  deleteKeys(keys: readonly ByteString[]): void {
    for (const key of keys.slice().sort((a, b) => (a < b ? -1 : a > b ? 1 : 0))) {
      this.deleteRange({ key, end: key + '\0' }, true, false);
    }
  }

  /** Runs the operations of a validated path and returns the TxnResponse body. */
  run(path: TxnPath, nested: boolean): Uint8Array {
    const responses: Uint8Array[] = [];
    let paths = 0;
    for (const op of path.ops) {
      const request = validated(op.request);
      switch (request.$case) {
        case 'requestRange':
          responses.push(responseOp(ResponseField.range, this.range(request.requestRange)));
          break;
        case 'requestPut': {
          const previous = this.put(request.requestPut);
          responses.push(responseOp(ResponseField.put, putBody(this.revision, previous)));
          break;
        }
        case 'requestDeleteRange':
          responses.push(
            responseOp(ResponseField.deleteRange, this.#deleteOp(request.requestDeleteRange)),
          );
          break;
        case 'requestTxn': {
          const body = this.run(validated(path.nested[paths++]), true);
          responses.push(responseOp(ResponseField.txn, body));
          break;
        }
      }
    }
    return txnBody(nested, path.succeeded, responses);
  }

  /** Serves a range that sees the transaction's changes so far. */
  range(request: RangeRequest): Uint8Array {
    this.#state.counts.ranges++;
    const plan = validated(planRange(request));
    const revision = request.revision > 0 ? request.revision : this.revision;
    const selection = new RangeSelection(plan, revision);
    const { index, records, bodies } = this.#state;
    if (plan.range !== null) selection.advance(index, plan.range.key, Number.MAX_SAFE_INTEGER);
    const rows: RangeRow[] = selection.rows;
    if (!plan.natural) {
      if (plan.target === SortTarget.VALUE) {
        for (const row of rows) row.value = recordValue(records.now(row.main, row.sub));
      }
      rows.sort(rowOrder(plan));
    }
    const more = plan.limit > 0 && rows.length > plan.limit;
    if (more) rows.length = plan.limit;
    const kvs: Uint8Array[] = [];
    for (const row of rows) {
      kvs.push(request.keysOnly ? keyOnly(this.#state, plan, row) : records.now(row.main, row.sub));
    }
    return rangeBody(bodies, this.revision, kvs, more, selection.count);
  }

  #deleteOp(request: DeleteRangeRequest): Uint8Array {
    const range = keyRangeOf(request.key, request.rangeEnd);
    const deleted = this.deleteRange(range, request.rangeEnd.length === 0, request.prevKv);
    return deleteBody(this.revision, deleted.count, deleted.previous);
  }

  #deleteAlive(history: KeyHistory, prevKv: boolean, previous: Uint8Array[]): void {
    const at = history.aliveAt(this.#main);
    if (at < 0) return;
    assertEq(at, history.length - 1, 'the deleted version is the newest');
    if (prevKv) previous.push(this.#state.records.now(history.mainAt(at), history.subAt(at)));
    this.#delete(history, at);
  }

  #delete(history: KeyHistory, at: number): void {
    const before = history.version(at);
    const { key } = history;
    const record = encodeTombstone(key);
    const settled = this.#eventPrevious(history, before);
    const main = this.#main;
    const sub = this.#sub++;
    this.#store(key, storedVersion(main, sub, 0, 0, 0n, true, record), record, recordKey(record));
    this.events.push(new DeletedEvent(key, main, sub, record, settled));
    this.#moveLease(key, before.lease, 0n);
  }

  #store(key: ByteString, version: StoredVersion, record: Uint8Array, keyBytes: Uint8Array): void {
    const state = this.#state;
    assert(state.index.add(key, version), 'write: the version follows the previous one');
    if (this.#staged === null) return publishChange(state, key, version, record, keyBytes);
    this.#staged.addPut(key, version, record);
    state.records.pin(version.main, version.sub, record);
  }

  /**
   * Returns an event's previous version: the one before this main revision, or null on creation.
   */
  #eventPrevious(history: KeyHistory, before: Version | null): Version | null {
    if (before === null || history.mainAt(history.length - 1) < this.#main) return before;
    const at = history.aliveAt(this.#begin);
    return at < 0 ? null : history.version(at);
  }

  #moveLease(key: ByteString, from: bigint, to: bigint): void {
    if (from !== to) this.leaseMoves.push({ key, from, to });
  }
}

/** Adds a change to the next engine batch, and invalidates the cached reads of its key. */
export function publishChange(
  state: StoreState,
  key: ByteString,
  version: StoredVersion,
  record: Uint8Array,
  keyBytes = recordKey(record),
): void {
  state.records.overlay.add(key, version, record);
  const hash = keyHash(keyBytes);
  state.responseCache.invalidate(hash);
  state.changed.add(hash, version.main);
}

export interface DeletedKeys {
  readonly count: number;
  readonly previous: readonly Uint8Array[];
}

function validated<T>(value: T | null | undefined): T {
  return assertDefined(value, 'write: checked before the first change');
}
