/**
 * Rotates a log file as etcd does with `--enable-log-rotation`. When `etcd.log` is full, it is
 * renamed to a name such as `etcd-2026-01-31T08-30-00.000.log`, and old files are compressed or
 * deleted. A failure never stops the process: the work is retried at the next rotation.
 *
 * If another program renames or deletes the file, as logrotate does, the next write creates it again. A write
 * that races with the rename can reach the old file after it was compressed. If that file is deleted soon
 * afterwards, the lines are therefore written again, although the compressed file may have them too.
 *
 * `rotating-file-stream` can produce these names, but it does not follow such a rename, cannot write
 * synchronously before an exit, has no age limit, and stops writing after an error.
 */
import {
  close,
  closeSync,
  createReadStream,
  createWriteStream,
  existsSync,
  fstat,
  fstatSync,
  mkdirSync,
  open,
  openSync,
  rename,
  stat,
  write,
  writeSync,
} from 'node:fs';
import { readdir, rename as renameFile, rm } from 'node:fs/promises';
import path from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import type { SinkFile } from './log-sink.js';

export interface LogRotation {
  readonly bytesMax: number;
  /** 0 means no limit. */
  readonly ageMsMax: number;
  /** 0 means no limit. */
  readonly backupsMax: number;
  readonly localTime: boolean;
  readonly compress: boolean;
}

const MIB = 1024 * 1024;
const MIB_DEFAULT = 100;
const DAY_MS = 86_400_000;
const NEW_LINE = 0x0a;
/** A compressor that still runs this long after a write had not reached the end of the file. */
const DELETION_WAIT_MS = 1_000;

/** A file that only other programs rotate. */
export const NO_ROTATION: LogRotation = Object.freeze({
  bytesMax: Number.POSITIVE_INFINITY,
  ageMsMax: 0,
  backupsMax: 0,
  localTime: false,
  compress: false,
});

/** The default of `--log-rotation-config-json`. */
export const LOG_ROTATION_DEFAULT =
  '{"maxsize":100,"maxage":0,"maxbackups":0,"localtime":false,"compress":false}';

/** Parses `--log-rotation-config-json`. Returns an error message if it is invalid. */
export function readLogRotation(json: string): LogRotation | string {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch (error) {
    return `improperly formatted log rotation config: ${(error as Error).message}`;
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    return 'invalid log rotation config: expected a JSON object';
  }
  const given = new Map(Object.entries(value).map(([key, of]) => [key.toLowerCase(), of]));
  const numbers = ['maxsize', 'maxage', 'maxbackups'].map((key) => given.get(key) ?? 0);
  const switches = ['localtime', 'compress'].map((key) => given.get(key) ?? false);
  if (!numbers.every((number) => Number.isSafeInteger(number) && (number as number) >= 0)) {
    return 'invalid log rotation config: maxsize, maxage and maxbackups must be non-negative integers';
  }
  if (!switches.every((value) => typeof value === 'boolean')) {
    return 'invalid log rotation config: localtime and compress must be true or false';
  }
  const [size, days, backupsMax] = numbers as [number, number, number];
  const [localTime, compress] = switches as [boolean, boolean];
  const bytesMax = (size || MIB_DEFAULT) * MIB;
  return { bytesMax, ageMsMax: days * DAY_MS, backupsMax, localTime, compress };
}

export class RotatingFile implements SinkFile {
  readonly #path: string;
  readonly #rotation: LogRotation;
  readonly #wallMs: () => number;
  #fd: number;
  #bytes: number;
  /** Null if the path is not a regular file. */
  #inode: number | null;
  /** The file is rotated only at a line boundary. */
  #isAtLineStart = true;
  #isClosed = false;
  /** Serializes the compression and deletion of old files. */
  #cleanedUp: Promise<void>;

