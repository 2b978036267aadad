/** Builds the file that `conclavectl export` writes: all keys with a prefix, at one revision. */
import type { Client } from '@conclave/sdk';
import { entryLine, exportHeaderLine } from '@conclave/diff-export';
import { type PrefixAtRevision, keyPages } from './key-pages.js';

export interface KeyExport {
  readonly file: Blob;
  readonly keys: number;
  readonly revision: number;
}

export async function exportKeys(
  client: Client,
  source: PrefixAtRevision,
  onProgress: (keys: number, total: number) => void,
  signal: AbortSignal,
): Promise<KeyExport> {
  /** The browser can move blobs to disk. */
  const parts: Blob[] = [];
  let [at, done] = [0, 0];
  for await (const { kvs, revision, total } of keyPages(client, source, signal)) {
    at = revision;
    if (parts.length === 0) {
      const header = exportHeaderLine({ revision, keys: total, prefix: source.prefix });
      parts.push(new Blob([`${header}\n`]));
    }
    parts.push(new Blob(kvs.map((kv) => `${entryLine(kv)}\n`)));
    done += kvs.length;
    onProgress(done, total);
  }
  return { file: new Blob(parts, { type: 'application/x-ndjson' }), keys: done, revision: at };
}
