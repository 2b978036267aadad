/**
 * Takes, lists, verifies and serves the backups of this cluster in `--backup-dir`.
 *
 * A backup is written to FILE.part, synced, read back and compared, and only then renamed. Older
 * backups are deleted after that, so the newest complete backup always remains. Only one backup
 * runs at a time.
 *
 * A name from a client can refer only to a backup of this cluster, never to a directory or a
 * symbolic link.
 */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type Clock, type OwnerMember, type Probe, isCopyOf, ownerRecord } from '@conclave/base';
import type { BackupFiles, BackupFilesDone } from '@conclave/insight';
import type { Backups } from '@conclave/snapshot';
import { Backup, BackupCheck, BackupPiece, BackupWork, BackupsResponse } from '@conclave/wire';
import { renameDurably, writeFileDurably } from '@conclave/storage/files';
import type { BackupVerifier } from './backup-verifier.js';
import {
  makeDirectory,
  openBackup,
  readBack,
  requireVolume,
  writeBackup,
} from './backup-writing.js';

export interface BackupDirectoryOptions {
  readonly directory: string;
  /** The interval of the schedule, which is only reported in listings. */
  readonly intervalMs: number;
  /** The number of backups to retain, including the newest. */
  readonly retention: number;
}

export interface BackupDirectoryPorts {
  readonly clusterId: string;
  readonly members: () => readonly OwnerMember[];
  readonly backups: () => Backups;
  readonly verify: BackupVerifier;
  readonly clock: Clock;
  readonly probe: Probe;
}

/** The space that must remain free, so that a backup never fills the disk. */
const RESERVE_BYTES = 256 * 1024 * 1024;
/** A `.part` file that has not been modified for this long is deleted. */
const ABANDONED_MS = 3_600_000;
const SUFFIX = '.backup';
const CHUNK_BYTES = 1024 * 1024;
/** The maximum number of concurrent chunk reads. */
const READS_MAX = 4;
/** A listing contains at most this many of the newest backups. */
const LISTED_MAX = 1_000;

const NAME_PATTERN = /^conclave-[0-9a-f]{1,16}-(\d{16})-(\d{8})T(\d{6})Z\.backup$/;

const OPEN_FLAGS = fs.constants.O_RDONLY | (fs.constants.O_NOFOLLOW ?? 0);

/** The client receives this error with the code `missing`. */
class MissingBackupError extends Error {
  constructor(name: string) {
    super(`backup ${JSON.stringify(name.slice(0, 200))} not found`);
  }
}

export class BackupDirectory implements BackupFiles {
  readonly #options: BackupDirectoryOptions;
  readonly #ports: BackupDirectoryPorts;
  readonly #prefix: string;
  /** The last verification result of each existing file, by name. */
  readonly #checks = new Map<string, BackupCheck>();
  #taking: BackupWork | null = null;
  #checking: BackupWork | null = null;
  #lastError = { text: '', atMs: 0 };
  #reads = 0;

  constructor(options: BackupDirectoryOptions, ports: BackupDirectoryPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#prefix = `conclave-${ports.clusterId}-`;
  }

  get path(): string {
    return this.#options.directory;
  }

  get isTaking(): boolean {
    return this.#taking !== null;
  }

