/**
 * The files of a member directory over which an older copy of itself may have been written, as
 * kubeadm does after a failed upgrade. The copy replaces `current` and RocksDB's `CURRENT`. Later
 * manifests and tables have other names, so they survive until RocksDB opens the state and deletes
 * them. States are therefore inspected in temporary directories of hard links.
 *
 * Only `switchTo` changes which files the member uses. A crash before it leaves the directory mixed.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { CurrentState } from '@conclave/base';
import type { FileBlobStore } from '../files/file-blob-store.js';
import { NODE_FS, syncDirectorySync } from '../files/file-system.js';
import { makeDirectory } from '../files/make-directory.js';
import { FileLogDisk } from '../log/file-log-disk.js';
import { defaultLogDirectory } from '../log/log-directory.js';
import { type Identity, encodeCurrent, encodeIdentity } from './member-files.js';

/** Files that are never modified once the member has switched, so that a hard link preserves them. */
const IMMUTABLE = /^(\d+\.(sst|blob)|[0-9a-f]{16}\.log)$/;
/** Longer than it takes to create and write a small file. */
const OVERWRITTEN_AFTER_MS = 2_000;

/** One version of a RocksDB database. */
export interface StateVersion {
  readonly directory: string;
  readonly manifest: string;
}

export class MixedDirectory {
  readonly identity: Identity;
  readonly current: CurrentState;
  /** The caller closes it. */
  readonly logDisk: FileLogDisk;
  readonly #member: string;
  readonly #log: string;
  readonly #files: FileBlobStore;
  readonly #staged: string[] = [];

  /** The caller must hold the directory's lock. */
  constructor(
    member: string,
    log: string,
    files: FileBlobStore,
    identity: Identity,
    current: CurrentState,
  ) {
    this.identity = identity;
    this.current = current;
    this.logDisk = new FileLogDisk(log);
    this.#member = member;
    this.#log = log;
    this.#files = files;
  }

