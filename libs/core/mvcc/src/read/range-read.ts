/** Serves a Range at one revision, which is fixed at the start. */
import type { Revision, StreamedMessage } from '@conclave/base';
import { rangeEnd, rangeStart } from '../encoding/response.js';
import type { StoreState } from '../state.js';
import type { MvccErrorCode, RangeResult, ReadErrorCode } from '../types.js';
import type { BodyPart } from './body-producer.js';
import type { RangePlan } from './range-plan.js';
import { RangeRows } from './range-rows.js';
import { ResponseRead } from './response-read.js';

/** Resolves a requested revision, where 0 or less means the current one, or returns an error. */
export function readRevision(state: StoreState, requested: Revision): Revision | MvccErrorCode {
  if (requested > state.revision) return 'future-revision';
  const revision = requested <= 0 ? state.revision : requested;
  return revision < state.compactRevision ? 'compacted' : revision;
}

export class RangeRead extends ResponseRead {
  readonly #plan: RangePlan;
  readonly #headerRevision: Revision;
  readonly #fixed: Revision | null;
  readonly #done: (result: RangeResult) => void;
  #storeRevision: Revision = 0;
  #count = 0;

  /**
   * `fixed` overrides the request's revision, and the caller must protect it from compaction. Unless
   * `headerRevision` is 0, the body starts with a header.
   */
  constructor(
    state: StoreState,
    plan: RangePlan,
    done: (result: RangeResult) => void,
    fixed: Revision | null = null,
    headerRevision: Revision = 0,
  ) {
    super(state);
    this.#plan = plan;
    this.#done = done;
    this.#fixed = fixed;
    this.#headerRevision = headerRevision;
  }

  restart(): void {
    const { state } = this;
    const revision = this.#fixed ?? readRevision(state, this.#plan.request.revision);
    if (typeof revision === 'string') return this.fail(revision);
    this.floor = revision;
    this.#storeRevision = state.revision;
    if (this.#fixed === null) state.reads.add(this);
    this.read([new RangeRows(state, this.#plan, revision)]);
  }

  protected layout(ranges: readonly RangeRows[]): BodyPart[] {
    const range = ranges[0] as RangeRows;
    this.#count = range.count;
    return [rangeStart(this.#headerRevision), range, rangeEnd(range.hasMore, range.count)];
  }

  protected succeeded(body: Uint8Array, stream: StreamedMessage | undefined): void {
    const result = { ok: true, revision: this.#storeRevision, body, count: this.#count } as const;
    this.#done(stream === undefined ? result : { ...result, stream });
  }

  protected failed(code: ReadErrorCode): void {
    this.#done({ ok: false, code });
  }
}
