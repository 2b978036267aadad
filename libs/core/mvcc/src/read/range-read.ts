/** Serves a Range at one revision, which is fixed at the start. */
import type { Revision, StreamedMessage } from '@conclave/base';
import { layoutResponse } from '../encoding/response.js';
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
