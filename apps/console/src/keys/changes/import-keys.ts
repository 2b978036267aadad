/** Imports an exported file, or previews the import with a dry run. */
import { type Client, KvService } from '@conclave/sdk';
import {
  type ImportRules,
  type ImportStore,
  Importer,
  type ImportFileSummary,
  TXN_OPS_DEFAULT,
  readImportFile,
  validateImportFile,
} from '@conclave/diff-export';

const CHUNK_BYTES = 1024 * 1024;
/** The number of transactions in flight. */
const CONCURRENCY = 4;
const EXAMPLES_MAX = 10;

export interface ImportResult {
  readonly written: number;
  readonly left: number;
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
): Promise<ImportResult> {
  const examples: Uint8Array[] = [];
  const limits = { txnOps: TXN_OPS_DEFAULT, concurrency: isSorted ? CONCURRENCY : 1 };
  const importer = new Importer(importStore(client), rules, limits, (key) => {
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

export function importStore(client: Client): ImportStore {
  return {
    commit: (request) => client.request(KvService.txn, request),
    getKey: async (key) => (await client.request(KvService.range, { key })).kvs[0] ?? null,
  };
}

async function* readChunks(file: Blob): AsyncGenerator<Uint8Array, void> {
  for (let at = 0; at < file.size; at += CHUNK_BYTES) {
    yield new Uint8Array(await file.slice(at, at + CHUNK_BYTES).arrayBuffer());
  }
}
