/**
 * Reads the files that users provide and that a program needs as a whole: certificates, keys, revocation
 * lists, passwords and configuration. It stops at a limit, so a wrong path cannot exhaust the memory.
 *
 * Such a file may be a pipe, as in `--key <(decrypt key.enc)`. A second read would return nothing or
 * block, so its content is retained. The first read drains the pipe for the whole process, which is
 * why this state belongs to the module.
 */
import { closeSync, openSync, readSync, statSync } from 'node:fs';

const KIB = 1024;
const MIB = 1024 * KIB;
/** A system's CA bundle has about 250 KiB. */
export const SETTING_FILE_BYTES_MAX = 16 * MIB;
const CHUNK_BYTES = 64 * KIB;

/** By device and inode, because a pipe can have several paths. The error is that of an oversized pipe. */
const pipes = new Map<string, Buffer | FileTooLargeError>();

/** The message has the form of Node.js's file errors, which callers reword or strip of the path. */
export class FileTooLargeError extends Error {
  constructor(path: string, bytesMax: number) {
    const limit = bytesMax < MIB ? `${bytesMax / KIB} KiB` : `${bytesMax / MIB} MiB`;
    super(`EFBIG: the file exceeds the limit of ${limit}, read '${path}'`);
  }
}

/** Reads a regular file again on every call. The caller must not modify the result. */
export function readSettingFile(path: string, bytesMax = SETTING_FILE_BYTES_MAX): Buffer {
  const id = pipeId(path);
  const content = (id === null ? undefined : pipes.get(id)) ?? readPath(path, bytesMax);
  if (id !== null) pipes.set(id, content);
  return orThrow(content);
}

/** For a caller that needs its own flags to open the file. `path` is only for the error. */
export function readOpenSettingFile(fd: number, path: string): Buffer {
  return orThrow(readBounded(fd, path, SETTING_FILE_BYTES_MAX));
}

function orThrow(content: Buffer | FileTooLargeError): Buffer {
  if (content instanceof FileTooLargeError) throw content;
  return content;
}

function readPath(path: string, bytesMax: number): Buffer | FileTooLargeError {
  const fd = openSync(path, 'r');
  try {
    return readBounded(fd, path, bytesMax);
  } finally {
    closeSync(fd);
  }
}

/** Counts the bytes as they arrive, because a pipe or a device has no size to check in advance. */
function readBounded(fd: number, path: string, bytesMax: number): Buffer | FileTooLargeError {
  const [chunks, buffer] = [[] as Buffer[], Buffer.allocUnsafe(CHUNK_BYTES)];
  for (let size = 0; size <= bytesMax;) {
    const count = readSync(fd, buffer);
    if (count === 0) return Buffer.concat(chunks);
    chunks.push(Buffer.from(buffer.subarray(0, count)));
    size += count;
  }
  return new FileTooLargeError(path, bytesMax);
}

/** Also returns null if the path is unusable, so that the read reports the error. */
function pipeId(path: string): string | null {
  try {
    const stat = statSync(path, { bigint: true });
    return stat.isFIFO() ? `${stat.dev}:${stat.ino}` : null;
  } catch {
    return null;
  }
}
