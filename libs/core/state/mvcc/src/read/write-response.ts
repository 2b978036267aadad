/**
 * Derives the response to a write from its outcome, after it has been applied.
 *
 * Each change has its own sub revision, so history shows what every operation of a transaction saw.
 * If revision 7 is `put a; range [a, z); delete b with prev_kv`, the range reads the versions before
 * 7.1, which include the put, and the previous value of b is read at the same position. The
 * response is therefore an ordinary read: it runs in the background, within the response budget,
 * and only on the member that has the client. A retried write can get the same response again.
 */
import {
  EMPTY_BYTES,
  type Revision,
  Status,
  type StatusCode,
  type StreamedMessage,
  assert,
} from '@conclave/base';
import { RESPONSE_NOT_SENT } from '@conclave/memory';
import {
  type DeleteRangeRequest,
  RangeRequest,
  type RequestOp,
  type TxnRequest,
} from '@conclave/wire';
import { type OpResponse, RowsField, layoutResponse } from '../encoding/response.js';
import type { StoreState } from '../state.js';
import type { ReadErrorCode, ResponseResult, WriteOutcome, WriteRequest } from '../types.js';
import { SliceBudget, SlicedTask } from '../write/slices.js';
import { type TxnPath, type TxnStart, checkPath, choosePath } from '../write/txn-path.js';
import type { BodyPart } from './body-producer.js';
import { type RangePlan, planRange } from './range-plan.js';
import { RangeRows } from './range-rows.js';
import { ResponseRead } from './response-read.js';

/** The rows of one operation, as they were after `changes` changes of the write. */
interface RowsQuery {
  readonly response: { rows: RangeRows | null };
  readonly request: RangeRequest;
  readonly field: RowsField;
  readonly changes: number;
}

/** Shared, because a transaction can have hundreds of thousands. */
const PLAIN_PUT = { type: 'put', count: 1, followsChange: true, rows: null } as const;

/** Follows a request along its outcome, and describes the response of each operation. */
class ResponseOutline {
  readonly root: OpResponse<RangeRows> | null;
  readonly queries: RowsQuery[] = [];
  /** The number of changes so far. */
  changes = 0;
  readonly #choices: readonly number[];
  #next = 0;

  constructor({ request, choices }: WriteOutcome) {
    this.#choices = choices;
    this.root = this.#describe(asOperation(request));
  }

  #describe(op: RequestOp['request']): OpResponse<RangeRows> | null {
    switch (op?.$case) {
      case undefined:
        return null;
      case 'requestTxn': {
        const succeeded = this.#choose() === 1;
        const ops = succeeded ? op.requestTxn.success : op.requestTxn.failure;
        const responses: OpResponse<RangeRows>[] = [];
        for (const { request } of ops) {
          const response = this.#describe(request);
          if (response !== null) responses.push(response);
        }
        return { type: 'txn', succeeded, responses };
      }
      case 'requestRange':
        return this.#operation('range', 0, op.requestRange, RowsField.kvs);
      case 'requestPut': {
        const { key, prevKv } = op.requestPut;
        if (prevKv)
          return this.#operation('put', 1, RangeRequest.create({ key }), RowsField.prevKv);
        this.changes++;
        return PLAIN_PUT;
      }
      case 'requestDeleteRange': {
        const count = this.#choose();
        const previous = count > 0 ? previousKeys(op.requestDeleteRange) : null;
        return this.#operation('delete', count, previous, RowsField.prevKvs);
      }
    }
  }

  #operation(
    type: 'range' | 'put' | 'delete',
    count: number,
    request: RangeRequest | null,
    field: RowsField,
  ): OpResponse<RangeRows> {
    const { changes } = this;
    this.changes += count;
    const response = { type, count, followsChange: this.changes > 0, rows: null };
    if (request !== null) this.queries.push({ response, request, field, changes });
    return response;
  }

  /** A client that reuses a sequence number for another request may run out of choices. */
  #choose(): number {
    return this.#choices[this.#next++] ?? 0;
  }
}

function asOperation(write: WriteRequest): RequestOp['request'] {
  if (write.type === 'put') return { $case: 'requestPut', requestPut: write.request };
  if (write.type === 'txn') return { $case: 'requestTxn', requestTxn: write.request };
  if (write.type === 'delete-keys') return null;
  return { $case: 'requestDeleteRange', requestDeleteRange: write.request };
}

function previousKeys({ key, rangeEnd, prevKv }: DeleteRangeRequest): RangeRequest | null {
  return prevKv ? RangeRequest.create({ key, rangeEnd }) : null;
}

