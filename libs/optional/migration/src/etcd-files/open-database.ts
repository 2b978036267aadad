/** Opens etcd's database file under a lock, so that no etcd can write to it meanwhile. */
import * as fs from 'node:fs';
import { getSystemErrorName } from 'node:util';
import { type KeyRevision, decodeKeyRevision } from '@conclave/bbolt';
import { EtcdDatabase } from '@conclave/storage';

/** Error messages are meant for the operator. */
export function openDatabase(file: string): EtcdDatabase {
  return EtcdDatabase.open(file, lockShared);
}

/** Opens a database for the duration of `work`. */
export async function withDatabase<T>(
  file: string,
  work: (database: EtcdDatabase) => Promise<T>,
): Promise<T> {
  const database = openDatabase(file);
  try {
    return await work(database);
  } finally {
    database.close();
  }
}

/** Decodes a key of the `key` bucket. Throws if it is not a revision. */
export function keyRevisionOf(database: EtcdDatabase, key: Uint8Array): KeyRevision {
  const revision = decodeKeyRevision(key);
  if (revision !== null) return revision;
  throw database.error('the database is corrupt: a key version has no revision');
}

/**
 * Returns true if a file is an etcd database, as all backups but the oldest are. Throws if the path
 * is a directory.
 */
export function isDatabase(file: string): boolean {
  const found = fs.statSync(file, { throwIfNoEntry: false });
  if (found?.isDirectory() === true) {
    throw new Error(
      `${file} is a directory, not a snapshot file; to convert an etcd data directory, use \`conclavectl migrate --from-data-dir\``,
    );
  }
  return found !== undefined && EtcdDatabase.is(file);
}

// File locks (`flock`). Node does not expose the call, so `koffi` is loaded when a lock is first taken.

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
