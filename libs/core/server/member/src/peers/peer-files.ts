import { FORKS_FORMAT } from './fork-store.js';
import { INCARNATIONS_FORMAT, PeerTable, type PeerTableFormat } from './peer-table.js';
import { PROVISIONAL_IDS_FORMAT } from './provisional-store.js';
import { WATERMARKS_FORMAT } from './watermark-store.js';

const FORMATS: readonly PeerTableFormat<unknown>[] = [
  INCARNATIONS_FORMAT,
  WATERMARKS_FORMAT,
  FORKS_FORMAT,
  PROVISIONAL_IDS_FORMAT,
];

/** The files in `member/peers` that must be valid if they exist. `decode` throws as `PeerTable` does. */
export const PEER_FILES = FORMATS.map((format) => ({
  name: `peers/${format.file}`,
  decode: (bytes: Uint8Array): unknown =>
    new PeerTable(format, { readSync: () => bytes, replace: () => undefined }, () => undefined),
}));
