/** The files of a `file://` backup are private to their owner, so a member cannot use those that root creates. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { parseStoreUrl } from '@conclave/backup/store';

/** If this process is root's, it runs `write` as the owner of the directory or its nearest existing parent. */
export async function asDirectoryOwner<T>(url: string, write: () => Promise<T>): Promise<T> {
  const location = parseStoreUrl(url);
  if (location.type !== 'file' || process.geteuid?.() !== 0) return write();
  let existing = location.directory;
  while (!fs.existsSync(existing)) existing = dirname(existing);
  const { uid, gid } = fs.statSync(existing);
  if (uid === 0) return write();
  const ownGid = process.getegid?.() ?? 0;
  try {
    process.setegid?.(gid);
    process.seteuid?.(uid);
    return await write();
  } finally {
    process.seteuid?.(0);
    process.setegid?.(ownGid);
  }
}
