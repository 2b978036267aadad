/** Reads, exports, imports and deletes all keys with a prefix. */
import { concatBytes } from '@conclave/base';
import {
  type ImportFileSummary,
  type ImportRules,
  type ImportStore,
  Importer,
  PageLimit,
  TXN_OPS_DEFAULT,
  entryLine,
  exportHeaderLine,
  readImportFile,
  validateImportFile,
} from '@conclave/diff-export';
import {
  type Client,
  type Entry,
  type KeyRange,
  KvService,
  between,
  del,
  prefix as below,
  when,
} from '@conclave/sdk';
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

/** Reads the keys in order, at one revision, in pages of about 1 MiB. Yields at least one page. */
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
    from = keyAfter(last.key);
    limit.adjust(kvs);
  }
}

// Builds the file that `conclavectl export` writes: all keys with a prefix, at one revision.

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

// Imports an exported file, or previews the import with a dry run.

const CHUNK_BYTES = 1024 * 1024;
/** The number of transactions in flight. */
const CONCURRENCY = 4;
const EXAMPLES_MAX = 10;

export interface ImportResult {
  readonly written: number;
  readonly left: number;
  /** Keys that were skipped because they have a lease, in the file or in the cluster. */
  readonly leased: number;
  /** The first keys that were written, or that a dry run would write. */
  readonly examples: readonly Uint8Array[];
}

/** Rejects if the file is invalid or truncated, so that none of it is imported. */
export function validateFile(file: File): Promise<ImportFileSummary> {
  return validateImportFile(file.name, readChunks(file));
}

/**
 * `onProgress` receives a fraction up to 1. Aborting `signal` stops the import cleanly, and
 * repeating it writes only the missing keys.
 */
export async function importKeys(
  client: Client,
  { file, isSorted }: { readonly file: File; readonly isSorted: boolean },
  rules: ImportRules,
  onProgress: (fraction: number) => void,
  signal: AbortSignal,
): Promise<ImportResult & Interruptible> {
  const examples: Uint8Array[] = [];
  const limits = { txnOps: TXN_OPS_DEFAULT, concurrency: isSorted ? CONCURRENCY : 1 };
  const importer = new Importer(importStore(client, signal), rules, limits, (key) => {
    if (examples.length < EXAMPLES_MAX) examples.push(key);
  });
  const end = await untilAborted(signal, async () => {
    for await (const entry of readImportFile(file.name, readChunks(file))) {
      if (signal.aborted) await importer.flush();
      signal.throwIfAborted();
      await importer.add(entry);
      onProgress(entry.bytesRead / file.size);
    }
    await importer.flush();
  });
  await importer.settle();
  return { ...importer.counts, examples, ...end };
}

export function importStore(client: Client, signal?: AbortSignal): ImportStore {
  return {
    pause: async (ms) => {
      await new Promise((resolve) => setTimeout(resolve, ms));
      signal?.throwIfAborted();
    },
    commit: (request) => client.request(KvService.txn, request),
    getKey: async (key) => (await client.request(KvService.range, { key })).kvs[0] ?? null,
  };
}

async function* readChunks(file: Blob): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < file.size; at += CHUNK_BYTES) {
    yield new Uint8Array(await file.slice(at, at + CHUNK_BYTES).arrayBuffer());
  }
}

// Deletes the keys with a prefix that the user previewed. Keys written after the preview are
// skipped. Each transaction is small, so a large deletion does not block other clients.

/** The maximum number of keys per transaction. */
const KEYS_MAX = 1_000;

export interface PrefixDeletion {
  readonly range: KeyRange;
  /** The revision of the preview. */
  readonly revision: number;
}

export interface DeletionProgress {
  deleted: number;
  /** Keys that were written after the preview. */
  skipped: number;
}

/** Aborting `signal` stops the deletion after the current batch. */
export async function deletePrefix(
  client: Client,
  { range, revision }: PrefixDeletion,
  onProgress: (done: DeletionProgress) => void,
  signal: AbortSignal,
): Promise<DeletionProgress & Interruptible> {
  const done: DeletionProgress = { deleted: 0, skipped: 0 };
  /** `entries` are sorted. If their range contains a newer key, each half is tried separately. */
  const remove = async (entries: readonly Entry[]): Promise<void> => {
    const [first, last] = [entries[0], entries.at(-1)];
    if (first === undefined || last === undefined) return;
    const target =
      first === last ? first.keyBytes : between(first.keyBytes, keyAfter(last.keyBytes));
    const response = await client.kv.txn({
      if: [when(target).revision.isBelow(revision + 1)],
      do: [del(target)],
    });
    if (response.succeeded) done.deleted += response.results[0].deleted;
    else if (first === last) done.skipped++;
    else {
      const middle = entries.length >> 1;
      await remove(entries.slice(0, middle));
      await remove(entries.slice(middle));
    }
  };
  let from = range.key;
  const end = await untilAborted(signal, async () => {
    for (;;) {
      signal.throwIfAborted();
      const rest = { key: from, end: range.end };
      const { entries, more } = await client.kv.list(rest, { keysOnly: true, limit: KEYS_MAX });
      await remove(entries);
      onProgress({ ...done });
      const last = entries.at(-1);
      if (!more || last === undefined) break;
      from = keyAfter(last.keyBytes);
    }
  });
  return { ...done, ...end };
}

/** The result of an operation that has several requests. */
export interface Interruptible {
  /**
   * Set if it was canceled and did not finish. The action reports its progress, and then throws the error:
   * the cancellation, or the failure of a request that had already been sent.
   */
  readonly interruption?: { readonly error: unknown };
}

export async function untilAborted(
  signal: AbortSignal,
  work: () => Promise<void>,
): Promise<Interruptible> {
  try {
    await work();
    return {};
  } catch (error) {
    if (!signal.aborted) throw error;
    return { interruption: { error } };
  }
}

function keyAfter(key: Uint8Array): Uint8Array {
  return concatBytes([key, ZERO]);
}
