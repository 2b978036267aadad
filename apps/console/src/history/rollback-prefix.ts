/** Previews and applies the rollback of a prefix from the cluster's history or its continuous backup. */
import { concatBytes, equalBytes } from '@conclave/base';
import {
  type PlannedChange,
  type RollbackRules,
  type RollbackStep,
  type RollbackStore,
  TXN_OPS_DEFAULT,
  applyRollback,
  planRollback,
  stepOf,
} from '@conclave/diff-export';
import { type Client, ClientError, KvService, LeaseService } from '@conclave/sdk';
import { InsightService, type KeyValue, RangeResponse, Reader } from '@conclave/wire';
import {
  type Interruptible,
  type PrefixAtRevision,
  importStore,
  keyPages,
  untilAborted,
} from '../keys/changes/prefix-operations.js';

/** The plan is held in the browser's memory. */
export const PLAN_KEYS_MAX = 100_000;
export const PLAN_BYTES_MAX = 64 * 1024 * 1024;
/** The number of changes, and of skipped keys, that are listed. */
const LISTED_MAX = 100;
const ARCHIVE_POLL_MS = 500;

/** The first items of a list, and its length. */
export interface Sample<T> {
  readonly first: T[];
  count: number;
}

export interface RollbackPreview {
  /** The revision that was compared with the target. */
  readonly revision: number;
  readonly steps: readonly RollbackStep[];
  readonly changes: Sample<PlannedChange>;
  readonly skipped: Sample<PlannedChange>;
}

export interface RollbackResult {
  restored: number;
  deleted: number;
  readonly conflict: Sample<Uint8Array>;
  readonly 'lease-expired': Sample<Uint8Array>;
}

export async function previewRollback(
  client: Client,
  target: PrefixAtRevision & { readonly usesBackup?: boolean },
  rules: RollbackRules,
  signal: AbortSignal,
): Promise<RollbackPreview | 'compacted' | 'too-large'> {
  const { prefix } = target;
  const latest = { key: prefix.length === 0 ? Uint8Array.of(0) : prefix, countOnly: true };
  const revision =
    (await client.request(KvService.range, latest, { signal })).header?.revision ?? 0;
  const states = {
    current: keysOf(client, { prefix, revision }, signal),
    target: (target.usesBackup === true ? archivedKeys : keysOf)(client, target, signal),
  };
  const steps: RollbackStep[] = [];
  const [changes, skipped] = [emptySample<PlannedChange>(), emptySample<PlannedChange>()];
  let bytes = 0;
  try {
    for await (const change of planRollback(rollbackStore(client, signal), states, rules)) {
      signal.throwIfAborted();
      addTo(change.skipReason === null ? changes : skipped, change);
      if (change.skipReason !== null) continue;
      bytes += change.key.length + (change.after?.value.length ?? 0);
      if (steps.push(stepOf(change)) > PLAN_KEYS_MAX || bytes > PLAN_BYTES_MAX) return 'too-large';
    }
  } catch (error) {
    if (error instanceof ClientError && error.code === 'compacted') return 'compacted';
    throw error;
  }
  return { revision, steps, changes, skipped };
}

/** Aborting `signal` stops the rollback after the current transaction. */
export async function rollBack(
  client: Client,
  { steps }: RollbackPreview,
  onProgress: (keys: number) => void,
  signal: AbortSignal,
): Promise<RollbackResult & Interruptible> {
  const result: RollbackResult = {
    restored: 0,
    deleted: 0,
    conflict: emptySample(),
    'lease-expired': emptySample(),
  };
  let done = 0;
  const store = rollbackStore(client, signal);
  const end = await untilAborted(signal, async () => {
    for await (const results of applyRollback(store, steps, TXN_OPS_DEFAULT)) {
      for (const { key, outcome } of results) {
        if (outcome === 'restored' || outcome === 'deleted') result[outcome]++;
        else addTo(result[outcome], key);
      }
      onProgress((done += results.length));
      if (done < steps.length) signal.throwIfAborted();
    }
  });
  return { ...result, ...end };
}

function rollbackStore(client: Client, signal: AbortSignal): RollbackStore {
  return {
    ...importStore(client, signal),
    leaseExists: async (ID) =>
      (await client.request(LeaseService.leaseTimeToLive, { ID })).TTL >= 0,
  };
}

/** Copies each key, so that a step does not retain the whole response that contained it. */
async function* keysOf(
  client: Client,
  source: PrefixAtRevision,
  signal: AbortSignal,
): AsyncGenerator<KeyValue, void> {
  for await (const { kvs } of keyPages(client, source, signal)) {
    for (const kv of kvs) yield { ...kv, key: kv.key.slice(), value: kv.value.slice() };
  }
}

async function* archivedKeys(
  client: Client,
  source: PrefixAtRevision,
  signal: AbortSignal,
): AsyncGenerator<KeyValue, void> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of archiveChunks(client, source, signal)) chunks.push(chunk);
  yield* RangeResponse.decode(concatBytes(chunks)).kvs;
}

/** Reads one key from the continuous backup. It sorts first in its prefix, so the rest is not downloaded. */
export async function archivedKey(
  client: Pick<Client, 'request'>,
  { key, revision }: { readonly key: Uint8Array; readonly revision: number },
  signal: AbortSignal,
): Promise<KeyValue | null> {
  let bytes: Uint8Array = new Uint8Array(0);
  for await (const chunk of archiveChunks(client, { prefix: key, revision }, signal)) {
    bytes = concatBytes([bytes, chunk]);
    // The response has no other field than `kvs`, so it starts with the tag and length of the first key.
    const reader = new Reader(bytes, 0, bytes.length);
    reader.tag();
    const length = reader.uint32();
    if (reader.pos + length > bytes.length) continue;
    const [first] = RangeResponse.decode(bytes.subarray(0, reader.pos + length)).kvs;
    return first !== undefined && equalBytes(first.key, key) ? first : null;
  }
  return null;
}

/** Has a member restore the revision from the continuous backup, which can take minutes. */
async function* archiveChunks(
  client: Pick<Client, 'request'>,
  { prefix, revision }: PrefixAtRevision,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void> {
  for (let offset = 0, memberID = 0n; ;) {
    const request = { memberID, prefix, revision, offset };
    const piece = await client.request(InsightService.readArchive, request, { signal });
    if (piece.isReady && piece.bytes.length === 0) return;
    if (piece.isReady) yield piece.bytes;
    else await new Promise((resolve) => setTimeout(resolve, ARCHIVE_POLL_MS));
    memberID = piece.memberID;
    offset += piece.bytes.length;
  }
}

function emptySample<T>(): Sample<T> {
  return { first: [], count: 0 };
}

function addTo<T>(sample: Sample<T>, item: T): void {
  if (sample.count++ < LISTED_MAX) sample.first.push(item);
}
