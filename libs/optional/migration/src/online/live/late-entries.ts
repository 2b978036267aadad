/**
 * Detects the writes that a source accepted between the switch and its exit. A member logs a write
 * before it acknowledges it, so the log of a stopped member is conclusive, unlike any request.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { holdsMember } from '@conclave/storage';
import { WalEntry } from '@conclave/wire';
import { EtcdWal, WalRecordType, readWalFile } from '../../etcd-files/wal.js';
import { readMemberLog } from '../../offline/read-member-log.js';

/** Whether the Raft log of a stopped etcd or Conclave member continues after `index`. */
export function hasEntriesAfter(dataDir: string, index: number): boolean {
  if (!holdsMember(dataDir)) return lastEtcdIndex(path.join(dataDir, 'member/wal')) > index;
  let isFound = false;
  const options = { dataDir, from: index + 1, to: Infinity, all: false };
  const error = readMemberLog(options, () => (isFound = true));
  if (error !== null) throw new Error(error);
  return isFound;
}

/** Reads only the newest file, because clients are waiting. */
function lastEtcdIndex(directory: string): number {
  const name = EtcdWal.filesIn(directory).at(-1);
  if (name === undefined) throw new Error(`no etcd WAL files found in ${directory}`);
  const file = path.join(directory, name);
  // The file may have no entries yet. Its name ends with the index of the first one.
  let last = parseInt(name.slice(name.indexOf('-') + 1), 16) - 1;
  const end = readWalFile(fs.readFileSync(file), { crc: 0, isLast: true }, ({ type, data }) => {
    if (type === WalRecordType.ENTRY) last = WalEntry.decode(data).index;
    return null;
  });
  if (typeof end === 'string') throw new Error(`cannot use ${file}: ${end}`);
  return last;
}
