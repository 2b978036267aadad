/**
 * Implements `StartupDisk.salvage`. The caller holds the lock, and has copied the directory aside.
 *
 * The new log is written beside the old one, and the small files are repaired only afterwards. After a crash,
 * the directory is therefore either recovered, or still damaged and as readable as before.
 */
import * as path from 'node:path';
import { assertDefined } from '@conclave/base';
import { FIRST_SEGMENT, LogRemains, readLogIdentity } from '@conclave/log';
import type { StartupDisk } from '@conclave/member';
import { removeDurablySync, syncParentSync } from '../files/durable-file.js';
import { makeDirectory } from '../files/make-directory.js';
import { FileLogDisk } from '../log/file-log-disk.js';
import type { MemberDirectory } from '../member/member-directory.js';
import { encodeCurrent, encodeIdentity, readRemainingFilesSync } from '../member/member-files.js';
import { STOP_MARK } from '../member/mixed-directory.js';
import { numbered } from '../member/state-versions.js';
import { repairFormatFile } from '../rocksdb/state-format.js';
import { storageError } from '../storage-error.js';
import { type ReadOptions, readState } from './read-directory.js';
import { findDamagedFiles } from './verify-directory.js';

export async function salvageDirectory(
  home: MemberDirectory,
  { scratch, walDir }: ReadOptions,
  finish: Parameters<StartupDisk['salvage']>[0],
): Promise<void> {
  const member = path.join(home.path, 'member');
  const files = readRemainingFilesSync(home.path, walDir);
  const directory = assertDefined(files.state, 'salvage: the state exists');
  const state = await readState({ directory }, scratch);
  if (typeof state === 'string') throw storageError('corrupt', state);
  makeDirectory(files.logDirectory);
  syncParentSync(files.logDirectory);
  const disk = new FileLogDisk(files.logDirectory);
  try {
    const identity = assertDefined(files.identity ?? readLogIdentity(disk), 'salvage: an identity');
    const log = new LogRemains(disk, identity, files.firstSegment ?? FIRST_SEGMENT, state);
    // A log that ends before the last shutdown would look like an older copy.
    for (const { name } of numbered(member, STOP_MARK)) removeDurablySync(path.join(member, name));
    const firstSegment = log.writeSync(finish(log.term + 1, log.lastIndex + 1));
    const stateNumber = Number(directory.split('-').at(-1));
    home.files.replaceSync('current', encodeCurrent({ stateNumber, firstSegment }));
    if (files.identity === undefined) home.files.replaceSync('identity', encodeIdentity(identity));
  } finally {
    await new Promise((closed) => disk.close(closed));
  }
  home.useLogDirectory(files.logDirectory);
  await repairFormatFile(directory);
  // The remaining ones describe the members that were just removed.
  for (const name of (await findDamagedFiles(home.path)).keys()) {
    removeDurablySync(path.join(member, name));
  }
}
