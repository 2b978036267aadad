/**
 * Converts a data directory that `etcdutl snapshot restore` created into a member's, in place.
 *
 * Such a directory has never been part of a running cluster, so every member can convert its own copy and
 * all start with the same state. The cluster ID, member IDs and peer URLs are those in etcd's WAL.
 *
 *     1. rename  member                  -> member.etcd-converting
 *     2. create  member                  (an ordinary first start, which restarts if it is interrupted)
 *     3. rename  member.etcd-converting  -> member.etcd
 *
 * After a crash, `member.etcd-converting` makes the next start resume at step 2 or 3. etcd's files are only
 * read and renamed. A WAL in a separate `--wal-dir` stays there, next to the member's log.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { KnownPeer } from '@conclave/recovery';
import {
  MemberDirectory,
  NODE_FS,
  holdsEtcd,
  holdsMember,
  syncDirectorySync,
} from '@conclave/storage';
import { WalConfChange } from '@conclave/wire';
import { ConfChangeType, type EtcdPaths } from '../etcd-files/data-directory.js';
import { EtcdEntryType } from '../etcd-files/logged-request.js';
import { lockDirectory } from '../etcd-files/open-database.js';
import { EtcdWal } from '../etcd-files/wal.js';
import { NO_PROGRESS } from '../progress-reporter.js';
import { type NewCluster, type NewMemberReport, fillMember } from './new-member.js';
import { EtcdSnapshot } from './restore-snapshot.js';

const CONVERTING = 'member.etcd-converting';
const RETAINED = 'member.etcd';

export interface Conversion extends NewMemberReport {
  /** The directory that now holds etcd's files. */
  readonly retained: string;
  /** Names the kinds of state in a Conclave backup that were not converted. */
  readonly omitted: readonly string[];
}

/**
 * Returns null if there is nothing to convert, which includes the directory of an etcd that has run.
 * `onStart` is called before the data is read. Throws an Error for the operator.
 */
export async function convertRestoredDirectory(
  paths: EtcdPaths,
  onStart: () => void,
): Promise<Conversion | null> {
  const dataDir = path.resolve(paths.dataDir);
  if (!holdsEtcd(dataDir) && !fs.existsSync(path.join(dataDir, CONVERTING))) return null;
  const walDir = paths.walDir === null ? null : path.resolve(paths.walDir);
  const unlock = lockDirectory(dataDir);
  try {
    return await convert({ dataDir, walDir }, onStart);
  } finally {
    unlock();
  }
}

/**
 * Reports whether `convertRestoredDirectory` has work to do. It changes nothing, and throws if an
 * interrupted conversion cannot be resumed.
 */
export async function needsConversion({ dataDir, walDir }: EtcdPaths): Promise<boolean> {
  const paths = { dataDir: path.resolve(dataDir), walDir: walDir && path.resolve(walDir) };
  if (holdsMember(dataDir)) return fs.existsSync(path.join(dataDir, CONVERTING));
  return (await findSource(paths)) !== null;
}

async function findSource(paths: EtcdPaths): Promise<{ from: string; cluster: NewCluster } | null> {
  const member = path.join(paths.dataDir, 'member');
  const converting = path.join(paths.dataDir, CONVERTING);
  const isInterrupted = fs.existsSync(converting);
  // A restore script may have put a new `member` in place after an interrupted conversion.
  const from = isInterrupted && !fs.existsSync(databaseIn(member)) ? converting : member;
  if (!fs.existsSync(databaseIn(from)) || fs.lstatSync(from).isSymbolicLink()) return null;
  const cluster = await readRestoredCluster(walIn(from, paths));
  if (cluster === null) {
    if (from === member) return null;
    throw new Error(
      `cannot resume the conversion of ${converting}: ${walIn(from, paths)} does not hold the WAL that ` +
        'etcdutl wrote. Start with the same --wal-dir as before',
    );
  }
  return { from, cluster };
}

