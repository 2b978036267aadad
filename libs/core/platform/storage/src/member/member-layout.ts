/**
 * Reads which files a data directory has, without a lock and without changing it.
 *
 * An unfinished bootstrap counts as empty. Otherwise, a directory with data but no identity, or with
 * an identity but missing data, is rejected, because a member that has lost its votes must not vote.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { REPLACE_MEMBER_ADVICE } from '@conclave/base';
import { isSamePath, rejectBrokenLink } from '../files/make-directory.js';
import { rejectMissingVolume } from '../files/missing-volume.js';
import { checkNewLogDirectory, findLog, recordedLogDirectory } from '../log/log-directory.js';
import { storageError } from '../storage-error.js';
import { readMemberFilesSync } from './member-files.js';

/** The subdirectory in which a restore builds the member before moving it into place. */
export const RESTORING = 'restoring';

export type MemberLayout = ReturnType<typeof readMemberFilesSync>;

/** Reports whether the directory contains a bootstrapped member. */
export function holdsMember(directory: string): boolean {
  return fs.existsSync(path.join(directory, 'member', 'identity'));
}

/** Reports whether the directory contains etcd's data and no Conclave member. */
export function holdsEtcd(directory: string): boolean {
  return !holdsMember(directory) && findEtcdData(path.join(directory, 'member')) !== null;
}

/** Throws unless a member can use the directory, which may not exist. Returns warnings. */
export function checkDataDirectory(directory: string): readonly string[] {
  const member = path.join(directory, 'member');
  rejectNestedDirectory(directory);
  for (const name of ['raft', 'log', 'lock', 'snap']) rejectBrokenLink(path.join(member, name));
  rejectMissingVolume(directory, 'data');
  rejectUnfinishedRestore(directory);
  return checkForEtcdData(member);
}

/** Returns null if the directory has no member. `walDir` is `--wal-dir`. */
export function readMemberLayout(directory: string, walDir: string | null): MemberLayout | null {
  const member = path.join(directory, 'member');
  const all = fs.existsSync(member) ? fs.readdirSync(member).sort() : [];
  const names = all.filter((name) => name !== 'lock' && !name.endsWith('.tmp'));
  if (!names.includes('identity')) {
    if (!names.includes('birth') && names.some((name) => name !== 'join')) {
      throw storageError(
        'missing',
        `identity ${path.join(member, 'identity')} is missing, but the directory contains ` +
          `${names.join(', ')}; restore the file if you can; ${REPLACE_MEMBER_ADVICE}`,
      );
    }
    if (walDir !== null) checkNewLogDirectory(member, walDir);
    return null;
  }
  const files = readMemberFilesSync(directory);
  const state = `state-${files.current.stateNumber}`;
  if (!names.includes(state))
    throw storageError('missing', `${path.join(member, state)} is missing`);
  return { ...files, logDirectory: findLog(member, walDir) };
}

/**
 * Rejects the `member` subdirectory of existing data, where a member would start empty with the same
 * IDs. A member that already exists there still opens.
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

/** Rejects a directory in which a member would start empty with the IDs of a restored one. */
function rejectUnfinishedRestore(directory: string): void {
  const restoring = path.join(directory, RESTORING);
  if (!fs.existsSync(restoring)) return;
  const isMoved = fs.existsSync(path.join(directory, 'member', 'current'));
  if (isMoved && fs.readdirSync(restoring).length === 0) return;
  throw storageError(
    'unfinished',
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