  list(done: BackupFilesDone<BackupsResponse>): void {
    respond(this.#list(), done);
  }

  take(done: BackupFilesDone<BackupsResponse>): void {
    if (this.isTaking) return respondBusy(done, 'a backup is already in progress');
    this.takeNow('saved backup').catch((error: unknown) => {
      this.recordFailure(error);
      const fields = { directory: this.path, error: errorMessage(error) };
      this.#ports.probe.log('error', 'backup failed', fields);
    });
    this.list(done);
  }

  check(name: string, done: BackupFilesDone<BackupsResponse>): void {
    const checking = this.#checking;
    if (checking !== null) {
      return respondBusy(done, `verification of ${checking.name} is already in progress`);
    }
    const work = BackupWork.create({ name, startedMs: this.#ports.clock.wallMs() });
    this.#checking = work;
    const started = this.#sizeOf(name).then(
      (bytes) => {
        work.totalBytes = bytes;
        void this.#verify(work).finally(() => (this.#checking = null));
        return this.#list();
      },
      (error: unknown) => {
        this.#checking = null;
        throw error;
      },
    );
    respond(started, done);
  }

  read(name: string, offset: number, done: BackupFilesDone<BackupPiece>): void {
    if (this.#reads >= READS_MAX) {
      const text = `too many concurrent backup reads (limit ${READS_MAX}); try again later`;
      return respondBusy(done, text);
    }
    this.#reads++;
    const chunk = this.#readChunk(name, offset).finally(() => this.#reads--);
    respond(chunk, done);
  }

  /**
   * Returns the age of the newest backup. Returns infinity if there is none, or if it is dated more
   * than `slackMs` in the future.
   */
  async ageMs(slackMs: number): Promise<number> {
    await this.#prepare();
    const newest = (await this.#files()).at(-1);
    if (newest === undefined) return Number.POSITIVE_INFINITY;
    const { mtimeMs } = await fs.promises.stat(path.join(this.path, newest));
    const ageMs = this.#ports.clock.wallMs() - mtimeMs;
    return ageMs < -slackMs ? Number.POSITIVE_INFINITY : ageMs;
  }

  /**
   * Takes a backup and logs `message` on success. The caller must check that none is in progress.
   */
  async takeNow(message: string): Promise<void> {
    const work = BackupWork.create({ startedMs: this.#ports.clock.wallMs() });
    this.#taking = work;
    try {
      await this.#prepare();
      await this.#claim();
      await this.#take(work, message);
      this.#lastError = { text: '', atMs: 0 };
    } finally {
      this.#taking = null;
    }
  }

  /** Records a failed backup. Listings report the error until the next success. */
  recordFailure(error: unknown): void {
    this.#lastError = { text: errorMessage(error), atMs: this.#ports.clock.wallMs() };
    this.#ports.probe.count('conclave_backups_total', 1, { result: 'failure' });
  }

  /** A copy has the cluster ID of its original, so its retention would delete the original's files. */
  async #claim(): Promise<void> {
    const file = path.join(this.path, `.${this.#prefix}owner`);
    const members = this.#ports.members();
    const record = await fs.promises
      .readFile(file, 'utf8')
      .catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error;
        return '';
      });
    if (record !== '' && isCopyOf(members, record)) {
      throw new Error(
        `${this.path} has the backups of the cluster that this one was copied from; set a different ` +
          `--backup-dir, or delete ${file} if this cluster replaces that one`,
      );
    }
    if (record === ownerRecord(members)) return;
    // Members can share the directory.
    const temporary = `${file}.${randomUUID()}`;
    await writeFileDurably(file, ownerRecord(members), { temporary, mode: 0o666 });
  }

  async #take(work: BackupWork, message: string): Promise<void> {
    const { clock, probe } = this.#ports;
    const backups = this.#ports.backups();
    const startMs = clock.monotonicMs();
    const reading = await openBackup(backups);
    const { head } = reading.backup;
    const name = `${this.#prefix}${String(head.revision).padStart(16, '0')}-${stamp(head.createdMs)}`;
    const file = path.join(this.path, `${name}${SUFFIX}`);
    const part = `${file}.part`;
    try {
      await this.#checkFreeSpace(reading.bytes);
      await writeBackup(part, reading, (bytes) => {
        work.doneBytes = bytes;
        work.totalBytes = reading.bytes;
      });
      await readBack(part, reading);
      await renameDurably(part, file);
    } catch (error) {
      await fs.promises.rm(part, { force: true });
      throw error;
    } finally {
      backups.close(reading, false);
    }
    const removed = await this.#removeOld(path.basename(file));
    const seconds = (clock.monotonicMs() - startMs) / 1_000;
    probe.count('conclave_backups_total', 1, { result: 'success' });
    probe.gauge('conclave_backup_last_success_seconds', Math.floor(clock.wallMs() / 1_000));
    probe.gauge('conclave_backup_last_size_bytes', reading.bytes);
    probe.observe('conclave_backup_duration_seconds', seconds);
    probe.log('info', message, {
      file,
      revision: head.revision,
      bytes: reading.bytes,
      took: `${seconds.toFixed(3)}s`,
      removed,
    });
  }

  async #checkFreeSpace(bytes: number): Promise<void> {
    const { bavail, bsize } = await fs.promises.statfs(this.path);
    const free = bavail * bsize;
    if (free - bytes >= RESERVE_BYTES) return;
    throw new Error(
      `not enough disk space in ${this.path}: ${free} bytes are free, but the backup requires ${bytes} ` +
        `plus a reserve of ${RESERVE_BYTES}; free some space or lower --backup-retention`,
    );
  }

