/**
 * Serves a Range of one key. Its response is small and has at most one row, so it needs none of
 * the measuring, sorting and streaming of a `RangeRead`.
 */
import { EMPTY_BYTES, type Revision } from '@conclave/base';
import { oneKeyBody } from '../encoding/response.js';
import type { StoreState } from '../state.js';
import type { PendingRead, RangeResult } from '../types.js';
import type { ActiveRead } from './active-reads.js';
import type { RangePlan } from './range-plan.js';
import { readRevision } from './range-read.js';

/** Reports whether a plan selects one key with its value, and has no filter. */
export function isPointRead(plan: RangePlan): boolean {
  const { point, range, filtered, glob, request } = plan;
  return point && range !== null && !filtered && glob === null && !request.keysOnly;
}

export class PointRead implements ActiveRead, PendingRead {
  floor: Revision = 0;
  /** True while the record is being read from the engine. */
  isPending = false;
  readonly #state: StoreState;
  readonly #plan: RangePlan;
  readonly #done: (result: RangeResult) => void;

  constructor(state: StoreState, plan: RangePlan, done: (result: RangeResult) => void) {
    this.#state = state;
    this.#plan = plan;
    this.#done = done;
  }

  /** Returns false, and does nothing, if the record has `bytesMax` bytes or more. */
  start(bytesMax: number): boolean {
    const state = this.#state;
    const { request, range } = this.#plan;
    const storeRevision = state.revision;
    const revision = readRevision(state, request.revision);
    if (typeof revision === 'string') {
      this.#done({ ok: false, code: revision });
      return true;
    }
    const history = range === null ? undefined : state.index.get(range.key);
    const at = history === undefined ? -1 : history.aliveAt(revision);
    if (history === undefined || at < 0) {
      this.#done({ ok: true, revision: storeRevision, body: EMPTY_BYTES, count: 0 });
      return true;
    }
    if (request.countOnly) {
      this.#respond(storeRevision, null, false);
      return true;
    }
    if (history.sizeAt(at) >= bytesMax) return false;
    const main = history.mainAt(at);
    const sub = history.subAt(at);
    const record = state.records.peek(main, sub);
    if (record !== null) {
      this.#respond(storeRevision, record, revision === storeRevision);
      return true;
    }
    this.floor = revision;
    this.isPending = true;
    state.reads.add(this);
    state.records.fetch([{ main, sub }], (records) => {
      if (!this.isPending) return;
      this.cancel();
      this.#respond(storeRevision, records[0] as Uint8Array, false);
    });
    return true;
  }

  restart(): void {
    this.isPending = false;
    this.start(Number.POSITIVE_INFINITY);
  }

  cancel(): void {
    this.isPending = false;
    this.#state.reads.remove(this);
  }

  #respond(revision: Revision, record: Uint8Array | null, isCacheable: boolean): void {
    const body = oneKeyBody(this.#state.bodies, record);
    if (isCacheable) this.#state.responseCache.set(this.#plan.request.key, body);
    this.#done({ ok: true, revision, body, count: 1 });
  }
}