/** Encodes a response that has no range and no previous value. */
export function encodeWithoutRows(outcome: WriteOutcome): Uint8Array {
  if (outcome.request.type === 'put') return EMPTY_BYTES;
  const { root, changes } = new ResponseOutline(outcome);
  const [body = EMPTY_BYTES] = layoutResponse(root, outcome.revision - Math.min(changes, 1));
  return body as Uint8Array;
}

/** Reads the ranges and previous values of an outcome. */
abstract class OutcomeRead extends ResponseRead {
  readonly #done: (result: ResponseResult) => void;
  #root: OpResponse<RangeRows> | null = null;
  #revision: Revision = 0;
  #revisionBefore: Revision = 0;

  constructor(state: StoreState, done: (result: ResponseResult) => void) {
    super(state);
    this.#done = done;
  }

  /** Revisions from `oldest` on must still be in the store. */
  protected readOutcome(outcome: WriteOutcome, oldest: Revision): void {
    const { state } = this;
    const { root, queries, changes: total } = new ResponseOutline(outcome);
    const { revision } = outcome;
    const before = revision - Math.min(total, 1);
    const ranges: RangeRows[] = [];
    this.floor = revision;
    for (const { response, request, field, changes } of queries) {
      if (request.revision > before) return this.fail('future-revision');
      const isPast = request.revision > 0;
      const main = isPast ? request.revision : changes === 0 ? before : revision;
      const sub = isPast || changes === 0 || changes === total ? Infinity : changes;
      this.floor = Math.min(this.floor, sub === Infinity ? main : before);
      response.rows = new RangeRows(state, planRange(request) as RangePlan, main, sub, field);
      ranges.push(response.rows);
    }
    if (this.floor < oldest) return this.fail('compacted');
    this.#root = root;
    this.#revision = revision;
    this.#revisionBefore = before;
    state.reads.add(this);
    this.read(ranges);
  }

  protected layout(): BodyPart[] {
    return layoutResponse(this.#root, this.#revisionBefore);
  }

  protected succeeded(body: Uint8Array, stream: StreamedMessage | undefined): void {
    const result = { ok: true, revision: this.#revision, body } as const;
    this.#done(stream === undefined ? result : { ...result, stream });
  }

  protected failed(code: ReadErrorCode): void {
    this.#done({ ok: false, code });
  }
}

export class WriteResponseRead extends OutcomeRead {
  readonly #outcome: WriteOutcome;

  constructor(state: StoreState, outcome: WriteOutcome, done: (result: ResponseResult) => void) {
    super(state, done);
    this.#outcome = outcome;
    this.isBudgeted = true;
  }

  restart(): void {
    this.readOutcome(this.#outcome, this.state.compactRevision);
  }

  /** The errors of a read invite a retry, which would apply the write again. */
  protected override abort(_code: StatusCode, _text: string): void {
    super.abort(Status.DATA_LOSS, RESPONSE_NOT_SENT);
  }
}

// Serves a read-only transaction at a single revision, in slices like a Range.

const NO_LEASES = { exists: () => false };

export class ReadTxn extends OutcomeRead {
  readonly #request: TxnRequest;

  constructor(state: StoreState, request: TxnRequest, done: (result: ResponseResult) => void) {
    super(state, done);
    this.#request = request;
  }

  restart(): void {
    const { state } = this;
    const { index, revision, compactRevision, gaps, etcd37Responses } = state;
    const start = { index, revision, compactRevision, gaps, etcd37Responses };
    this.floor = Math.max(this.#oldestRead(revision), compactRevision);
    state.reads.add(this);
    const budget = new SliceBudget(state, true);
    const task = new SlicedTask(choosePath(state, budget, this.#request, revision));
    const advance: () => void = this.guarded(() => {
      if (task.advance(advance)) this.#take(start, task.result);
    });
    advance();
  }

  /** Returns the oldest revision that any of the ranges may read. */
  #oldestRead(current: Revision): Revision {
    let oldest = current;
    for (const { request } of [...this.#request.success, ...this.#request.failure]) {
      assert(request?.$case === 'requestRange', 'readTxn: every op is a range');
      const { revision } = request.requestRange;
      if (revision > 0 && revision < oldest) oldest = revision;
    }
    return oldest;
  }

  #take(start: TxnStart, path: TxnPath): void {
    const code = checkPath(start, path, NO_LEASES);
    if (code !== null) return this.fail(code);
    this.state.counts.ranges += path.length - 1;
    const choices = [path[0]?.$case === 'branch' && path[0].succeeded ? 1 : 0];
    const request = { type: 'txn', request: this.#request } as const;
    this.readOutcome({ request, revision: start.revision, choices }, start.compactRevision);
  }
}
