/** Reads all keys with a prefix in order, at one revision, in pages of about 1 MiB. */
import { concatBytes } from '@conclave/base';
import { PageLimit } from '@conclave/diff-export';
import { type Client, KvService, prefix as below } from '@conclave/sdk';
import type { KeyValue } from '@conclave/wire';

export interface PrefixAtRevision {
  readonly prefix: Uint8Array;
  /** 0 selects the latest revision. */
  readonly revision: number;
}

export interface KeyPage {
  readonly kvs: readonly KeyValue[];
  /** The same for all pages. */
  readonly revision: number;
  /** The number of keys with the prefix. */
  readonly total: number;
}

const ZERO = Uint8Array.of(0);

/** Yields at least one page. */
export async function* keyPages(
  client: Client,
  { prefix, revision }: PrefixAtRevision,
  signal: AbortSignal,
): AsyncGenerator<KeyPage, void> {
  const { key, end } = below(prefix);
  const limit = new PageLimit(false);
  let [from, at] = [key, revision];
  let total: number | null = null;
  for (;;) {
    const request = { key: from, rangeEnd: end, limit: limit.value, revision: at };
    const { kvs, more, count, header } = await client.request(KvService.range, request, { signal });
    if (at === 0) at = header?.revision ?? 0;
    total ??= count;
    yield { kvs, revision: at, total };
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    from = concatBytes([last.key, ZERO]);
    limit.adjust(kvs);
  }
}
