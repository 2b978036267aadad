/**
 * The files of a member directory over which an older copy of itself may have been written, as
 * kubeadm does after a failed upgrade. The copy replaces `current` and RocksDB's `CURRENT`. Later
 * manifests and tables have other names, so they survive until RocksDB opens the state and deletes
 * them. A clean shutdown leaves a file whose name has the commit index, and that survives too.
 *
 * Only `switchTo` changes which files the member uses. A crash before it leaves the directory mixed.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { BlobStore } from '@conclave/base';
import { cloneFiles } from '../files/clone-files.js';
import { defaultLogDirectory } from '../log/log-directory.js';
import { encodeCurrent } from './member-files.js';
import type { MemberLayout } from './member-layout.js';
import { type StateVersion, belongsTo, numbered } from './state-versions.js';
import { renameDurablySync, writeFileDurablySync } from '../files/durable-file.js';

export const STOP_MARK = 'stopped';

/** Files that are never modified once the member has switched, so that a hard link preserves them. */
const IMMUTABLE = /^(\d+\.(sst|blob)|[0-9a-f]{16}(\.log)?)$/;

export class MixedDirectory {
  readonly member: string;
  readonly layout: MemberLayout;

  constructor(dataDirectory: string, layout: MemberLayout) {
    this.member = path.resolve(dataDirectory, 'member');
    this.layout = layout;
  }

  /** Describes why the state must be from two points in time, or returns null. */
  get evidence(): string | null {
    const directory = path.join(this.member, `state-${this.layout.current.stateNumber}`);
    const file = path.join(directory, 'CURRENT');
    const text = fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
    const manifests = numbered(directory, 'MANIFEST');
    const current = manifests.find(({ name }) => text === `${name}\n`)?.number ?? Infinity;
    // RocksDB opens a database by writing a manifest, `CURRENT` and an options file, in this order and
    // with increasing numbers. A manifest without a later options file is thus the result of a crash.
    const options = Math.max(...numbered(directory, 'OPTIONS').map(({ number }) => number));
    const later = manifests.find(({ number }) => number > current && number < options);
    return later === undefined ? null : `${file} is older than ${later.name}`;
  }

  /** The highest commit index at which the member has stopped cleanly, or 0. */
  get stoppedIndex(): number {
    return numbered(this.member, STOP_MARK)[0]?.number ?? 0;
  }

  /** Whether the member ran after the copy was taken, and the copy then replaced its log. */
  get isLogOverwritten(): boolean {
    const log = this.layout.logDirectory;
    const isInside = log === defaultLogDirectory(this.member) && fs.lstatSync(log).isDirectory();
    return isInside && this.evidence !== null;
  }

  /** The members that have ever connected to this one. */
  get knownPeerIds(): bigint[] {
    const file = path.join(this.member, 'peers', 'known');
    const text = fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
    return [...text.matchAll(/^([\da-f]{1,16}) /gm)].map(([, id]) => BigInt(`0x${id}`));
  }

  /**
   * Preserves the states and the log in `member.SUFFIX`, and returns its path. A log in its own
   * directory is preserved in a subdirectory of that name.
   */
  preserve(suffix: string): string {
    const target = `${this.member}.${suffix}`;
    cloneFiles(this.member, target, IMMUTABLE, (name) => name === 'identity' || name === 'current');
    for (const { name } of numbered(this.member, 'state'))
      cloneFiles(path.join(this.member, name), path.join(target, name), IMMUTABLE);
    const isDefault = this.layout.logDirectory === defaultLogDirectory(this.member);
    cloneFiles(
      this.layout.logDirectory,
      isDefault
        ? defaultLogDirectory(target)
        : path.join(this.layout.logDirectory, path.basename(target)),
      IMMUTABLE,
    );
    return target;
  }

  /** Atomically makes a version of a state and a new log the current ones. The caller holds the lock. */
  switchTo(
    { directory, manifest }: Required<StateVersion>,
    firstSegment: number,
    files: BlobStore,
  ): void {
    const staged = path.join(this.member, 'checkpoint-1');
    fs.rmSync(staged, { recursive: true, force: true });
    cloneFiles(directory, staged, IMMUTABLE, (name) => belongsTo(manifest, name));
    writeFileDurablySync(path.join(staged, 'CURRENT'), `${manifest}\n`);
    const numbers = ['state', 'incoming'].flatMap((kind) => numbered(this.member, kind));
    const stateNumber = Math.max(...numbers.map(({ number }) => number)) + 1;
    renameDurablySync(staged, path.join(this.member, `state-${stateNumber}`));
    files.replaceSync('current', encodeCurrent({ stateNumber, firstSegment }));
  }
}
