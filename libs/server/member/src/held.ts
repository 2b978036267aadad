import type { BlobStore } from '@conclave/base';
import type { WatermarkStore } from '@conclave/replica';
import { KeptTable, type TableFormat } from './kept-table.js';

type Held = Parameters<WatermarkStore['save']>[1];

/** File `member/peers/held`: term and index. */
const FORMAT: TableFormat<Held> = {
  file: 'held',
  head: 'conclave-held 1',
  value: /^(\d{1,15}) (\d{1,15})$/,
  read: ([, term, index]) => ({ term: Number(term), index: Number(index) }),
  write: ({ term, index }) => `${term} ${index}`,
};

/**
 * What the other members held when they were last heard of, so that one whose disk went back in time can be
 * told, even if all were restarted since.
 */
export function keptHeld(store: BlobStore, failed: (message: string) => void): WatermarkStore {
  const table = new KeptTable(FORMAT, store, failed);
  return { known: table.rows, save: (id, held) => table.set(id, held) };
}
