/** Starts reads, and selects the cheapest way to serve a Range. */
import type { RangeRequest } from '@conclave/wire';
import type { KeyGlob } from '../ranges/key-glob.js';
import type { StoreState } from '../state.js';
import type { PendingRead, RangeResult } from '../types.js';
import type { ActiveRead } from './active-reads.js';
import { PointRead, isPointRead } from './point-read.js';
import { isPlainGet, planRange } from './range-plan.js';
import { RangeRead } from './range-read.js';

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
  const read = new RangeRead(state, plan, done);
  read.acceptsStream = acceptsStream;
  startRead(state, isLoaded, read);
  return read;
}
