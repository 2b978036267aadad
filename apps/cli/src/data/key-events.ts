/**
 * Reads all retained events of a key, oldest first, with a watch from the oldest revision to the
 * current one.
 */
import { EMPTY_BYTES } from '@conclave/base';
import { EventType, type KeyValue, KvService } from '@conclave/wire';
import type { Endpoints } from '../connection/endpoints.js';
import { keyAt } from './key-pages.js';

export type KeyEvent =
  /**
   * The history before this revision has been compacted. `kv` is the key at that revision, if it
   * existed.
   */
  | { readonly type: 'compacted'; readonly revision: number; readonly kv: KeyValue | null }
  | { readonly type: 'put'; readonly revision: number; readonly kv: KeyValue }
  | { readonly type: 'delete'; readonly revision: number };

/**
 * A member responds to a progress request only once the watch has caught up, so the request is
 * repeated. etcd before 3.4.25 and 3.5.8 can respond before it sends the events, so the history is
 * complete only after two consecutive progress responses.
 */
const PROGRESS_INTERVAL_MS = 150;

export async function* keyEvents(endpoints: Endpoints, key: Uint8Array): AsyncGenerator<KeyEvent> {
  const newest = await endpoints.request(KvService.range, { key, rangeEnd: EMPTY_BYTES });
  const last = newest.kvs[0]?.modRevision ?? null;
  const revision = newest.header?.revision ?? 0;
  let from = 1;
  for (;;) {
    const compacted = yield* eventsFrom(endpoints, key, { from, last, revision });
    if (compacted === null) return;
    const kv = await keyAt(endpoints, key, compacted);
    yield { type: 'compacted', revision: compacted, kv };
    if (kv !== null && kv.modRevision === last) return;
    from = compacted + 1;
    if (from > revision) return;
  }
}

interface RevisionRange {
  readonly from: number;
  /**
   * The revision of the key's last event, or null if the key does not exist and that revision is
   * unknown.
   */
  readonly last: number | null;
  /** The cluster's current revision. */
  readonly revision: number;
}

/**
 * Returns the compacted revision if `from` is below it, or null once all events have been yielded.
 */
async function* eventsFrom(
  endpoints: Endpoints,
  key: Uint8Array,
  { from, last, revision }: RevisionRange,
): AsyncGenerator<KeyEvent, number | null> {
  const client = await endpoints.client();
  const watch = client.requestWatch({ key, startRevision: from, fragment: true });
  const progressTimer =
    last === null ? setInterval(() => watch.requestProgress(), PROGRESS_INTERVAL_MS) : undefined;
  let isQuiet = false;
  try {
    for await (const response of watch) {
      if (response.canceled) {
        if (response.compactRevision > 0) return response.compactRevision;
        throw new Error(`the server canceled the watch: ${response.cancelReason}`);
      }
      for (const { type, kv } of response.events) {
        if (kv === null || kv.modRevision > revision) return null;
        if (type === EventType.PUT) yield { type: 'put', revision: kv.modRevision, kv };
        else yield { type: 'delete', revision: kv.modRevision };
        if (kv.modRevision === last) return null;
      }
      const isProgress = response.events.length === 0;
      if (isProgress && isQuiet) return null;
      isQuiet = isProgress;
    }
  } finally {
    clearInterval(progressTimer);
  }
  throw new Error('the watch closed before the history was complete');
}
