/** Serves a read-only transaction at a single revision, in slices like a Range. */
import { type Revision, assert } from '@conclave/base';
import type { TxnRequest } from '@conclave/wire';
import type { StoreState } from '../state.js';
import type { ResponseResult } from '../types.js';
import { SliceBudget, SlicedTask } from '../write/slices.js';
import { type TxnPath, type TxnStart, checkPath, choosePath } from '../write/txn-path.js';
import { OutcomeRead } from './write-response.js';

const NO_LEASES = { exists: () => false };

export class ReadTxn extends OutcomeRead {
  readonly #request: TxnRequest;

  constructor(state: StoreState, request: TxnRequest, done: (result: ResponseResult) => void) {
    super(state, done);
    this.#request = request;
  }

  restart(): void {
    const { state } = this;
    const { index, revision, compactRevision, etcd37Responses } = state;
    const start = { index, revision, compactRevision, etcd37Responses };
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
