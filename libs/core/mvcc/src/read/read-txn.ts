/** Serves a read-only transaction at a single revision, in slices like a Range. */
import { type Revision, type StreamedMessage, assert } from '@conclave/base';
import type { RangeRequest, RequestOp, TxnRequest } from '@conclave/wire';
import { compareRecords } from '../write/prefetch.js';
import { choosePathInSlices } from '../write/sliced-path.js';
import { SliceBudget, SlicedTask } from '../write/slices.js';
import { hasLargeCompares } from '../write/write-size.js';
import { type RangePlan, planRange } from './range-plan.js';
import type { BodyPart } from './body-producer.js';
import { RangeRows } from './range-rows.js';
import { ResponseRead } from './response-read.js';
import { type RecordId, recordId } from '../records/record-cache.js';
import { rangeEnd, rangeStart, txnBody, txnRangePrefix } from '../encoding/response.js';
import type { StoreState } from '../state.js';
import { type TxnPath, checkPath, choosePath } from '../write/txn-path.js';
import type { LeaseMove, ReadErrorCode, MvccEvent, ReadTxnResult } from '../types.js';

const NO_EVENTS: readonly MvccEvent[] = [];
const NO_MOVES: readonly LeaseMove[] = [];

export class ReadTxn extends ResponseRead {
  readonly #request: TxnRequest;
  readonly #done: (result: ReadTxnResult) => void;
  #revision: Revision = 0;
  #compactRevision: Revision = -1;
  #succeeded = false;

  constructor(state: StoreState, request: TxnRequest, done: (result: ReadTxnResult) => void) {
    super(state);
    this.#request = request;
    this.#done = done;
  }

  restart(): void {
    const { state } = this;
    this.#revision = state.revision;
    this.#compactRevision = state.compactRevision;
    this.floor = this.#oldest();
    state.reads.add(this);
    if (hasLargeCompares(state, this.#request)) return this.#compareInSlices();
    const revisions = compareRecords(state, this.#request);
    const compare = this.guarded((records: readonly Uint8Array[]) => {
      const found = new Map<RecordId, Uint8Array>();
      for (let i = 0; i < revisions.length; i++) {
        const revision = revisions[i] as { main: number; sub: number };
        found.set(recordId(revision.main, revision.sub), records[i] as Uint8Array);
      }
      const recordOf = (main: Revision, sub: number): Uint8Array =>
        found.get(recordId(main, sub)) as Uint8Array;
      this.#take(choosePath(state.index, this.#request, this.#revision, recordOf));
    });
    state.records.fetch(revisions, compare);
  }

  #compareInSlices(): void {
    const budget = new SliceBudget(this.state, true);
    const task = new SlicedTask(choosePathInSlices(budget, this.#request, this.#revision));
    const advance: () => void = this.guarded(() => {
      if (task.advance(advance)) this.#take(task.result as TxnPath);
    });
    advance();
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
    return Math.max(oldest, this.state.compactRevision);
  }

  #take(path: TxnPath): void {
    const begin = {
      index: this.state.index,
      revision: this.#revision,
      compactRevision: this.#compactRevision,
      etcd37Responses: this.state.etcd37Responses,
    };
    const code = checkPath(begin, path, () => true);
    if (code !== null) return this.fail(code);
    this.#succeeded = path.succeeded;
    this.state.counts.ranges += path.ops.length;
    const ranges = path.ops.map((op) => {
      const request = (op.request as { requestRange: RangeRequest }).requestRange;
      const revision = request.revision > 0 ? request.revision : this.#revision;
      return new RangeRows(this.state, planRange(request) as RangePlan, revision);
    });
    this.read(ranges);
  }

  protected layout(ranges: readonly RangeRows[]): BodyPart[] {
    const parts: BodyPart[] = [txnBody(false, this.#succeeded, [])];
    const start = rangeStart(this.#revision);
    for (const range of ranges) {
      const end = rangeEnd(range.hasMore, range.count);
      parts.push(txnRangePrefix(start.length + range.bytes + end.length), start, range, end);
    }
    return parts;
  }

  protected succeeded(body: Uint8Array, stream: StreamedMessage | undefined): void {
    const revision = this.#revision;
    const result = { ok: true, revision, body, events: NO_EVENTS, leaseMoves: NO_MOVES } as const;
    this.#done(stream === undefined ? result : { ...result, stream });
  }

  protected failed(code: ReadErrorCode): void {
    this.#done({ ok: false, code });
  }
}
