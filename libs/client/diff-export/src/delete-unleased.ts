/** Deletes the keys that an import's file lacks, except for those with a lease. */
import { DeleteRangeRequest, type RequestOp, TxnRequest, txnOp } from '@conclave/wire';
import { type ImportRules, type ImportStore, hasNoLease, nestedResponse } from './importer.js';

/**
 * Sends one transaction, which uses one more operation than there are keys. Returns the keys that it
 * deleted, or that a dry run would delete. The others have a lease.
 */
export async function deleteUnleased(
  store: Pick<ImportStore, 'commit'>,
  keys: readonly Uint8Array[],
  { dryRun }: Pick<ImportRules, 'dryRun'>,
): Promise<readonly Uint8Array[]> {
  const success = keys.map((key) => {
    const requestDeleteRange = DeleteRangeRequest.create({ key });
    const deletion: RequestOp = { request: { $case: 'requestDeleteRange', requestDeleteRange } };
    return txnOp({ compare: [hasNoLease(key)], success: dryRun ? [] : [deletion] });
  });
  const { responses } = await store.commit(TxnRequest.create({ success }), []);
  return keys.filter((_, at) => nestedResponse(responses[at]).succeeded);
}
