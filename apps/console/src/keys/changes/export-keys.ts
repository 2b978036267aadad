/** The file that `conclavectl export` writes, made here: all keys below a prefix, as they were at one revision. */
import { concatBytes } from '@conclave/base';
import { type Client, KvService, prefix as below } from '@conclave/sdk';
import { PageLimit, entryLine, headLine } from '@conclave/diff-export';

export interface Export {
  readonly file: Blob;
  readonly keys: number;
  readonly revision: number;
}

const ZERO = Uint8Array.of(0);

/** `revision` 0: the newest. `tell` hears how far it is. */
export async function exportKeys(
  client: Client,
  { prefix, revision }: { readonly prefix: Uint8Array; readonly revision: number },
  tell: (keys: number, all: number) => void,
  signal: AbortSignal,
): Promise<Export> {
  const { key, end } = below(prefix);
  const limit = new PageLimit(false);
  /** Blobs, which a browser may keep on its disk. */
  const parts: Blob[] = [];
  let [from, at, done, all] = [key, revision, 0, 0];
  for (;;) {
    const request = { key: from, rangeEnd: end, limit: limit.value, revision: at };
    const { kvs, more, count, header } = await client.request(KvService.range, request, { signal });
    if (parts.length === 0) {
      if (at === 0) at = header?.revision ?? 0;
      all = count;
      parts.push(new Blob([`${headLine({ revision: at, keys: all, prefix })}\n`]));
    }
    parts.push(new Blob(kvs.map((kv) => `${entryLine(kv)}\n`)));
    done += kvs.length;
    tell(done, all);
    const last = kvs.at(-1);
    if (!more || last === undefined) break;
    from = concatBytes([last.key, ZERO]);
    limit.learn(kvs);
  }
  return { file: new Blob(parts, { type: 'application/x-ndjson' }), keys: done, revision: at };
}
