/**
 * Prevents etcd from starting on a member's data directory. etcd ignores the member's files, and would
 * serve an empty cluster to the same clients.
 *
 * Before etcd opens any data, it checks that member/snap is writable by creating the file `.touch`, and
 * exits if that fails. A directory of that name fails the check for every user and with any `--wal-dir`.
 * Earlier Conclave releases ignore it, whereas they would report `wal` or `snap/db` as etcd's data.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { NODE_FS, syncDirectorySync } from '../files/file-system.js';
import { makeDirectory } from '../files/make-directory.js';

/** The file also preserves the guard in a copy that omits empty directories. */
const README = `This data directory belongs to Conclave. etcd cannot read it, and would start an empty
cluster here. The directory ".touch" makes etcd exit instead. Do not delete it.

Start Conclave again. To return to etcd, see "Migrate back to etcd" in Conclave's manual.
`;

/** Returns a warning instead of throwing, so that a full disk does not prevent a restart. */
export function createEtcdGuard(member: string): readonly string[] {
  const guard = path.join(member, 'snap', '.touch');
  const readme = path.join(guard, 'README');
  if (fs.existsSync(readme)) return [];
  try {
    makeDirectory(guard);
    syncDirectorySync(NODE_FS, path.dirname(guard));
    fs.writeFileSync(readme, README, { mode: 0o600 });
    return [];
  } catch (error) {
    return [
      `cannot create ${guard}, which prevents etcd from starting on this data: ${(error as Error).message}`,
    ];
  }
}
