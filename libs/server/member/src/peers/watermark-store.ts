import type { BlobStore } from '@conclave/base';
import type { WatermarkStore } from '@conclave/replica';
import { KeptTable, type TableFormat } from './peer-table.js';

type Held = Parameters<WatermarkStore['save']>[1];

/** The file `member/peers/held`, with a term and an index per member. */
const FORMAT: TableFormat<Held> = {
  file: 'held',
  head: 'conclave-held 1',
  value: /^(\d{1,15}) (\d{1,15})$/,
  read: ([, term, index]) => ({ term: Number(term), index: Number(index) }),
  write: ({ term, index }) => `${term} ${index}`,
};

/**
 * Persists the peers' watermarks, so that a rolled-back disk is detected even after all members
 * have restarted.
 */
export function keptHeld(store: BlobStore, failed: (message: string) => void): WatermarkStore {
  const table = new KeptTable(FORMAT, store, failed);
  return { known: table.rows, save: (id, held) => table.set(id, held) };
}
