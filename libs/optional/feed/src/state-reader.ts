/**
 * Reads the state that `--feed-state` publishes, in pages: a delete for each key that the stream has and
 * the store lacks, and then a put for each key. Afterwards, the last message of every subject is correct.
 */
import { type ByteString, EMPTY_BYTES, fromByteString } from '@conclave/base';
import type { FeedStore } from './feed-store.js';
import type { FeedChange } from './message.js';
import { type KeyRange, changeOf } from './store-calls.js';

/** A range has no limit in bytes, so this bounds a page of the largest values. */
const PAGE_KEYS = 32;

export async function* readState(
  store: FeedStore,
  streamKeys: AsyncIterable<readonly ByteString[]>,
  { lo, hi }: KeyRange,
  revision: number,
): AsyncGenerator<FeedChange[]> {
  const deletion = { value: EMPTY_BYTES, revision, createRevision: 0, version: 0, lease: 0n };
  for await (const keys of streamKeys) {
    const found = await Promise.all(keys.map((key) => store.get(key, revision, true)));
    yield keys
      .filter((_, i) => found[i] === null)
      .map((key) => ({ ...deletion, type: 'delete', key, modRevision: 0 }));
  }
  const request = { rangeEnd: fromByteString(hi), revision, limit: PAGE_KEYS };
  for (let from = lo; ;) {
    const { kvs, more } = await store.range({ ...request, key: fromByteString(from) });
    const page = kvs.map((kv) => ({
      ...changeOf('put', kv),
      revision,
      modRevision: kv.modRevision,
    }));
    yield page;
    if (!more) return;
    from = `${page.at(-1)?.key}\0`;
  }
}
