/**
 * Everything that happened to a key and is still kept, oldest first, by a watch that begins where the history
 * does and ends where it is now.
 */
import { EMPTY_BYTES } from '@conclave/base';
import { EventType, type KeyValue, KvService } from '@conclave/wire';
import type { Endpoints } from '../connection/endpoints.js';
import { keyAt } from './key-pages.js';

export type KeyEvent =
  /** Nothing before this revision is known; the key, if it was there, as it was then. */
  | { readonly type: 'compacted'; readonly revision: number; readonly kv: KeyValue | null }
  | { readonly type: 'put'; readonly revision: number; readonly kv: KeyValue }
  | { readonly type: 'delete'; readonly revision: number };

/**
 * A member says how far a watch is only once it is that far, so it is asked again and again. An etcd before
 * 3.4.25 and 3.5.8 says so earlier than it sends the events: hence two answers with nothing in between.
 */
const ASK_MS = 150;

export async function* keyEvents(endpoints: Endpoints, key: Uint8Array): AsyncGenerator<KeyEvent> {
  const newest = await endpoints.ask(KvService.range, { key, rangeEnd: EMPTY_BYTES });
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

interface Stretch {
  readonly from: number;
  /** Of the last event; null: the key is not there, and nobody knows when it went. */
  readonly last: number | null;
  /** The newest one. */
  readonly revision: number;
}

/** Returns the compacted revision if `from` is below it; null: all was told. */
async function* eventsFrom(
  endpoints: Endpoints,
  key: Uint8Array,
  { from, last, revision }: Stretch,
): AsyncGenerator<KeyEvent, number | null> {
  const client = await endpoints.client();
  const watch = client.requestWatch({ key, startRevision: from, fragment: true });
  const asking = last === null ? setInterval(() => watch.requestProgress(), ASK_MS) : undefined;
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
      const isWord = response.events.length === 0;
      if (isWord && isQuiet) return null;
      isQuiet = isWord;
    }
  } finally {
    clearInterval(asking);
  }
  throw new Error('the watch closed before the history was complete');
}
