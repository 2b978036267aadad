/**
 * A member's data directory: its layout, lock and identity, and the switch between states.
 *
 *     member/lock/       see directory-lock.ts
 *     member/birth       exists during bootstrap, while the other files are not yet valid
 *     member/join        the record of --auto-join, which may exist before any other file
 *     member/identity    written as the last step of bootstrap; see directory-format.ts
 *     member/current     the current state-<n> and the first log segment
 *     member/raft/       log segments and the mark file
 *     member/raft-place  the path of the log, if it has its own directory
 *     member/state-<n>/  RocksDB; at most one above the current one, for an incoming snapshot
 *     member/incoming-<n>/    the files of an incoming snapshot, until they become state-<n>
 *     member/checkpoint-<n>/  the files of an outgoing snapshot; removed at start-up
 *     member/trail       the revision metadata, with trail.old; optional
 *     member/stopped-<n>      the commit index at a clean shutdown; see mixed-directory.ts
 *     member/snap/       see etcd-guard.ts
 *     recovery-*         see request-files.ts
 *     restoring/         an unfinished restore, which prevents the member from starting
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  type Checkpoint,
  ConclaveError,
  type CurrentState,
  type DataDirectory,
  type DiskDone,
  type DiskFailure,
  type Engine,
  type EngineReader,
  type IncomingFiles,
  assert,
} from '@conclave/base';
import { DirectoryLock } from './directory-lock.js';
import { createEtcdGuard } from './etcd-guard.js';
import { diskError, settle, storageError } from '../storage-error.js';
import { type CopyDetector, NO_COPY_DETECTOR } from '../files/copy-detector.js';
import { FileBlobStore } from '../files/file-blob-store.js';
import { FileLogDisk } from '../log/file-log-disk.js';
import { NODE_FS, syncDirectorySync } from '../files/file-system.js';
import {
  LEGACY_LOG_NAMES,
  LOG_NAMES,
  logPathFile,
  clearLogDirectory,
  encodeLogDirectory,
  defaultLogDirectory,
  recordedLogDirectory,
} from '../log/log-directory.js';
import { withDirectoryNames } from '../files/pinned-directory.js';
import { DIRECTORY_MODE, makeDataDirectory } from '../files/make-directory.js';
import { type Identity, encodeCurrent, encodeIdentity } from './member-files.js';
import { RESTORING, checkDataDirectory, readMemberLayout } from './member-layout.js';
import { STOP_MARK } from './mixed-directory.js';
import type { StateOptions } from '../rocksdb/open-database.js';
import { RocksEngine } from '../rocksdb/rocks-engine.js';
import { IncomingDirectory, createCheckpoint } from './state-files.js';
import { DirectoryFormat } from './directory-format.js';
import { renameDurably } from '../files/durable-file.js';

const NUMBERED = /^(state|incoming|checkpoint)-([1-9]\d{0,14})$/;

export class MemberDirectory implements DataDirectory {
  /** The absolute path of the data directory. Another directory may take its place, so write to `locked`. */
  readonly path: string;
  /** Paths that follow the data directory and `member` if they are renamed. They are valid until `close`. */
  readonly locked: { readonly data: string; readonly member: string };
  /** For messages, and for the steps of start-up, which follow a check. */
  readonly #member: string;
  readonly #lock: DirectoryLock;
  /** The small files in `member`. */
  readonly files: FileBlobStore;
  /** The value of `--wal-dir`, or null. */
  readonly #walDirFlag: string | null;
  readonly #stateOptions: StateOptions;
  readonly #copies: CopyDetector;
  #logDirectory: string;
  #identity: Identity | null = null;
  #current: CurrentState | null = null;
  #halfReceived: number | null = null;
  #isHalfReceivedAsFiles = false;
  #checkpointNumber = 0;
  #neededFiles: readonly string[] = [];
  /** Resolves when all released checkpoints are removed. */
  #removals: Promise<void> = Promise.resolve();
  #disk: FileLogDisk | null = null;
  #peerFiles: FileBlobStore | null = null;
  /** Resolves when the calls of `renameLogFiles` and `restoreFiles` have ended. They run in order. */
  #upkeep: Promise<unknown> = Promise.resolve();
  /** Non-fatal problems to report to the operator. */
  readonly warnings: string[] = [];
  /** The record of automatic joining. Bootstrap preserves it. */
  readonly joinFile = {
    read: (): Uint8Array | null => this.files.readSync('join'),
    write: (bytes: Uint8Array): void => this.files.replaceSync('join', bytes),
  };

  private constructor(
    directory: string,
    member: string,
    lock: DirectoryLock,
    walDirFlag: string | null,
    stateOptions: StateOptions,
    copies: CopyDetector,
  ) {
    this.#copies = copies;
    this.#stateOptions = stateOptions;
    this.path = directory;
    this.#member = member;
    this.#lock = lock;
    this.locked = { data: lock.data.path, member: lock.member.path };
    this.files = new FileBlobStore(this.locked.member);
    this.#walDirFlag = walDirFlag;
    this.#logDirectory = walDirFlag ?? defaultLogDirectory(member);
  }

  /**
   * Creates the directory if necessary, then locks and reads it. If `logDirectory` is null, the log
   * stays at its recorded or default location. Throws `ConclaveError<StorageCode>`.
   */
  static async open(...parts: Parameters<typeof MemberDirectory.lock>): Promise<MemberDirectory> {
    const home = await MemberDirectory.lock(...parts);
    try {
      home.load();
      return home;
    } catch (error) {
      await home.close();
      throw error;
    }
  }

  /** Like `open`, but leaves the member's files alone until `load` is called. */
  static async lock(
    dataDirectory: string,
    logDirectory: string | null = null,
    stateOptions: StateOptions = {},
    copies = NO_COPY_DETECTOR,
  ): Promise<MemberDirectory> {
    const directory = path.resolve(dataDirectory);
    const member = path.join(directory, 'member');
    const found = checkDataDirectory(directory);
    const warnings = [...makeDataDirectory(directory), ...makeDataDirectory(member), ...found];
    const lock = await DirectoryLock.take(member);
    const walDirFlag = logDirectory === null ? null : path.resolve(logDirectory);
    const home = new MemberDirectory(directory, member, lock, walDirFlag, stateOptions, copies);
    home.warnings.push(...warnings);
    return home;
  }

  /** Throws `replaced` if `path` no longer refers to the locked directory. The member must then stop. */
  checkInPlace(): Promise<void> {
    return this.#lock.check();
  }

  checkInPlaceSync(): void {
    this.#lock.checkSync();
  }

  /** Reads the identity, and removes the files that the member no longer uses. */
  load(): void {
    this.checkInPlaceSync();
    const layout = readMemberLayout(this.path, this.#walDirFlag);
    if (layout === null) {
      if (this.#walDirFlag !== null) this.warnings.push(...makeDataDirectory(this.#walDirFlag));
      return;
    }
    // After a process crash, `current` may not be durable yet. The old state is needed until it is.
    syncDirectorySync(NODE_FS, this.#member);
    this.#identity = layout.identity;
    this.#current = layout.current;
    this.#logDirectory = layout.logDirectory;
    if (this.#logDirectory !== recordedLogDirectory(this.#member)) this.#recordLogDirectory();
    // A restore that has moved the member into place leaves an empty directory.
    fs.rmSync(path.join(this.path, RESTORING), { recursive: true, force: true });
    this.#removeLeftovers(this.files.listSync(), layout.current.stateNumber);
  }

  /** Replaces the record of the log's place, which may be damaged. Call this before `load`. */
  useLogDirectory(directory: string): void {
    this.checkInPlaceSync();
    this.#logDirectory = directory;
    this.#recordLogDirectory();
  }

  /** Lets other programs copy the directory while it is in use. */
  watchCopies(warn: (message: string) => void): void {
    try {
      this.#copies.start(this.#member);
    } catch (error) {
      warn(
        `copying the data directory may fail while the member runs: ${(error as Error).message}; ` +
          'check the sysctl limits in fs.inotify',
      );
    }
  }

  /**
   * Converts the directory to version 2 while the log is in use. Call
   * this after every start once the upgrade is finalized, because a crash can interrupt it.
   */
  renameLogFiles(): Promise<void> {
    return this.#inOrder(() => this.#renameLogFiles());
  }

  /** The small files in `member/peers`. */
  get peerFiles(): FileBlobStore {
    return (this.#peerFiles ??= new FileBlobStore(path.join(this.locked.member, 'peers')));
  }

  /**
   * Writes the small files again that were deleted or altered, and returns their paths. Rejects if that
   * fails, if a file of the state is lost, or if the directory was replaced. The log checks its own files.
   */
  async restoreFiles(engine: Engine): Promise<string[]> {
    assert(engine instanceof RocksEngine, 'the engine was opened by this directory');
    // The detector would take a read for the progress of a copy.
    const mayRead = !this.#copies.isCopying;
    const checked = new Promise<[DiskFailure | null, readonly string[]]>((resolve) =>
      engine.checkFiles(mayRead, (...result) => resolve(result)),
    );
    const paths = await this.#inOrder(async () => {
      const [failure, restored] = await checked;
      await this.checkInPlace();
      if (failure !== null) throw new ConclaveError(failure.code, failure.message);
      if (!mayRead || this.#copies.isCopying) return [...restored];
      const own = await this.files.restore(this.#neededFiles);
      return [...restored, ...own, ...(await this.peerFiles.restore())];
    });
    return paths.map(withDirectoryNames);
  }

  /** Reads the files for `restoreFiles`. Call this before the member starts to write them. */
  rememberFiles(): void {
    this.#neededFiles = ['identity', 'current', 'join', logPathFile(this.#member)];
    for (const name of this.#neededFiles) this.files.readSync(name);
  }

  #inOrder<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#upkeep.then(work).catch((error: unknown) => {
      throw diskError(error, `update ${this.path}`);
    });
    this.#upkeep = result.catch(() => undefined);
    return result;
  }

  async #renameLogFiles(): Promise<void> {
    assert(this.#identity !== null, 'the member is bootstrapped');
    const identity = encodeIdentity(this.#identity, DirectoryFormat.CURRENT);
    const { paths } = this.logDisk;
    const at = (name: string): string => path.join(this.locked.member, name);
    await new Promise<void>((idle) => this.#copies.whenIdle(idle));
    await this.checkInPlace();
    if (!(await fs.promises.readFile(at('identity'))).equals(identity)) {
      const failure = await new Promise<DiskFailure | null>((done) =>
        this.files.replace('identity', identity, done),
      );
      if (failure !== null) throw storageError('disk', failure.message);
    }
    const legacy = path.join(this.#member, LEGACY_LOG_NAMES.directory);
    const isMovable = this.#walDirFlag === null && paths.directory === legacy;
    await paths
      .rename(isMovable ? path.join(this.#member, LOG_NAMES.directory) : paths.directory)
      .finally(() => (this.#logDirectory = paths.directory));
    const pathFile = logPathFile(this.locked.member);
    if (pathFile === LOG_NAMES.pathFile || !fs.existsSync(at(pathFile))) return;
    await renameDurably(at(pathFile), at(LOG_NAMES.pathFile));
    this.#neededFiles = [...this.#neededFiles.slice(0, -1), LOG_NAMES.pathFile];
    this.files.readSync(LOG_NAMES.pathFile);
  }

  /** Call this before a shutdown, which must not wait for a copy. */
  ignoreCopies(): void {
    this.#copies.stop();
  }

  /** Call this after the log has been closed cleanly. The mark is optional, so errors are ignored. */
  markStopped(commitIndex: number): void {
    const file = path.join(this.locked.member, `${STOP_MARK}-${commitIndex}`);
    try {
      this.checkInPlaceSync();
      fs.writeFileSync(file, '', { mode: 0o600 });
    } catch {
      // The disk may be full.
    }
  }

  /** Null before bootstrap. */
  get identity(): Identity | null {
    return this.#identity;
  }

  get current(): CurrentState {
    assert(this.#current !== null, 'the member is bootstrapped');
    return this.#current;
  }

  get halfReceived(): number | null {
    return this.#halfReceived;
  }

  get isHalfReceivedAsFiles(): boolean {
    return this.#isHalfReceivedAsFiles;
  }

  /** A restore closes the log that it creates, and the member then opens it again. */
  get logDisk(): FileLogDisk {
    if (this.#disk === null || this.#disk.isClosed) {
      const checkOwner = (): Promise<void> => this.checkInPlace();
      this.#disk = new FileLogDisk(this.#logDirectory, NODE_FS, this.#copies, checkOwner);
    }
    return this.#disk;
  }

  /**
   * Starts bootstrap, and removes anything left by an earlier attempt. The caller then creates the
   * log on `logDisk`, fills `state-1`, and calls `finishBootstrapSync`.
   */
  beginBootstrapSync(): void {
    assert(this.#identity === null, 'a member is bootstrapped once');
    this.checkInPlaceSync();
    this.files.replaceSync('birth', new Uint8Array(0));
    for (const name of fs.readdirSync(this.#member)) {
      if (name === 'birth' || name === 'lock' || name === 'join') continue;
      fs.rmSync(path.join(this.#member, name), { recursive: true });
    }
    this.#disk = null;
    this.#logDirectory = this.#walDirFlag ?? defaultLogDirectory(this.#member);
    fs.mkdirSync(path.join(this.#member, 'snap'), { mode: DIRECTORY_MODE });
    this.warnings.push(...createEtcdGuard(this.#member));
    this.#recordLogDirectory();
    clearLogDirectory(this.#logDirectory);
    syncDirectorySync(NODE_FS, this.#member);
    syncDirectorySync(NODE_FS, this.path);
    syncDirectorySync(NODE_FS, path.dirname(this.path));
  }

  /** Completes bootstrap by writing the identity. */
  finishBootstrapSync(identity: Identity, current: CurrentState): void {
    this.checkInPlaceSync();
    assert(fs.existsSync(path.join(this.#member, 'birth')), 'bootstrap has started');
    this.files.replaceSync('current', encodeCurrent(current));
    this.files.replaceSync('identity', encodeIdentity(identity));
    fs.rmSync(path.join(this.#member, 'birth'));
    syncDirectorySync(NODE_FS, this.#member);
    this.#identity = identity;
    this.#current = current;
  }

  openState(
    stateNumber: number,
    done: (failure: DiskFailure | null, engine: Engine | null) => void,
    /** Called with a description if a torn write was truncated from RocksDB's manifest. */
    onRepair: (what: string) => void = () => {},
  ): void {
    const directory = this.#state(stateNumber);
    const mustExist = stateNumber === this.#current?.stateNumber;
    const options = { ...this.#stateOptions, copies: this.#copies, mustExist };
    settle(RocksEngine.open(directory, onRepair, options), `open ${directory}`, done);
  }

  openIncoming(
    stateNumber: number,
    done: (failure: DiskFailure | null, files: IncomingFiles | null) => void,
  ): void {
    const directory = path.join(this.locked.member, `incoming-${stateNumber}`);
    const opened = IncomingDirectory.open(directory, this.#state(stateNumber), this.#stateOptions);
    settle(opened, `open ${directory}`, done);
  }

  checkpoint(
    engine: Engine,
    inspect: (reader: EngineReader, done: () => void) => void,
    done: (failure: DiskFailure | null, checkpoint: Checkpoint | null) => void,
  ): void {
    assert(engine instanceof RocksEngine, 'the engine was opened by this directory');
    const directory = path.join(this.locked.member, `checkpoint-${++this.#checkpointNumber}`);
    const created = createCheckpoint(engine, directory, inspect, (removal) => {
      this.#removals = this.#removals.then(() => removal);
    });
    settle(created, `create ${directory}`, done);
  }

  switchTo(current: CurrentState, done: DiskDone): void {
    this.files.replace('current', encodeCurrent(current), (failure) => {
      if (failure === null) this.#current = current;
      done(failure);
    });
  }

  removeState(stateNumber: number, done: DiskDone): void {
    assert(this.#current?.stateNumber !== stateNumber, 'the current state is not removed');
    this.files.remove(`incoming-${stateNumber}`, (failure) => {
      if (failure !== null) done(failure);
      else this.files.remove(path.basename(this.#state(stateNumber)), done);
    });
  }

  /** Releases the lock. The log disk and the engines must already be closed. */
  async close(): Promise<void> {
    this.ignoreCopies();
    await this.#removals;
    await this.#upkeep;
    await this.#lock.release();
  }

  #recordLogDirectory(): void {
    if (this.#logDirectory === defaultLogDirectory(this.#member)) {
      for (const { pathFile } of [LEGACY_LOG_NAMES, LOG_NAMES])
        fs.rmSync(path.join(this.#member, pathFile), { force: true });
    } else
      this.files.replaceSync(logPathFile(this.#member), encodeLogDirectory(this.#logDirectory));
  }

  #state(stateNumber: number): string {
    assert(Number.isSafeInteger(stateNumber) && stateNumber >= 1, 'a state number');
    return path.join(this.locked.member, `state-${stateNumber}`);
  }

  /**
   * Removes checkpoints and stale states, except the highest above the current one, which may be a
   * partial snapshot.
   */
  #removeLeftovers(names: readonly string[], current: number): void {
    const numbered = names.filter((name) => NUMBERED.test(name));
    const states = numbered.filter((name) => !name.startsWith('checkpoint'));
    const highest = Math.max(...states.map((name) => Number(NUMBERED.exec(name)?.[2])));
    this.#halfReceived = highest > current ? highest : null;
    // If both exist, the files were already moved.
    this.#isHalfReceivedAsFiles = !names.includes(`state-${highest}`);
    const partial = `${this.#isHalfReceivedAsFiles ? 'incoming' : 'state'}-${highest}`;
    const leftovers = numbered.filter((name) => name !== `state-${current}` && name !== partial);
    leftovers.push(...names.filter((name) => name === 'birth' || name.startsWith(STOP_MARK)));
    for (const name of leftovers) fs.rmSync(path.join(this.#member, name), { recursive: true });
    this.warnings.push(...createEtcdGuard(this.#member));
    syncDirectorySync(NODE_FS, this.#member);
  }
}
