import type { BlobStore } from '@conclave/base';
import type { ForkStore } from '@conclave/replica';
import { PeerTable, type PeerTableFormat } from './peer-table.js';

/** The file `member/peers/forks`, with the commit index of each member whose timeline has forked. */
export const FORKS_FORMAT: PeerTableFormat<number> = {
  file: 'forks',
  header: 'conclave-forks 1',
  value: /^\d{1,16}$/,
  read: ([index]) => Number(index),
  write: String,
};

/** Persists the forks, so that a stopped member is not replaced after all others have restarted. */
export function openForkStore(store: BlobStore, failed: (message: string) => void): ForkStore {
  const table = new PeerTable(FORKS_FORMAT, store, failed);
  return {
    known: table.rows,
    save: (id, peerCommit) => table.set(id, peerCommit),
    remove: (id) => table.delete(id),
  };
}
