/** Serves a Range at one revision, which is fixed at the start. `startRange` selects the cheapest way. */
import { type ByteString, EMPTY_BYTES, type Revision, type StreamedMessage } from '@conclave/base';
import type { RangeRequest } from '@conclave/wire';
import { layoutResponse, oneKeyBody } from '../encoding/response.js';
import type { KeyGlob } from '../ranges/key-glob.js';
import type { StoreState } from '../state.js';
import type { MvccErrorCode, PendingRead, RangeResult, ReadErrorCode } from '../types.js';
import type { ActiveRead } from './active-reads.js';
import type { BodyPart } from './body-producer.js';
import { type RangePlan, isPlainGet, planRange } from './range-plan.js';
import { RangeRows } from './range-rows.js';
import { ResponseRead } from './response-read.js';

/** Resolves a requested revision, where 0 or less means the current one, or returns an error. */
export function readRevision(state: StoreState, requested: Revision): Revision | MvccErrorCode {
  if (state.gaps.isSkipped(requested)) return 'compacted';
  if (requested > state.revision) return 'future-revision';
  const revision = requested <= 0 ? state.revision : requested;
  return revision < state.compactRevision ? 'compacted' : revision;
}

class RangeRead extends ResponseRead {
  readonly #plan: RangePlan;
  readonly #done: (result: RangeResult) => void;
  #storeRevision: Revision = 0;
  #count = 0;

  constructor(state: StoreState, plan: RangePlan, done: (result: RangeResult) => void) {
    super(state);
    this.#plan = plan;
    this.#done = done;
  }

  restart(): void {
    const { state } = this;
    const revision = readRevision(state, this.#plan.request.revision);
    if (typeof revision === 'string') return this.fail(revision);
    this.floor = revision;
    this.#storeRevision = state.revision;
    state.reads.add(this);
    this.read([new RangeRows(state, this.#plan, revision)]);
  }

  protected layout(ranges: readonly RangeRows[]): BodyPart[] {
    const rows = ranges[0] as RangeRows;
    this.#count = rows.count;
    return layoutResponse({ type: 'range', count: 0, followsChange: false, rows }, 0);
  }

  protected succeeded(body: Uint8Array, stream: StreamedMessage | undefined): void {
    const result = { ok: true, revision: this.#storeRevision, body, count: this.#count } as const;
    this.#done(stream === undefined ? result : { ...result, stream });
  }

  protected failed(code: ReadErrorCode): void {
    this.#done({ ok: false, code });
  }
}

// Serves a Range of one key. Its response is small and has at most one row, so it needs none of
// the measuring, sorting and streaming of a `RangeRead`.

/** The response cache accepts any record up to this size. */
const SMALL_RECORD_BYTES = 1_024;

/** Reports whether a plan selects one key with its value, and has no filter. */
function isPointRead(plan: RangePlan): boolean {
  const { point, range, filtered, glob, request } = plan;
  return point && range !== null && !filtered && glob === null && !request.keysOnly;
}

class PointRead implements ActiveRead, PendingRead {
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
    const found = (records: readonly Uint8Array[]): void => {
      if (!this.isPending) return;
      this.cancel();
      this.#respond(storeRevision, records[0] as Uint8Array, this.#isCurrent(history.key, main));
    };
    // A value that the response cache will hold is not cached a second time.
    const fitsResponseCache = isPlainGet(request) && history.sizeAt(at) <= SMALL_RECORD_BYTES;
    state.records.fetch([{ main, sub, size: history.sizeAt(at) }], found, !fitsResponseCache);
    return true;
  }

  /** Reports whether the key is unchanged since revision `main`. */
  #isCurrent(key: ByteString, main: Revision): boolean {
    const history = this.#state.index.get(key);
    return history?.mainAt(history.length - 1) === main;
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

/** Starts a read now, or after `KvStore.load` if the store is not loaded. */
export function startRead(state: StoreState, isLoaded: boolean, read: ActiveRead): void {
  if (isLoaded) read.restart();
  else state.reads.add(read);
}

/**
 * Tries the response cache, then a `PointRead`, then a `RangeRead`. Only the last can wait for the
 * store to load. Returns null if there is no read to cancel.
 */
export function startRange(
  state: StoreState,
  isLoaded: boolean,
  request: RangeRequest,
  done: (result: RangeResult) => void,
  glob: KeyGlob | null | undefined,
  acceptsStream: boolean,
): PendingRead | null {
  if (isLoaded && glob == null && isPlainGet(request)) {
    const body = state.responseCache.get(request.key);
    if (body !== null) {
      state.counts.ranges++;
      done({ ok: true, revision: state.revision, body, count: 1 });
      return null;
    }
  }
  const plan = planRange(request, glob);
  if (plan === null) {
    done({ ok: false, code: 'invalid-sort-option' });
    return null;
  }
  state.counts.ranges++;
  if (isLoaded && isPointRead(plan)) {
    const point = new PointRead(state, plan, done);
    if (point.start(state.options.streamedBytesMin)) return point.isPending ? point : null;
  }
  return startResponse(state, isLoaded, new RangeRead(state, plan, done), acceptsStream);
}

export function startResponse(
  state: StoreState,
  isLoaded: boolean,
  read: ResponseRead,
  acceptsStream: boolean,
): PendingRead {
  read.acceptsStream = acceptsStream;
  startRead(state, isLoaded, read);
  return read;
}
