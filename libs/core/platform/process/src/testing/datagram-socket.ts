/** The receiving end of systemd's notification socket. */
import { closeSync, readSync } from 'node:fs';

const AF_UNIX = 1;
const DATAGRAM_NONBLOCKING = 2 | 0o4000;

export class DatagramSocket {
  readonly #fd: number;

  /** `name` is a path, or `@name` for an abstract socket. */
  constructor(name: string) {
    const koffi = require('koffi') as typeof import('koffi');
    const libc = koffi.load(null);
    const socket = libc.func('int socket(int domain, int type, int protocol)');
    const bind = libc.func('int bind(int fd, const uint8_t *address, uint32_t length)');
    const address = Buffer.from(`\x01\0${name.replace(/^@/, '\0')}`);
    this.#fd = socket(AF_UNIX, DATAGRAM_NONBLOCKING, 0) as number;
    if (bind(this.#fd, address, address.length) !== 0) throw new Error(`cannot bind ${name}`);
  }

  /** Returns the next datagram, or null if there is none. */
  receive(): string | null {
    const bytes = Buffer.alloc(4_096);
    try {
      return bytes.toString('utf8', 0, readSync(this.#fd, bytes));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EAGAIN') return null;
      throw error;
    }
  }

  close(): void {
    closeSync(this.#fd);
  }
}