  /** Throws if the file cannot be opened. */
  constructor(file: string, rotation: LogRotation, wallMs: () => number = Date.now) {
    this.#path = file;
    this.#rotation = rotation;
    this.#wallMs = wallMs;
    makeDirectory(path.dirname(file));
    this.#fd = openSync(file, 'a', 0o600);
    const stats = fstatSync(this.#fd);
    this.#bytes = stats.isFile() ? stats.size : Number.NEGATIVE_INFINITY;
    this.#inode = stats.isFile() ? stats.ino : null;
    this.#cleanedUp = this.#cleanUp();
  }

  /** Resolves when old files have been compressed and deleted. */
  get cleanedUp(): Promise<void> {
    return this.#cleanedUp;
  }

  write(
    bytes: Uint8Array,
    done: (error: NodeJS.ErrnoException | null, written: number) => void,
    repeat?: (bytes: Uint8Array) => void,
  ): void {
    const append = (): void =>
      write(this.#fd, bytes, 0, bytes.length, null, (error, written) => {
        this.#wrote(bytes, written);
        if (error !== null || this.#inode === null) return done(error, written);
        this.#isAtPath((isAtPath) => {
          if (!isAtPath) this.#ifDeletedSoon(() => repeat?.(bytes.subarray(0, written)));
          done(null, written);
        });
      });
    if (!this.#isAtLineStart || this.#inode === null) return append();
    this.#follow((isDeleted) => {
      const isFull = this.#bytes > 0 && this.#bytes + bytes.length > this.#rotation.bytesMax;
      if (isDeleted) done(Object.assign(new Error('the file was deleted'), { code: 'EIO' }), 0);
      else if (isFull) this.#rotate(append);
      else append();
    });
  }

  #isAtPath(done: (isAtPath: boolean) => void): void {
    stat(this.#path, (error, stats) => done(error === null && stats.ino === this.#inode));
  }

  #ifDeletedSoon(task: () => void): void {
    const fd = this.#fd;
    const check = (): void => fstat(fd, (_error, stats) => stats?.nlink === 0 && task());
    setTimeout(() => this.#isClosed || check(), DELETION_WAIT_MS).unref();
  }

  /** Reopens the path if it no longer names the open file. `isDeleted`: that failed, and the file is gone. */
  #follow(done: (isDeleted: boolean) => void): void {
    this.#isAtPath((isAtPath) => {
      if (isAtPath) return done(false);
      const fd = this.#fd;
      this.#reopen(() => {
        if (this.#fd !== fd) return done(false);
        fstat(fd, (_error, own) => done(own?.nlink === 0));
      });
    });
  }

  /** If that fails, logging continues in the open file. */
  #reopen(done: () => void): void {
    open(this.#path, 'a', 0o600, (error, fd) => {
      if (error !== null) return done();
      // `#ifDeletedSoon` may still need the old descriptor.
      setTimeout(close, 2 * DELETION_WAIT_MS, this.#fd, () => undefined).unref();
      this.#fd = fd;
      fstat(fd, (_error, stats) => {
        this.#inode = stats?.ino ?? null;
        this.#bytes = stats?.size ?? 0;
        done();
      });
    });
  }

  /** For the last lines of an exiting process, which may exceed the size limit. */
  writeSync(bytes: Uint8Array): number {
    const written = writeSync(this.#fd, bytes);
    this.#wrote(bytes, written);
    return written;
  }

  close(): void {
    this.#isClosed = true;
    closeSync(this.#fd);
  }

  #wrote(bytes: Uint8Array, written: number): void {
    if (written === 0) return;
    this.#bytes += written;
    this.#isAtLineStart = bytes[written - 1] === NEW_LINE;
  }

  /** If rotation fails, logging continues in the open file. */
  #rotate(done: () => void): void {
    const finish = (): void => {
      this.#bytes = 0;
      this.#cleanedUp = this.#cleanedUp.then(() => this.#cleanUp());
      done();
    };
    rename(this.#path, this.#backupName(), (error) =>
      error === null ? this.#reopen(finish) : finish(),
    );
  }

  #backupName(): string {
    const { dir, name, ext } = path.parse(this.#path);
    const at = new Date(this.#wallMs());
    const offsetMs = this.#rotation.localTime ? at.getTimezoneOffset() * 60_000 : 0;
    const stamp = new Date(at.getTime() - offsetMs).toISOString().slice(0, -1).replaceAll(':', '-');
    return path.join(dir, `${name}-${stamp}${ext}`);
  }

  async #cleanUp(): Promise<void> {
    const { ageMsMax, backupsMax, compress } = this.#rotation;
    try {
      const backups = await this.#backups();
      for (const [at, { file, wallMs }] of backups.entries()) {
        const isOld = ageMsMax > 0 && this.#wallMs() - wallMs > ageMsMax;
        if (isOld || (backupsMax > 0 && at >= backupsMax)) await rm(file, { force: true });
        else if (compress && !file.endsWith('.gz')) await compressFile(file);
      }
    } catch {
      // The next rotation tries again.
    }
  }

  /** Returns the rotated files, newest first. */
  async #backups(): Promise<{ readonly file: string; readonly wallMs: number }[]> {
    const { dir, name, ext } = path.parse(this.#path);
    const found: { file: string; wallMs: number }[] = [];
    for (const entry of await readdir(dir || '.')) {
      const rest = entry.startsWith(`${name}-`) ? entry.slice(name.length + 1) : '';
      const stamp = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d\.\d{3})(.*)$/.exec(rest);
      if (stamp === null || (stamp[5] !== ext && stamp[5] !== `${ext}.gz`)) continue;
      const [, day, hour, minute, second] = stamp;
      const zone = this.#rotation.localTime ? '' : 'Z';
      const wallMs = Date.parse(`${day}T${hour}:${minute}:${second}${zone}`);
      found.push({ file: path.join(dir, entry), wallMs });
    }
    return found.sort((a, b) => b.wallMs - a.wallMs);
  }
}

/** Creates one level at a time, because Node's `recursive` option hangs under /proc. */
function makeDirectory(directory: string): void {
  if (existsSync(directory)) return;
  makeDirectory(path.dirname(directory));
  try {
    mkdirSync(directory);
  } catch (error) {
    // Another process may have created it concurrently.
    if (!existsSync(directory)) throw error;
  }
}

/** The file gets its `.gz` name only when it is complete. */
async function compressFile(file: string): Promise<void> {
  const part = `${file}.part`;
  await pipeline(createReadStream(file), createGzip(), createWriteStream(part, { mode: 0o600 }));
  await renameFile(part, `${file}.gz`);
  await rm(file);
}
