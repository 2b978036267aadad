/**
 * Connects to systemd's Unix sockets through libc. Node's `net` module has no datagram sockets, and
 * provides no descriptor that can be written like a file. `koffi` is loaded on first use, because
 * most processes never need it.
 */
import { closeSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';

const AF_UNIX = 1;
const SOCKET_TYPES = { stream: 1, datagram: 2 } as const;
const SOCK_CLOEXEC = 0o2000000;
const PATH_BYTES_MAX = 107;

/** Returns the descriptor. `path` is a file path, or `@name` for an abstract socket. */
export function connectUnixSocket(path: string, type: keyof typeof SOCKET_TYPES): number {
  if (process.platform !== 'linux') throw new Error(`${path} is available only on Linux`);
  const koffi = require('koffi') as typeof import('koffi');
  const libc = koffi.load(null);
  const socket = libc.func('int socket(int domain, int type, int protocol)');
  const connect = libc.func('int connect(int fd, const uint8_t *address, uint32_t length)');
  const failed = (call: string): Error => {
    return new Error(`${call} ${getSystemErrorName(-koffi.errno())}, ${path}`);
  };
  const address = addressOf(path);
  const fd = socket(AF_UNIX, SOCKET_TYPES[type] | SOCK_CLOEXEC, 0) as number;
  if (fd < 0) throw failed('socket');
  if ((connect(fd, address, address.length) as number) < 0) {
    const error = failed('connect');
    closeSync(fd);
    throw error;
  }
  return fd;
}

/**
 * Builds a `struct sockaddr_un`. A path ends with a zero byte, and an abstract name starts with
 * one.
 */
function addressOf(path: string): Buffer {
  const bytes = Buffer.from(path);
  if (!/^[/@]./.test(path) || bytes.length > PATH_BYTES_MAX) {
    throw new Error(`${path} is not a valid socket path or @name`);
  }
  const isAbstract = path.startsWith('@');
  const address = Buffer.alloc(2 + bytes.length + (isAbstract ? 0 : 1));
  new Uint16Array(address.buffer, address.byteOffset, 1)[0] = AF_UNIX;
  bytes.copy(address, 2);
  if (isAbstract) address[2] = 0;
  return address;
}
