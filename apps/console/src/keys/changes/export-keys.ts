/** Builds the file that `conclavectl export` writes: all keys with a prefix, at one revision. */
import { concatBytes } from '@conclave/base';
import { type Client, KvService, prefix as below } from '@conclave/sdk';
import { PageLimit, entryLine, exportHeaderLine } from '@conclave/diff-export';

export interface KeyExport {
  readonly file: Blob;
  readonly keys: number;
  readonly revision: number;
}

const ZERO = Uint8Array.of(0);

/** A `revision` of 0 selects the latest revision. */
export async function exportKeys(
  client: Client,
  { prefix, revision }: { readonly prefix: Uint8Array; readonly revision: number },
  onProgress: (keys: number, total: number) => void,
  signal: AbortSignal,
): Promise<KeyExport> {
  const { key, end } = below(prefix);
  const limit = new PageLimit(false);
  /** The browser can move blobs to disk. */
  const parts: Blob[] = [];
  let [from, at, done, total] = [key, revision, 0, 0];
  for (;;) {
    const request = { key: from, rangeEnd: end, limit: limit.value, revision: at };
    const { kvs, more, count, header } = await client.request(KvService.range, request, { signal });
    if (parts.length === 0) {
      if (at === 0) at = header?.revision ?? 0;
      total = count;
      parts.push(new Blob([`${exportHeaderLine({ revision: at, keys: total, prefix })}\n`]));
    }
    parts.push(new Blob(kvs.map((kv) => `${entryLine(kv)}\n`)));
    done += kvs.length;
    onProgress(done, total);
    const last = kvs.at(-1);
    if (!more || last === undefined) break;
    from = concatBytes([last.key, ZERO]);
    limit.adjust(kvs);
  }
  return { file: new Blob(parts, { type: 'application/x-ndjson' }), keys: done, revision: at };
}
