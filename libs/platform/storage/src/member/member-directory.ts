/**
 * A member's data directory: its layout, lock and identity, and the switch between states.
 *
 *     member/lock/       see directory-lock.ts
 *     member/birth       exists during bootstrap, while the other files are not yet valid
 *     member/join        the record of --auto-join, which may exist before any other file
 *     member/identity    written once, as the last step of bootstrap
 *     member/current     the current state-<n> and the first log segment
 *     member/log/        log segments and the mark file
 *     member/log-place   the path of the log, if it has its own directory
 *     member/state-<n>/  RocksDB; at most one above the current one, for an incoming snapshot
 *     member/incoming-<n>/    the files of an incoming snapshot, until they become state-<n>
 *     member/checkpoint-<n>/  the files of an outgoing snapshot; removed at start-up
 *     member/trail       the audit log, with trail.old; optional
 *     member/snap/       see etcd-guard.ts
 *     restoring/         an unfinished restore, which prevents the member from starting
 *
 * An unfinished bootstrap starts over. Otherwise, a directory with data but no identity, or with an
 * identity but missing data, is rejected, because a member that has lost its votes must not vote.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import {
  type Checkpoint,
  type CurrentState,
  type DataDirectory,
  type DiskDone,
  type DiskFailure,
  type Engine,
  type EngineReader,
  type IncomingFiles,
  type LogDisk,
  assert,
  hexId,
  REPLACE_MEMBER_ADVICE,
} from '@conclave/base';
import { DirectoryLock } from './directory-lock.js';
import { createEtcdGuard } from './etcd-guard.js';
import { settle, storageError } from '../storage-error.js';
import { FileBlobStore } from '../files/file-blob-store.js';
import { FileLogDisk } from '../log/file-log-disk.js';
import { NODE_FS, syncDirectorySync } from '../files/file-system.js';
import {
  LOG_PATH_FILE,
  checkNewLogDirectory,
  clearLogDirectory,
  encodeLogDirectory,
  findLog,
  defaultLogDirectory,
  recordedLogDirectory,
} from '../log/log-directory.js';
import {
  DIRECTORY_MODE,
  isSamePath,
  makeDataDirectory,
  rejectBrokenLink,
} from '../files/make-directory.js';
import {
  type Identity,
  decodeCurrent,
  decodeIdentity,
  encodeCurrent,
  encodeIdentity,
} from './member-files.js';
import { MixedDirectory } from './mixed-directory.js';
import type { StateOptions } from '../rocksdb/open-database.js';
import { RocksEngine } from '../rocksdb/rocks-engine.js';
import { IncomingDirectory, createCheckpoint } from './state-files.js';

/** Reports whether the directory contains a bootstrapped member. */
export function holdsMember(directory: string): boolean {
  return fs.existsSync(path.join(directory, 'member', 'identity'));
}

/** Reports whether the directory contains etcd's data and no Conclave member. */
export function holdsEtcd(directory: string): boolean {
  return !holdsMember(directory) && findEtcdData(path.join(directory, 'member')) !== null;
}

export function holdsUnfinishedRestore(directory: string): boolean {
  return fs.existsSync(path.join(directory, RESTORING));
}

/** The subdirectory in which a restore builds the member before moving it into place. */
export const RESTORING = 'restoring';
const NUMBERED = /^(state|incoming|checkpoint)-([1-9]\d{0,14})$/;

export class MemberDirectory implements DataDirectory {
  /** The absolute path of the data directory. */
  readonly path: string;
  readonly #member: string;
  readonly #lock: DirectoryLock;
  readonly #files: FileBlobStore;
  /** The value of `--wal-dir`, or null. */
  readonly #walDirFlag: string | null;
  readonly #stateOptions: StateOptions;
  #logDirectory: string;
  #identity: Identity | null = null;
  #current: CurrentState | null = null;
  #halfReceived: number | null = null;
  #isHalfReceivedAsFiles = false;
  #checkpointNumber = 0;
  /** Resolves when all released checkpoints are removed. */
  #removals: Promise<void> = Promise.resolve();
  #disk: FileLogDisk | null = null;
  /** Non-fatal problems to report to the operator. */
  readonly warnings: string[] = [];
  /** The record of automatic joining. Bootstrap preserves it. */
  readonly joinFile = {
    read: (): Uint8Array | null => this.#files.readSync('join'),
    write: (bytes: Uint8Array): void => this.#files.replaceSync('join', bytes),
  };

  private constructor(
    directory: string,
    member: string,
    lock: DirectoryLock,
    walDirFlag: string | null,
    stateOptions: StateOptions,
  ) {
    this.#stateOptions = stateOptions;
    this.path = directory;
    this.#member = member;
    this.#lock = lock;
    this.#files = new FileBlobStore(member);
    this.#walDirFlag = walDirFlag;
    this.#logDirectory = walDirFlag ?? defaultLogDirectory(member);
  }

