/**
 * Deletes a range that is too large for the memory that a full member has left. A delete takes memory
 * until a compaction, so the two alternate. The range is not deleted atomically, and a run that was
 * interrupted can be repeated.
 */
import { concatBytes } from '@conclave/base';
import { retry } from '@conclave/sdk/transient';
import {
  DeleteRangeResponse,
  EtcdError,
  KvService,
  SMALL_DELETE_KEYS,
  SMALL_DELETE_BYTES,
} from '@conclave/wire';
import type { Endpoints } from '../../shared/connection/endpoints.js';
import { failureText } from '../../shared/subcommand/errors.js';
import type { KeyRange } from '../../shared/subcommand/key-selection.js';

/** The length of the keys is not known yet. */
const FIRST_PAGE_KEYS = 16;
/** A compaction visits every key of the store. */
const BATCHES_PER_COMPACTION = 8;
const COMPACTION_TIMEOUT_MS = 60_000;
/** A full member rejects a batch while other clients' deletes are unfinished. */
const BUSY_PAUSE_MS = 200;
const BUSY_TRIES = 150;

type Requester = Pick<Endpoints, 'request'>;

/** Returns the response to the last delete, with the number of all deleted keys. `note` prints a line. */
export async function deleteInBatches(
  endpoints: Requester,
  { key, rangeEnd }: KeyRange,
  note: (text: string) => void,
): Promise<DeleteRangeResponse> {
  let total = DeleteRangeResponse.create({});
  for (let batches = 0, limit = FIRST_PAGE_KEYS; ; batches++) {
    const page = await endpoints.request(KvService.range, { key, rangeEnd, limit, keysOnly: true });
    const batch = nextBatch(page.kvs.map((kv) => kv.key));
    const [first, last] = [batch[0], batch.at(-1)];
    if (first === undefined || last === undefined) {
      const revision = page.header?.revision ?? 0;
      const advice = `To delete it, run: conclavectl compaction ${revision}`;
      if (batches > 0) await compact(endpoints, revision);
      else note(`No key matched, so the history was kept. ${advice}`);
      return { ...total, header: total.header ?? page.header };
    }
    // The first compaction also stops a user without permission for it, before any key is deleted.
    if (batches % BATCHES_PER_COMPACTION === 0)
      await compact(endpoints, page.header?.revision ?? 0);
    key = concatBytes([last, Uint8Array.of(0)]);
    const request = batch.length === 1 ? { key: first } : { key: first, rangeEnd: key };
    const response = await retry(
      () => endpoints.request(KvService.deleteRange, request),
      BUSY_PAUSE_MS,
      (error, tries) => failureText(error) === EtcdError.TOO_MANY_REQUESTS && tries < BUSY_TRIES,
    );
    total = { ...response, deleted: total.deleted + response.deleted };
    limit = Math.min(SMALL_DELETE_KEYS, 2 * (batch.length + 1));
  }
}

/**
 * Leaves the last of several keys to the next batch. The final batch therefore has one key, which matters
 * because a compaction does not free the keys that its own revision deleted.
 */
function nextBatch(keys: readonly Uint8Array[]): readonly Uint8Array[] {
  let bytes = 0;
  const end = keys.findIndex(
    ({ length }, i) => (bytes += length) > SMALL_DELETE_BYTES || i === keys.length - 1,
  );
  return keys.slice(0, Math.max(1, end));
}

async function compact(endpoints: Requester, revision: number): Promise<void> {
  const options = { timeoutMs: COMPACTION_TIMEOUT_MS };
  try {
    await endpoints.request(KvService.compact, { revision, physical: true }, options);
  } catch (error) {
    if (failureText(error) !== EtcdError.COMPACTED) throw error;
  }
}
