/** Linux's system calls for listening sockets. */
import type { SocketCalls } from '@conclave/sockets';
import { loadCFunction } from './c-library.js';

const F_DUPFD_CLOEXEC = 1030;
const SOL_SOCKET = 1;
const IPPROTO_TCP = 6;
/** etcd's settings. */
const KEEPALIVE_OPTIONS = {
  SO_KEEPALIVE: [SOL_SOCKET, 9, 1],
  TCP_KEEPIDLE: [IPPROTO_TCP, 4, 30],
  TCP_KEEPINTVL: [IPPROTO_TCP, 5, 15],
  TCP_KEEPCNT: [IPPROTO_TCP, 6, 9],
} as const;

/** Returns null on other systems. */
export function loadSocketCalls(): SocketCalls | null {
  if (process.platform !== 'linux') return null;
  const fcntl = loadCFunction('int fcntl(int fd, int command, long argument)');
  const setsockopt = loadCFunction(
    'int setsockopt(int fd, int level, int name, const void *value, unsigned int length)',
  );
  const accept = loadCFunction('int accept(int fd, void *address, void *length)');
  const close = loadCFunction('int close(int fd)');
  if (fcntl === null || setsockopt === null || accept === null || close === null) return null;
  return {
    discardConnection(fd) {
      const connection = accept(fd, null, null) as number;
      if (connection >= 0) close(connection);
      return connection >= 0;
    },
    duplicate: (fd) => fcntl(fd, F_DUPFD_CLOEXEC, 0) as number,
    enableKeepalive: (fd) =>
      Object.values(KEEPALIVE_OPTIONS).every(
        ([level, name, value]) => setsockopt(fd, level, name, Int32Array.of(value), 4) === 0,
      ),
  };
}
