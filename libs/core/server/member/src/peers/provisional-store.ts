import type { BlobStore } from '@conclave/base';
import type { ProvisionalIds, ProvisionalStore } from '@conclave/replica';
import { PeerTable, type PeerTableFormat } from './peer-table.js';

/** The file `member/peers/start`. Its only row has the ID 0. */
export const PROVISIONAL_IDS_FORMAT: PeerTableFormat<ProvisionalIds> = {
  file: 'start',
  header: 'conclave-start 1',
  value: /^(\d{1,16}) (\d{1,16}) (\d{1,16})$/,
  read: ([, startId, index, id]) => ({
    startId: Number(startId),
    requestIndex: Number(index),
    requestId: Number(id),
  }),
  write: ({ startId, requestIndex, requestId }) => `${startId} ${requestIndex} ${requestId}`,
};

/** Persists the provisional IDs of the timeline, which cannot be derived once the log is cut. */
export function openProvisionalStore(
  store: BlobStore,
  failed: (message: string) => void,
): ProvisionalStore {
  const table = new PeerTable(PROVISIONAL_IDS_FORMAT, store, failed);
  return { known: table.rows.get(0n), save: (ids) => table.set(0n, ids) };
}