  /**
   * Creates the directory if necessary, then locks and reads it. If `logDirectory` is null, the log
   * stays at its recorded or default location. `recover` runs on an existing member's files before
   * any are removed. Throws `ConclaveError<StorageCode>`.
   */
  static async open(
    dataDirectory: string,
    logDirectory: string | null = null,
    stateOptions: StateOptions = {},
    recover?: (directory: MixedDirectory) => Promise<void>,
  ): Promise<MemberDirectory> {
    const directory = path.resolve(dataDirectory);
    rejectNestedDirectory(directory);
    const warnings = makeDataDirectory(directory);
    const member = path.join(directory, 'member');
    rejectUnfinishedRestore(directory);
    warnings.push(...makeDataDirectory(member));
    warnings.push(...checkForEtcdData(member));
    for (const name of ['log', 'lock', 'snap']) rejectBrokenLink(path.join(member, name));
    const lock = await DirectoryLock.take(member);
    try {
      const walDirFlag = logDirectory === null ? null : path.resolve(logDirectory);
      const opened = new MemberDirectory(directory, member, lock, walDirFlag, stateOptions);
      opened.warnings.push(...warnings);
      await opened.#read(recover);
      return opened;
    } catch (error) {
      await lock.release();
      throw error;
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
  get logDisk(): LogDisk {
    if (this.#disk === null || this.#disk.isClosed)
      this.#disk = new FileLogDisk(this.#logDirectory);
    return this.#disk;
  }

  /** Throws `other-member` if the directory belongs to a different member or cluster. */
  expect(clusterId: bigint, memberId: bigint): void {
    const found = this.#identity;
    if (found === null) return;
    if (found.clusterId === clusterId && found.memberId === memberId) return;
    throw storageError(
      'other-member',
      `data directory ${this.path} belongs to member ${hexId(found.memberId)} of cluster ` +
        `${hexId(found.clusterId)}, not to member ${hexId(memberId)} of cluster ` +
        `${hexId(clusterId)}`,
    );
  }

  /**
   * Starts bootstrap, and removes anything left by an earlier attempt. The caller then creates the
   * log on `logDisk`, fills `state-1`, and calls `finishBootstrapSync`.
   */
  beginBootstrapSync(): void {
    assert(this.#identity === null, 'a member is bootstrapped once');
    this.#files.replaceSync('birth', new Uint8Array(0));
    for (const name of fs.readdirSync(this.#member)) {
      if (name === 'birth' || name === 'lock' || name === 'join') continue;
      fs.rmSync(path.join(this.#member, name), { recursive: true });
    }
    this.#disk = null;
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
    assert(fs.existsSync(path.join(this.#member, 'birth')), 'bootstrap has started');
    this.#files.replaceSync('current', encodeCurrent(current));
    this.#files.replaceSync('identity', encodeIdentity(identity));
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
    settle(RocksEngine.open(directory, onRepair, this.#stateOptions), `open ${directory}`, done);
  }

  openIncoming(
    stateNumber: number,
    done: (failure: DiskFailure | null, files: IncomingFiles | null) => void,
  ): void {
    const directory = path.join(this.#member, `incoming-${stateNumber}`);
    const opened = IncomingDirectory.open(directory, this.#state(stateNumber), this.#stateOptions);
    settle(opened, `open ${directory}`, done);
  }

  checkpoint(
    engine: Engine,
    inspect: (reader: EngineReader, done: () => void) => void,
    done: (failure: DiskFailure | null, checkpoint: Checkpoint | null) => void,
  ): void {
    assert(engine instanceof RocksEngine, 'the engine was opened by this directory');
    const directory = path.join(this.#member, `checkpoint-${++this.#checkpointNumber}`);
    const created = createCheckpoint(engine, directory, inspect, (removal) => {
      this.#removals = this.#removals.then(() => removal);
    });
    settle(created, `create ${directory}`, done);
  }

  switchTo(current: CurrentState, done: DiskDone): void {
    this.#files.replace('current', encodeCurrent(current), (failure) => {
      if (failure === null) this.#current = current;
      done(failure);
    });
  }

  removeState(stateNumber: number, done: DiskDone): void {
    assert(this.#current?.stateNumber !== stateNumber, 'the current state is not removed');
    this.#files.remove(`incoming-${stateNumber}`, (failure) => {
      if (failure !== null) done(failure);
      else this.#files.remove(path.basename(this.#state(stateNumber)), done);
    });
  }

  /** Releases the lock. The log disk and the engines must already be closed. */
  async close(): Promise<void> {
    await this.#removals;
    await this.#lock.release();
  }

  #recordLogDirectory(): void {
    if (this.#logDirectory === defaultLogDirectory(this.#member)) {
      fs.rmSync(path.join(this.#member, LOG_PATH_FILE), { force: true });
    } else this.#files.replaceSync(LOG_PATH_FILE, encodeLogDirectory(this.#logDirectory));
  }

  #state(stateNumber: number): string {
    assert(Number.isSafeInteger(stateNumber) && stateNumber >= 1, 'a state number');
    return path.join(this.#member, `state-${stateNumber}`);
  }

  async #read(recover?: (directory: MixedDirectory) => Promise<void>): Promise<void> {
    const identityFile = path.join(this.#member, 'identity');
    const identity = this.#files.readSync('identity');
    const names = this.#files.listSync();
    const isBootstrapping = names.includes('birth') && identity === null;
    if (isBootstrapping || names.every((name) => name === 'lock' || name === 'join')) {
      if (this.#walDirFlag === null) return;
      checkNewLogDirectory(this.#member, this.#walDirFlag);
      this.warnings.push(...makeDataDirectory(this.#walDirFlag));
      return;
    }
    if (identity === null) {
      throw storageError(
        'missing',
        `identity ${identityFile} is missing, but the directory contains ` +
          `${names.filter((n) => n !== 'lock').join(', ')}; ` +
          `restore the file if you can; ${REPLACE_MEMBER_ADVICE}`,
      );
    }
    this.#identity = decodeIdentity(identity, identityFile);
    this.#current = this.#readCurrent();
    const state = this.#state(this.#current.stateNumber);
    if (!names.includes(path.basename(state))) {
      throw storageError('missing', `${state} is missing`);
    }
    this.#logDirectory = findLog(this.#member, this.#walDirFlag);
    if (this.#logDirectory !== recordedLogDirectory(this.#member)) this.#recordLogDirectory();
    if (recover !== undefined) {
      const mixed = new MixedDirectory(
        this.#member,
        this.#logDirectory,
        this.#files,
        this.#identity,
        this.#current,
      );
      try {
        await recover(mixed);
      } finally {
        await new Promise((closed) => mixed.logDisk.close(closed));
      }
      this.#current = this.#readCurrent();
    }
    this.#removeLeftovers(this.#files.listSync(), this.#current.stateNumber);
  }

  #readCurrent(): CurrentState {
    const file = path.join(this.#member, 'current');
    const current = this.#files.readSync('current');
    if (current === null) throw storageError('missing', `file ${file} is missing`);
    return decodeCurrent(current, file);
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
    if (names.includes('birth')) leftovers.push('birth');
    for (const name of leftovers) fs.rmSync(path.join(this.#member, name), { recursive: true });
    this.warnings.push(...createEtcdGuard(this.#member));
    syncDirectorySync(NODE_FS, this.#member);
  }
}

/**
 * Rejects the `member` subdirectory of existing data, where a member would start empty with the same
 * IDs. A member that an earlier release created there still opens.
 */
function rejectNestedDirectory(directory: string): void {
  const has = (name: string): boolean => fs.existsSync(path.join(directory, name));
  const isNested = (has('identity') && has('current')) || has(path.join('snap', 'db'));
  if (!isNested || holdsMember(directory)) return;
  throw storageError(
    'foreign',
    `${directory} is the "member" subdirectory of a data directory; set --data-dir to the ` +
      'directory that contains "member"',
  );
}

/**
 * Rejects a directory with an unfinished restore, where a member would start empty with the
 * restored member's IDs. If only the empty staging directory remains, it is removed.
 */
function rejectUnfinishedRestore(directory: string): void {
  const restoring = path.join(directory, RESTORING);
  if (!fs.existsSync(restoring)) return;
  const isMoved = fs.existsSync(path.join(directory, 'member', 'current'));
  if (isMoved && fs.readdirSync(restoring).length === 0) {
    fs.rmdirSync(restoring);
    return;
  }
  throw storageError(
    'missing',
    `a restore into ${directory} did not finish; run the restore again, or delete ${restoring}`,
  );
}

/**
 * Rejects a directory that belongs to etcd, which also uses member/. If etcd's files are next to an
 * existing member's, they are harmless and only cause a warning.
 */
function checkForEtcdData(member: string): readonly string[] {
  const logDirectory = findEtcdData(member);
  if (logDirectory === null) return [];
  if (fs.existsSync(path.join(member, 'identity'))) {
    return [
      `${logDirectory} was created by etcd and is not used by this member; you can delete it`,
    ];
  }
  throw storageError(
    'foreign',
    `${member} contains etcd data; to convert it, run \`conclavectl migrate --from-data-dir ${path.dirname(member)} ` +
      '--data-dir NEW`',
  );
}

/** Returns the path of an etcd file in the directory, or null. */
function findEtcdData(member: string): string | null {
  const paths = ['wal', path.join('snap', 'db')].map((name) => path.join(member, name));
  const isOurLog = (logDirectory: string): boolean =>
    isSamePath(recordedLogDirectory(member), logDirectory);
  return (
    paths.find((logDirectory) => fs.existsSync(logDirectory) && !isOurLog(logDirectory)) ?? null
  );
}
