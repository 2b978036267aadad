/**
 * The lock that an etcd holds on its database (`flock`). Taken shared: while it is held no etcd starts on the
 * file, and other readers may read. `koffi` is loaded here and not before: Node has no call for it.
 */
import * as fs from 'node:fs';
import { getSystemErrorName } from 'node:util';

const LOCK_SHARED = 1;
const LOCK_NONBLOCKING = 4;

/** Throws an Error for the operator. The lock ends with the descriptor. */
export function lockShared(file: string, fd: number): void {
  // Windows itself refuses to open a file that somebody has locked.
  if (process.platform === 'win32') return;
  const koffi = require('koffi') as typeof import('koffi');
  const flock = koffi.load(null).func('int flock(int fd, int operation)');
  if (flock(fd, LOCK_SHARED | LOCK_NONBLOCKING) === 0) return;
  const code = getSystemErrorName(-koffi.errno());
  if (code !== 'EWOULDBLOCK' && code !== 'EAGAIN') {
    throw new Error(`cannot lock ${file}: ${code}`);
  }
  throw new Error(
    `${file} is in use by a running etcd${holderOf(fd)}: stop it first, or save its state with ` +
      '`etcdctl snapshot save`',
  );
}

/** ` (process N)`, where the system tells. */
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
