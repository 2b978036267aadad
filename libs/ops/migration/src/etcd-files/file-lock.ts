/** File locks (`flock`). Node does not expose the call, so `koffi` is loaded when a lock is first taken. */
import * as fs from 'node:fs';
import { getSystemErrorName } from 'node:util';

const LOCK_SHARED = 1;
const LOCK_EXCLUSIVE = 2;
const LOCK_NONBLOCKING = 4;

/**
 * Takes a shared lock on etcd's database, which keeps etcd from starting on it until `fd` is closed. Throws
 * an Error for the operator.
 */
export function lockShared(file: string, fd: number): void {
  const code = flock(fd, LOCK_SHARED);
  if (code === null) return;
  if (!isHeldByOther(code)) throw new Error(`cannot lock ${file}: ${code}`);
  throw new Error(
    `${file} is in use by a running etcd${holderOf(fd)}; stop it first, or take a snapshot with ` +
      '`etcdctl snapshot save`',
  );
}

/** Locks a data directory against a concurrent conversion, and returns the function that unlocks it. */
export function lockDirectory(directory: string): () => void {
  const fd = fs.openSync(directory, 'r');
  const code = flock(fd, LOCK_EXCLUSIVE);
  // NFS cannot lock a directory. There, only the member's own lock protects it.
  if (code === null || !isHeldByOther(code)) return () => fs.closeSync(fd);
  const holder = holderOf(fd);
  fs.closeSync(fd);
  throw new Error(`data directory ${directory} is in use by another process${holder}`);
}

/** Returns the name of the system error, or null if the lock was taken. */
function flock(fd: number, mode: number): string | null {
  // Windows itself refuses to open a locked file.
  if (process.platform === 'win32') return null;
  const koffi = require('koffi') as typeof import('koffi');
  const call = koffi.load(null).func('int flock(int fd, int operation)');
  return call(fd, mode | LOCK_NONBLOCKING) === 0 ? null : getSystemErrorName(-koffi.errno());
}

function isHeldByOther(code: string): boolean {
  return code === 'EWOULDBLOCK' || code === 'EAGAIN';
}

/** Returns ` (process N)`, or '' if the system does not report the holder. */
function holderOf(fd: number): string {
  const { ino } = fs.fstatSync(fd);
  let locks = '';
  try {
    locks = fs.readFileSync('/proc/locks', 'latin1');
  } catch {
    return '';
  }
  const line = locks
    .split('\n')
    .find((text) => text.includes('FLOCK') && text.includes(`:${ino} `));
  const pid = line?.trim().split(/\s+/)[4];
  return pid === undefined ? '' : ` (process ${pid})`;
}