  get path(): string {
    return path.dirname(this.#member);
  }

  /** Describes why a copy must have been written over the directory, or returns null. */
  get evidence(): string | null {
    const [later] = this.#laterVersions();
    if (later !== undefined) {
      return `${path.join(later.directory, 'CURRENT')} is older than ${later.manifest}`;
    }
    // Unless the member was restarted after the copy, its tables look like those of an interrupted
    // flush. The member never modifies its identity, and not every file system has a birth time.
    const file = path.join(this.#member, 'identity');
    const { birthtimeMs, mtimeMs, mtime } = fs.statSync(file);
    const isOverwritten = birthtimeMs > 0 && mtimeMs > birthtimeMs + OVERWRITTEN_AFTER_MS;
    return isOverwritten ? `${file} was overwritten at ${mtime.toISOString()}` : null;
  }

  /** Whether the member ran after the copy was taken, and the copy then replaced its log. */
  get isLogOverwritten(): boolean {
    const isInside =
      this.#log === defaultLogDirectory(this.#member) && fs.lstatSync(this.#log).isDirectory();
    return isInside && this.#laterVersions().length > 0;
  }

  /** Whether the member has ever been connected to another one. */
  get hasKnownPeers(): boolean {
    return fs.existsSync(path.join(this.#member, 'peers', 'known'));
  }

  /** Returns every version of every state. Some may be incomplete. */
  stateVersions(): StateVersion[] {
    return this.#states().flatMap((directory) =>
      numbered(directory, 'MANIFEST').map(({ name }) => ({ directory, manifest: name })),
    );
  }

  /** Returns a temporary state directory with `version`, which the next start removes at the latest. */
  stage({ directory, manifest }: StateVersion): string {
    const staged = path.join(this.#member, `checkpoint-${this.#staged.length + 1}`);
    this.#staged.push(staged);
    fs.rmSync(staged, { recursive: true, force: true });
    cloneFiles(
      directory,
      staged,
      (name) => name === manifest || !/^(MANIFEST|OPTIONS|CURRENT)/.test(name),
    );
    fs.writeFileSync(path.join(staged, 'CURRENT'), `${manifest}\n`, { mode: 0o600, flush: true });
    return staged;
  }

  removeStaged(): void {
    for (const staged of this.#staged) fs.rmSync(staged, { recursive: true, force: true });
  }

  /**
   * Preserves the states and the log in `member.SUFFIX`, and returns its path. A log in its own
   * directory is preserved in a subdirectory of that name.
   */
  preserve(suffix: string): string {
    const target = `${this.#member}.${suffix}`;
    cloneFiles(this.#member, target, (name) => name === 'identity' || name === 'current');
    for (const state of this.#states()) cloneFiles(state, path.join(target, path.basename(state)));
    const isDefault = this.#log === defaultLogDirectory(this.#member);
    cloneFiles(
      this.#log,
      isDefault ? defaultLogDirectory(target) : path.join(this.#log, path.basename(target)),
    );
    return target;
  }

  /** Atomically makes a staged state, which must be closed, and a new log the current ones. */
  switchTo(staged: string, firstSegment: number): void {
    const numbers = ['state', 'incoming'].flatMap((kind) => numbered(this.#member, kind));
    const stateNumber = Math.max(...numbers.map(({ number }) => number)) + 1;
    fs.renameSync(staged, path.join(this.#member, `state-${stateNumber}`));
    syncDirectorySync(NODE_FS, this.#member);
    this.#files.replaceSync('current', encodeCurrent({ stateNumber, firstSegment }));
    // A new file no longer counts as overwritten.
    this.#files.replaceSync('identity', encodeIdentity(this.identity));
  }

  #states(): string[] {
    return numbered(this.#member, 'state').map(({ name }) => path.join(this.#member, name));
  }

  /**
   * Returns the manifests that were once current, and are newer than `CURRENT`. RocksDB opens a
   * database by writing a manifest, `CURRENT` and an options file, in this order and with increasing
   * numbers. A manifest without a later options file is thus the result of a crash.
   */
  #laterVersions(): StateVersion[] {
    const directory = path.join(this.#member, `state-${this.current.stateNumber}`);
    const file = path.join(directory, 'CURRENT');
    const text = fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
    const manifests = numbered(directory, 'MANIFEST');
    const current = manifests.find(({ name }) => text === `${name}\n`)?.number ?? Infinity;
    const options = Math.max(...numbered(directory, 'OPTIONS').map(({ number }) => number));
    return manifests
      .filter(({ number }) => number > current && number < options)
      .map(({ name }) => ({ directory, manifest: name }));
  }
}

/** Lists the files `KIND-<number>`, highest first. */
function numbered(directory: string, kind: string): { name: string; number: number }[] {
  return fs
    .readdirSync(directory)
    .filter((name) => new RegExp(`^${kind}-\\d{1,15}$`).test(name))
    .map((name) => ({ name, number: Number(name.slice(kind.length + 1)) }))
    .sort((a, b) => b.number - a.number);
}

/** Durably links or copies files to a new directory. Subdirectories are skipped. */
function cloneFiles(
  from: string,
  to: string,
  isWanted: (name: string) => boolean = () => true,
): void {
  makeDirectory(to);
  for (const name of fs.readdirSync(from).filter(isWanted)) {
    const [source, target] = [path.join(from, name), path.join(to, name)];
    if (!fs.statSync(source).isFile()) continue;
    if (!IMMUTABLE.test(name) || !tryLink(source, target)) {
      fs.copyFileSync(source, target, fs.constants.COPYFILE_EXCL);
    }
    // `cp` does not sync the files that it writes.
    const fd = fs.openSync(target, 'r+');
    try {
      fs.fsyncSync(fd);
    } finally {
      fs.closeSync(fd);
    }
  }
  syncDirectorySync(NODE_FS, to);
  syncDirectorySync(NODE_FS, path.dirname(to));
}

/** Fails across file systems, and on some that have no hard links. */
function tryLink(source: string, target: string): boolean {
  try {
    fs.linkSync(source, target);
    return true;
  } catch {
    return false;
  }
}