async function convert(paths: EtcdPaths, onStart: () => void): Promise<Conversion | null> {
  const { dataDir } = paths;
  const member = path.join(dataDir, 'member');
  const converting = path.join(dataDir, CONVERTING);
  const isInterrupted = fs.existsSync(converting);
  if (holdsMember(dataDir)) {
    if (isInterrupted) retain(dataDir);
    return null;
  }
  const found = await findSource(paths);
  if (found === null) return null;
  const { from, cluster } = found;
  const file = databaseIn(from);
  const source = await EtcdSnapshot.open({ file, skipHashCheck: true }, NO_PROGRESS);
  try {
    onStart();
    const omitted = await source.omittedState();
    if (from === member) {
      if (isInterrupted) retain(dataDir);
      fs.renameSync(member, converting);
      syncDirectorySync(NODE_FS, dataDir);
    }
    const report = await createMember(paths, source, cluster);
    return { ...report, omitted, retained: retain(dataDir) };
  } finally {
    source.close();
  }
}

async function createMember(
  { dataDir, walDir }: EtcdPaths,
  source: EtcdSnapshot,
  cluster: NewCluster,
): Promise<NewMemberReport> {
  const member = path.join(dataDir, 'member');
  try {
    // With `--wal-dir DATA/member/wal`, an interrupted attempt can leave a directory that looks like etcd's.
    if (walDir === path.join(member, 'wal') && !EtcdWal.isIn(walDir)) {
      fs.rmSync(walDir, { recursive: true, force: true });
    }
    const home = await MemberDirectory.open(dataDir, walDir);
    try {
      return await fillMember(home, source, cluster, NO_PROGRESS);
    } finally {
      await home.close();
    }
  } catch (error) {
    throw new Error(
      `cannot convert the restored etcd data in ${dataDir}: ${(error as Error).message}. etcd's files are ` +
        `unchanged in ${path.join(dataDir, CONVERTING)}. Start the member again to retry, or replace ` +
        `${member} with that directory to return to etcd`,
      { cause: error },
    );
  }
}

function databaseIn(member: string): string {
  return path.join(member, 'snap', 'db');
}

/** A `--wal-dir` inside `member` is renamed along with it. */
function walIn(from: string, { dataDir, walDir }: EtcdPaths): string {
  if (walDir === null) return path.join(from, 'wal');
  const relative = path.relative(path.join(dataDir, 'member'), walDir);
  return relative.startsWith('..') ? walDir : path.join(from, relative);
}

/** Gives etcd's files their final name, without replacing those of an earlier restore. */
function retain(dataDir: string): string {
  const names = new Set(fs.readdirSync(dataDir));
  let name = RETAINED;
  for (let n = 2; names.has(name); n++) name = `${RETAINED}.${n}`;
  fs.renameSync(path.join(dataDir, CONVERTING), path.join(dataDir, name));
  syncDirectorySync(NODE_FS, dataDir);
  return path.join(dataDir, name);
}

/**
 * A restore writes one WAL file with an entry for each member, all in term 1, and a snapshot record at the
 * last entry. A cluster that etcd bootstraps has no such record, and an election adds an entry.
 */
async function readRestoredCluster(directory: string): Promise<NewCluster | null> {
  if (EtcdWal.filesIn(directory).length !== 1) return null;
  const wal = await EtcdWal.read(directory, NO_PROGRESS.show);
  try {
    if (wal.first !== 1 || wal.snapshot?.index !== wal.last) return null;
    const members: KnownPeer[] = [];
    for (let index = 1; index <= wal.last; index++) {
      const { type, term, data } = wal.entry(index);
      const added = type === EtcdEntryType.CONF_CHANGE && term === 1 ? addedMember(data) : null;
      if (added === null) return null;
      members.push(added);
    }
    const { clusterID: clusterId, nodeID: memberId } = wal.owner;
    if (!members.some(({ id }) => id === memberId)) return null;
    return { clusterId, memberId, members, bumpRevision: 0, revisionGap: 'off' };
  } finally {
    wal.close();
  }
}

function addedMember(data: Uint8Array): KnownPeer | null {
  const { type, nodeID, context } = WalConfChange.decode(data);
  if (type !== ConfChangeType.ADD_NODE) return null;
  const { name = '', peerURLs } = JSON.parse(Buffer.from(context).toString()) as Partial<KnownPeer>;
  return Array.isArray(peerURLs) ? { id: nodeID, name, peerURLs } : null;
}
