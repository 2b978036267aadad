/** Reads the file of an export, and writes its keys: first as a trial, which changes nothing. */
import { type Client, KvService } from '@conclave/sdk';
import {
  type ImportRules,
  type ImportStore,
  Importer,
  type LinesFacts,
  readImportFile,
  validateImportFile,
} from '@conclave/diff-export';

const CHUNK_BYTES = 1024 * 1024;
/** A stock cluster takes so many operations in a transaction. */
const TXN_OPS = 128;
/** Transactions that are under way at once. */
const CONCURRENCY = 4;
const EXAMPLES_MAX = 10;

export interface ImportResult {
  readonly written: number;
  readonly left: number;
  /** The first ones that were written, or would be. */
  readonly examples: readonly Uint8Array[];
}

/** Rejects with what is wrong: nothing of a file that is damaged, or was cut, is written. */
export function validateFile(file: File): Promise<LinesFacts> {
  return validateImportFile(file.name, readChunks(file));
}

/**
 * `tell` hears which part of the file is done, up to 1. Ends early, in good order, if `signal` says so;
 * doing it again writes only what is missing.
 */
export async function importKeys(
  client: Client,
  { file, isSorted }: { readonly file: File; readonly isSorted: boolean },
  rules: ImportRules,
  onProgress: (fraction: number) => void,
  signal: AbortSignal,
): Promise<ImportResult> {
  const examples: Uint8Array[] = [];
  const limits = { txnOps: TXN_OPS, width: isSorted ? CONCURRENCY : 1 };
  const store: ImportStore = {
    commit: (request) => client.request(KvService.txn, request),
    keyNow: async (key) => (await client.request(KvService.range, { key })).kvs[0] ?? null,
  };
  const importer = new Importer(store, rules, limits, (key) => {
    if (examples.length < EXAMPLES_MAX) examples.push(key);
  });
  for await (const entry of readImportFile(file.name, readChunks(file))) {
    if (signal.aborted) break;
    await importer.add(entry);
    onProgress(entry.bytesRead / file.size);
  }
  await importer.flush();
  return { ...importer.counts, examples };
}

async function* readChunks(file: Blob): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < file.size; at += CHUNK_BYTES) {
    yield new Uint8Array(await file.slice(at, at + CHUNK_BYTES).arrayBuffer());
  }
}