  async #prepare(): Promise<void> {
    await requireVolume(this.path);
    await makeDirectory(this.path);
  }

  /** Returns the names of this cluster's complete backups, sorted by revision and then time. */
  async #files(): Promise<string[]> {
    const names = await fs.promises.readdir(this.path);
    return names.filter((n) => n.startsWith(this.#prefix) && n.endsWith(SUFFIX)).sort();
  }

  /**
   * Applies the retention limit and returns the number of deleted files. `newest` must be durable.
   */
  async #removeOld(newest: string): Promise<number> {
    const files = await this.#files();
    const retained = new Set([newest, ...files.slice(-this.#options.retention)]);
    // If the clock or the revision went back, the newest backup may not sort last. It is retained
    // anyway.
    const old = files.filter((file) => !retained.has(file));
    const partSuffix = `${SUFFIX}.part`;
    for (const entry of await fs.promises.readdir(this.path)) {
      if (!entry.startsWith(this.#prefix) || !entry.endsWith(partSuffix)) continue;
      const { mtimeMs } = await fs.promises.stat(path.join(this.path, entry));
      if (this.#ports.clock.wallMs() - mtimeMs > ABANDONED_MS) old.push(entry);
    }
    for (const file of old) await fs.promises.rm(path.join(this.path, file), { force: true });
    return old.length;
  }

  async #list(): Promise<BackupsResponse> {
    // Read these before the directory, so that a backup that has just finished appears in one or
    // the other.
    const [taking, checking] = [this.#taking, this.#checking];
    const names = await fs.promises.readdir(this.path).catch((error: unknown) => {
      // The directory is created with the first backup.
      if (isMissing(error)) return new Array<string>();
      throw error;
    });
    for (const name of this.#checks.keys()) if (!names.includes(name)) this.#checks.delete(name);
    const isOwn = (name: string): boolean => name.startsWith(this.#prefix);
    const backups = await this.#describeLast(names.filter(isOwn));
    const otherBackups = await this.#describeLast(names.filter((name) => !isOwn(name)));
    const { intervalMs, retention } = this.#options;
    return BackupsResponse.create({
      directory: path.resolve(this.path),
      backups,
      otherBackups: otherBackups.sort((a, b) => b.timeMs - a.timeMs),
      intervalMs,
      retention,
      taking,
      checking,
      fault: this.#lastError.text,
      faultMs: this.#lastError.atMs,
    });
  }

  async #describeLast(names: readonly string[]): Promise<Backup[]> {
    const sorted = names.filter((name) => NAME_PATTERN.test(name)).sort();
    const backups: Backup[] = [];
    for (const name of sorted.reverse().slice(0, LISTED_MAX)) {
      const backup = await this.#describe(name);
      if (backup !== null) backups.push(backup);
    }
    return backups;
  }

  /** Returns null if the file is not a backup or has just been deleted. */
  async #describe(name: string): Promise<Backup | null> {
    const [, revision, day, time] = NAME_PATTERN.exec(name) ?? [];
    if (revision === undefined || day === undefined || time === undefined) return null;
    const stat = await fs.promises.lstat(path.join(this.path, name)).catch(() => null);
    if (stat?.isFile() !== true) return null;
    const iso = `${day.replace(/(..)(..)$/, '-$1-$2')}T${time.replace(/(..)(..)$/, ':$1:$2')}Z`;
    return Backup.create({
      name,
      bytes: stat.size,
      timeMs: Date.parse(iso),
      revision: Number(revision),
      check: this.#checks.get(name) ?? null,
    });
  }

  async #verify(work: BackupWork): Promise<void> {
    const { clock, probe } = this.#ports;
    const file = path.join(this.path, work.name);
    const check = BackupCheck.create({});
    try {
      check.versions = await this.#ports.verify(file, (bytes) => void (work.doneBytes = bytes));
    } catch (error) {
      check.fault = errorMessage(error);
      probe.log('error', 'backup verification failed', { file, error: check.fault });
    }
    check.timeMs = clock.wallMs();
    this.#checks.set(work.name, check);
  }

  async #readChunk(name: string, offset: number): Promise<BackupPiece> {
    await this.#sizeOf(name);
    const handle = await fs.promises.open(this.#fileOf(name), OPEN_FLAGS);
    try {
      const { size } = await handle.stat();
      const from = Math.min(offset, size);
      const bytes = new Uint8Array(Math.min(CHUNK_BYTES, size - from));
      const { bytesRead } = await handle.read(bytes, 0, bytes.length, from);
      return BackupPiece.create({ bytes: bytes.subarray(0, bytesRead), totalBytes: size });
    } finally {
      await handle.close();
    }
  }

  async #sizeOf(name: string): Promise<number> {
    const stat = await fs.promises.lstat(this.#fileOf(name)).catch((error: unknown) => {
      throw isMissing(error) ? new MissingBackupError(name) : error;
    });
    if (!stat.isFile()) throw new MissingBackupError(name);
    return stat.size;
  }

  #fileOf(name: string): string {
    if (!name.startsWith(this.#prefix) || !NAME_PATTERN.test(name))
      throw new MissingBackupError(name);
    return path.join(this.path, name);
  }
}

function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}

function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

function respond<T>(result: Promise<T>, done: BackupFilesDone<T>): void {
  result.then(
    (value) => done({ ok: true, value }),
    (error: unknown) => {
      const code = error instanceof MissingBackupError ? 'missing' : 'failed';
      done({ ok: false, code, text: errorMessage(error) });
    },
  );
}

function respondBusy<T>(done: BackupFilesDone<T>, text: string): void {
  done({ ok: false, code: 'busy', text });
}

/** Formats a time as `20260102T030405Z`. */
function stamp(wallMs: number): string {
  return `${new Date(wallMs).toISOString().slice(0, 19).replaceAll(/[-:]/g, '')}Z`;
}
