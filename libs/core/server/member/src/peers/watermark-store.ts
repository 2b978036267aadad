import type { BlobStore } from '@conclave/base';
import type { WatermarkStore } from '@conclave/replica';
import { PeerTable, type PeerTableFormat } from './peer-table.js';

type Watermark = Parameters<WatermarkStore['save']>[1];

/** The limit of a list in a `RecoveryStatus`. Removed members stay in the file. */
const ACKNOWLEDGED_MAX = 100;

/** The file `member/peers/held`, with a term and an index per member. */
export const WATERMARKS_FORMAT: PeerTableFormat<Watermark> = {
  file: 'held',
  header: 'conclave-held 1',
  value: /^(\d{1,15}) (\d{1,15})$/,
  read: ([, term, index]) => ({ term: Number(term), index: Number(index) }),
  write: ({ term, index }) => `${term} ${index}`,
};

/**
 * Persists the peers' watermarks, so that a reverted disk is detected even after all members
 * have restarted.
 */
export function openWatermarkStore(
  store: BlobStore,
  failed: (message: string) => void,
): WatermarkStore {
  const table = new PeerTable(WATERMARKS_FORMAT, store, failed);
  return { known: table.rows, save: (id, watermark) => table.set(id, watermark) };
}

/** Returns the index that each peer has acknowledged, for a `DataSummary`. */
export function acknowledgedIn({
  known,
}: Pick<WatermarkStore, 'known'>): { id: bigint; index: number }[] {
  return [...known].slice(-ACKNOWLEDGED_MAX).map(([id, { index }]) => ({ id, index }));
}

/** Like `acknowledgedIn`, for a stopped member. Throws if the file cannot be read. */
export function readAcknowledged(readSync: BlobStore['readSync']): { id: bigint; index: number }[] {
  const table = new PeerTable(
    WATERMARKS_FORMAT,
    { readSync, replace: () => undefined },
    () => undefined,
  );
  return acknowledgedIn({ known: table.rows });
}
