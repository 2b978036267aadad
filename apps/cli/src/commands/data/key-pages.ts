/**
 * Reads all keys of a range in order, at one revision, with at most a few megabytes in memory.
 *
 * The first page is a Range request. The rest is streamed if the server supports RangeStream
 * (Conclave, and etcd from 3.7). Otherwise, or if the stream fails, it is read page by page.
 */
import {
  EMPTY_BYTES,
  Status,
  concatBytes,
  escapeBytes,
  formatCount,
  prefixRangeEnd,
} from '@conclave/base';
import { PageLimit } from '@conclave/diff-export';
import { ClientError } from '@conclave/sdk';
import { type KeyValue, KvService, type RangeRequest, type RangeResponse } from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { type KeyRange, ZERO } from '../../shared/subcommand/key-selection.js';
import { type Output, printHint } from '../../shared/terminal/output.js';

export interface PageOptions {
  /** 0 reads all pages at the revision of the first one. */
  readonly revision: number;
  readonly keysOnly: boolean;
}

export interface KeyPage {
  readonly kvs: readonly KeyValue[];
  /** The same for all pages. */
  readonly revision: number;
  /** The number of keys in the whole range. */
  readonly count: number;
}

/** Throws a `CompactedError` if the revision has been compacted, before or during the read. */
export async function* keyPages(
  endpoints: Endpoints,
  { key, rangeEnd }: KeyRange,
  { revision, keysOnly }: PageOptions,
): AsyncGenerator<KeyPage, void> {
  const limit = new PageLimit(keysOnly);
  let at = revision;
  let from = key;
  let all: number | null = null;
  for (;;) {
    const request = { key: from, rangeEnd, limit: limit.value, revision: at, keysOnly };
    const response = await withRevisionErrors(at, () =>
      endpoints.request(KvService.range, request),
    );
    if (at === 0) at = response.header?.revision ?? 0;
    const { kvs, more } = response;
    const isFirst = all === null;
    const count = (all ??= response.count);
    yield { kvs, revision: at, count };
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    from = keyAfter(last);
    limit.adjust(kvs);
    if (!isFirst) continue;
    const fields = { key: from, rangeEnd, revision: at, keysOnly };
    const rest = yield* streamedPages(endpoints, fields, { revision: at, count });
    if (rest === null) return;
    from = rest;
  }
}

function keyAfter({ key }: KeyValue): Uint8Array {
  return concatBytes([key, ZERO]);
}

/** Returns the key to continue from if the stream fails for any reason, or null if it completed. */
async function* streamedPages(
  endpoints: Endpoints,
  fields: Partial<RangeRequest> & Pick<RangeRequest, 'key'>,
  pageFields: Omit<KeyPage, 'kvs'>,
): AsyncGenerator<KeyPage, Uint8Array | null> {
  let from = fields.key;
  try {
    const options = { endpoint: endpoints.current };
    for await (const response of endpoints.requestStream(KvService.rangeStream, fields, options)) {
      const kvs = response.rangeResponse?.kvs ?? [];
      yield { ...pageFields, kvs };
      const last = kvs.at(-1);
      if (last !== undefined) from = keyAfter(last);
    }
    return null;
  } catch (error) {
    if (error instanceof ClientError) return from;
    throw error;
  }
}

export async function* keysOf(
  endpoints: Endpoints,
  range: KeyRange,
  options: PageOptions,
): AsyncGenerator<KeyValue, void> {
  for await (const { kvs } of keyPages(endpoints, range, options)) yield* kvs;
}

/** Reads the first key of `range`, because the user may lack permission for keys outside it. */
export async function newestRevision(endpoints: Endpoints, { key }: KeyRange): Promise<number> {
  const { header } = await endpoints.request(KvService.range, { key, countOnly: true });
  return header?.revision ?? 0;
}

/** Returns a key at a revision, or null if it did not exist. */
export async function keyAt(
  endpoints: Endpoints,
  key: Uint8Array,
  revision: number,
): Promise<KeyValue | null> {
  const request = { key, rangeEnd: EMPTY_BYTES, revision };
  const response = await withRevisionErrors(revision, () =>
    endpoints.request(KvService.range, request),
  );
  return response.kvs[0] ?? null;
}

export class CompactedError extends Error {
  constructor(revision: number) {
    super(
      `revision ${revision} has been compacted; ` +
        'run `conclavectl history KEY` to see the oldest available revision',
    );
  }
}

export async function withRevisionErrors(
  revision: number,
  send: () => Promise<RangeResponse>,
): Promise<RangeResponse> {
  try {
    return await send();
  } catch (error) {
    const isOutOfRange = error instanceof ClientError && error.status === Status.OUT_OF_RANGE;
    if (!isOutOfRange) throw error;
    if (error.message.includes('compacted')) throw new CompactedError(revision);
    throw new Error(`revision ${revision} is a future revision`, { cause: error });
  }
}

/** Suggests `--prefix` if `range` is a single key that does not exist but is a prefix of other keys. */
export async function suggestPrefix(
  endpoints: Endpoints,
  { key, rangeEnd }: KeyRange,
  err: Output,
): Promise<void> {
  if (rangeEnd.length > 0) return;
  const request = { key, rangeEnd: prefixRangeEnd(key), limit: 1, keysOnly: true };
  // The user may have permission for the key but not for the prefix.
  const response = await endpoints.request(KvService.range, request).catch(() => null);
  const first = response?.kvs[0];
  if (response === null || first === undefined || first.key.length === key.length) return;
  const keys = formatCount(response.count, 'key');
  printHint(err, `${escapeBytes(key)} is not a key. Add --prefix to select the ${keys} under it.`);
}
