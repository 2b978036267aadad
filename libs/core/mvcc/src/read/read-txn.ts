/** Serves a read-only transaction at a single revision, in slices like a Range. */
import { type Revision, assert } from '@conclave/base';
import type { RangeRequest, RequestOp, TxnRequest } from '@conclave/wire';
import { compareRecords } from '../write/prefetch.js';
import { type RangePlan, planRange } from './range-plan.js';
import { RangeRead } from './range-read.js';
import type { ActiveRead } from './active-reads.js';
import { type RecordId, recordId } from '../records/record-cache.js';
import { ResponseField, responseOp, txnBody } from '../encoding/response.js';
import type { StoreState } from '../state.js';
import { type TxnPath, checkPath, choosePath } from '../write/txn-path.js';
import type { LeaseMove, MvccEvent, WriteResult } from '../types.js';

const NO_EVENTS: readonly MvccEvent[] = [];
const NO_MOVES: readonly LeaseMove[] = [];

const RANGES_PER_SLICE = 64;

export class ReadTxn implements ActiveRead {
  floor: Revision = 0;
  readonly #state: StoreState;
  readonly #request: TxnRequest;
  readonly #done: (result: WriteResult) => void;
  #revision: Revision = 0;
  #compactRevision: Revision = -1;
  #responses: Uint8Array[] = [];

  constructor(state: StoreState, request: TxnRequest, done: (result: WriteResult) => void) {
    this.#state = state;
    this.#request = request;
    this.#done = done;
  }

  restart(): void {
    const state = this.#state;
    this.#revision = state.revision;
    this.#compactRevision = state.compactRevision;
    this.#responses = [];
    this.floor = this.#oldest();
    state.reads.add(this);
    const revisions = compareRecords(state, this.#request);
    state.records.fetch(revisions, (records) => {
      const found = new Map<RecordId, Uint8Array>();
      for (let i = 0; i < revisions.length; i++) {
        const revision = revisions[i] as { main: number; sub: number };
        found.set(recordId(revision.main, revision.sub), records[i] as Uint8Array);
      }
      const recordOf = (main: Revision, sub: number): Uint8Array =>
        found.get(recordId(main, sub)) as Uint8Array;
      this.#take(choosePath(state.index, this.#request, this.#revision, recordOf));
    });
  }

  /** Returns the oldest revision that any of the ranges may read. */
  #oldest(): Revision {
    let oldest = this.#revision;
    const look = (ops: readonly RequestOp[]): void => {
      for (const op of ops) {
        assert(op.request?.$case === 'requestRange', 'readTxn: every op is a range');
        const { revision } = op.request.requestRange;
        if (revision > 0 && revision < oldest) oldest = revision;
      }
    };
    look(this.#request.success);
    look(this.#request.failure);
    return Math.max(oldest, this.#state.compactRevision);
  }

  #take(path: TxnPath): void {
    const begin = {
      index: this.#state.index,
      revision: this.#revision,
      compactRevision: this.#compactRevision,
      etcd37Responses: this.#state.etcd37Responses,
    };
    const code = checkPath(begin, path, () => true);
    if (code === null) this.#next(path, 0);
    else this.#finish({ ok: false, code });
  }

  #next(path: TxnPath, at: number): void {
    const op = path.ops[at];
    if (op === undefined) {
      const body = txnBody(false, path.succeeded, this.#responses);
      this.#finish({
        ok: true,
        revision: this.#revision,
        body,
        events: NO_EVENTS,
        leaseMoves: NO_MOVES,
      });
      return;
    }
    const request = (op.request as { requestRange: RangeRequest }).requestRange;
    const { counts, records } = this.#state;
    counts.ranges++;
    const plan = planRange(request) as RangePlan;
    const fixed = request.revision > 0 ? request.revision : this.#revision;
    const read = new RangeRead(
      this.#state,
      plan,
      (result) => {
        if (!result.ok) {
          this.#finish(result);
          return;
        }
        this.#responses.push(responseOp(ResponseField.range, result.body));
        if ((at + 1) % RANGES_PER_SLICE !== 0) this.#next(path, at + 1);
        else records.yieldTo(records.epoch, () => this.#next(path, at + 1));
      },
      fixed,
      this.#revision,
    );
    read.restart();
  }

  #finish(result: WriteResult): void {
    this.#state.reads.remove(this);
    this.#done(result);
  }
}
