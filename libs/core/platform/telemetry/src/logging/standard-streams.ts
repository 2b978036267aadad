/**
 * Writes to a standard stream without blocking, and without changing it for other processes.
 *
 * Node.js switches a pipe or socket to non-blocking mode on the first access to `process.stdout` or
 * `process.stderr`, which even closing a connection causes. All processes that have inherited the
 * stream share that mode, so their writes then fail with EAGAIN whenever the reader is slow.
 */
import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import { Writable } from 'node:stream';
import { getSystemErrorName } from 'node:util';

/** Returns the number of bytes written. Throws EAGAIN instead of blocking. */
type Writer = (bytes: Uint8Array) => number;

const MSG_DONTWAIT = 0x40;
const writers = new Map<number, Writer>();

/** Returns the writer of a stream that `isolateStandardStreams` has isolated. */
export function isolatedWriter(fd: 1 | 2): Writer | undefined {
  return writers.get(fd);
}

/** A server must call this before anything accesses the streams. It has an effect only on Linux. */
export function isolateStandardStreams(): void {
  if (process.platform !== 'linux') return;
  // Loading `koffi` accesses `process.stderr`, so that is replaced first, and before its writer exists.
  for (const [name, fd] of Object.entries({ stderr: 2, stdout: 1 })) {
    const original = Object.getOwnPropertyDescriptor(process, name) as PropertyDescriptor;
    Object.defineProperty(process, name, { value: warningStream(fd) });
    const writer = openWriter(fd);
    if (writer === null) Object.defineProperty(process, name, original);
    else writers.set(fd, writer);
  }
}

/** Only Node.js and libraries use this stream, for warnings. */
function warningStream(fd: number): Writable {
  const stream = new Writable({
    write(bytes: Buffer, _encoding, done) {
      try {
        writers.get(fd)?.(bytes);
      } catch {
        // Like a log line, a warning is dropped if the reader has stalled or gone.
      }
      done();
    },
  });
  return Object.assign(stream, { fd });
}

/** Returns null for a file or terminal, and for a pipe that this user may not open again. */
function openWriter(fd: number): Writer | null {
  try {
    const stats = fstatSync(fd);
    if (stats.isSocket()) return socketWriter(fd);
    if (!stats.isFIFO()) return null;
    // Unlike a duplicate, this descriptor has its own mode.
    const own = openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK);
    return (bytes) => writeSync(own, bytes);
  } catch {
    return null;
  }
}

function socketWriter(fd: number): Writer {
  const koffi = require('koffi') as typeof import('koffi');
  const send = koffi.load(null).func('long send(int fd, const uint8_t *data, size_t n, int flags)');
  return (bytes) => {
    const sent = send(fd, bytes, bytes.length, MSG_DONTWAIT) as number;
    if (sent >= 0) return sent;
    const code = getSystemErrorName(-koffi.errno());
    throw Object.assign(new Error(`send ${code}`), { code });
  };
}
