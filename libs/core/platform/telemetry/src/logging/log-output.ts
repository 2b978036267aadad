/** Opens the destinations of `--log-outputs`: standard streams, the systemd journal and files. */
import { closeSync, constants, openSync, statSync, write, writeSync } from 'node:fs';
import path from 'node:path';
import { getSystemErrorName } from 'node:util';
import { ConclaveError, type LogLevel } from '@conclave/base';
import { type LogRotation, RotatingFile, readLogRotation } from './log-rotation.js';
import type { SinkFile } from './log-sink.js';
import { isolatedWriter } from './standard-streams.js';

const JOURNAL = 'systemd/journal';
const JOURNAL_SOCKET = '/run/systemd/journal/stdout';

/** The syslog(3) priorities, which the journal reads from the start of each line. */
const PRIORITIES: Readonly<Record<LogLevel, string>> = {
  debug: '<7>',
  info: '<6>',
  warn: '<4>',
  error: '<3>',
  fatal: '<2>',
};

export function isLogFile(output: string): boolean {
  return !['default', 'stderr', 'stdout', JOURNAL].includes(output);
}

/**
 * Returns the rotation settings, or null if rotation is disabled or invalid. The error messages are
 * etcd's.
 */
export function resolveLogRotation(
  flags: {
    readonly isOn: boolean;
    readonly json: string;
    readonly outputs: readonly string[];
  },
  errors: string[],
): LogRotation | null {
  const { isOn, json, outputs } = flags;
  if (!isOn) return null;
  const files = outputs.filter(isLogFile).length;
  if (files > 1 || (files === 0 && outputs.length <= 1)) {
    errors.push(
      '--log-outputs requires a single file path when --log-rotate-config-json is defined',
    );
  }
  const rotation = readLogRotation(json);
  if (typeof rotation !== 'string') return rotation;
  errors.push(rotation);
  return null;
}

/** Opens `stderr`, `default`, `stdout`, `systemd/journal`, a named pipe or a file to append to. */
export function openOutput(output: string, rotation: LogRotation | null = null): SinkFile {
  if (output === 'stderr' || output === 'default') return openStandardStream(2);
  if (output === 'stdout') return openStandardStream(1);
  try {
    if (output === JOURNAL) return openJournal(JOURNAL_SOCKET);
    const pipe = openPipe(output);
    if (pipe !== null) return pipe;
    if (rotation !== null) return new RotatingFile(output, rotation);
    return fileOf(openSync(output, 'a', 0o600), true);
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    const advice =
      output === JOURNAL ? '; under systemd, use stderr, which also goes to the journal' : '';
    const text = `cannot open log output: ${why}${advice}`;
    throw new ConclaveError('log-output', text, { output }, cause);
  }
}

function openStandardStream(fd: 1 | 2): SinkFile {
  const writer = isolatedWriter(fd);
  if (writer === undefined) {
    // On the first access to the stream, Node.js switches a pipe or socket to non-blocking mode.
    void (fd === 1 ? process.stdout : process.stderr);
    return fileOf(fd, false);
  }
  return {
    write(bytes, done) {
      try {
        setImmediate(done, null, writer(bytes));
      } catch (error) {
        setImmediate(done, error as NodeJS.ErrnoException, 0);
      }
    },
    writeSync: writer,
    close() {},
  };
}

/**
 * Opens a named pipe so that neither a missing nor a stalled reader blocks a thread, and so that the
 * reader can restart. Returns null if `file` is not a named pipe or cannot be opened in this way.
 */
function openPipe(file: string): SinkFile | null {
  try {
    if (!statSync(file).isFIFO()) return null;
    return fileOf(openSync(file, constants.O_RDWR | constants.O_NONBLOCK), true);
  } catch {
    return null;
  }
}

/**
 * Opens a stream to the journal, as `systemd-cat` does. It starts with a header of seven lines: the
 * identifier, the unit, the default priority, whether lines have a priority prefix, and three
 * forwarding options.
 */
export function openJournal(socket: string): SinkFile {
  const fd = connectUnixSocket(socket, 'stream');
  writeSync(fd, `${path.basename(process.argv[1] ?? 'conclave', '.js')}\n\n6\n1\n0\n0\n0\n`);
  return { ...fileOf(fd, true), prefix: (level) => PRIORITIES[level] };
}

function fileOf(fd: number, isOurs: boolean): SinkFile {
  return {
    write: (bytes, done) => write(fd, bytes, 0, bytes.length, null, done),
    writeSync: (bytes) => writeSync(fd, bytes),
    close: () => {
      if (isOurs) closeSync(fd);
    },
  };
}

const AF_UNIX = 1;
const SOCKET_TYPES = { stream: 1, datagram: 2 } as const;
const SOCK_CLOEXEC = 0o2000000;
const PATH_BYTES_MAX = 107;

/**
 * Connects to systemd's Unix sockets through libc. Node's `net` module has no datagram sockets, and
 * provides no descriptor that can be written like a file. `koffi` is loaded on first use, because
 * most processes never need it.
 *
 * Returns the descriptor. `path` is a file path, or `@name` for an abstract socket.
 */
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
