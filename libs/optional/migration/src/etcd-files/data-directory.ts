/**
 * Reads the data directory of a stopped etcd: its latest complete state, and the WAL entries that
 * follow it. Nothing is modified.
 *
 * The latest state is `member/snap/db`, unless the member had received a snapshot that it had not
 * yet installed (`<index>.snap.db`). The state records its last applied index.
 *
 * An entry is committed if the member's WAL records it as committed. For the only voter of a
 * cluster, every entry is committed, because etcd acknowledges a write before it records the commit
 * index.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type Index, toByteString } from '@conclave/base';
import { type EtcdDatabase, type Progress } from '@conclave/storage';
import { WalConfChange } from '@conclave/wire';
import { EtcdEntryType } from './logged-request.js';
import { openDatabase } from './open-database.js';
import { type EtcdRaftSnapshot, clusterVersion, latestRaftSnapshot } from '../replay/v2-keys.js';
import { EtcdWal } from './wal.js';

export const ConfChangeType = { ADD_NODE: 0, REMOVE_NODE: 1, ADD_LEARNER: 3 } as const;

export interface EtcdPaths {
  /** The parent of `member/`. */
  readonly dataDir: string;
  /** Null unless etcd was started with `--wal-dir`. */
  readonly walDir: string | null;
}

export class EtcdDirectory {
  /** Null for etcd 2, which has only v2 keys. */
  readonly database: EtcdDatabase | null;
  readonly wal: EtcdWal;
  /** The Raft snapshot with the v2 keys, from which the WAL continues. */
  readonly saved: EtcdRaftSnapshot | null;
  /** The index of the last entry that the database contains. */
  readonly applied: Index;
  /** The index of the last entry that this directory shows to be committed. */
  readonly committed: Index;
  /** Whether this member is the only voter, as of the last committed entry. */
  readonly isSingleMember: boolean;

  private constructor(parts: Omit<EtcdDirectory, 'close'>) {
    this.database = parts.database;
    this.wal = parts.wal;
    this.saved = parts.saved;
    this.applied = parts.applied;
    this.committed = parts.committed;
    this.isSingleMember = parts.isSingleMember;
  }

  /** Error messages are meant for the operator. */
  static async open({ dataDir, walDir }: EtcdPaths, onProgress: Progress): Promise<EtcdDirectory> {
    const snap = path.join(dataDir, 'member', 'snap');
    const file = path.join(snap, 'db');
    const walPath = walDir ?? path.join(dataDir, 'member', 'wal');
    requireEtcdDirectory(dataDir);
    if (!EtcdWal.isIn(walPath)) {
      throw new Error(
        `no WAL found in ${walPath}; if etcd was started with --wal-dir, pass the same flag to this command`,
      );
    }
    let database = fs.existsSync(file) ? openDatabase(file) : null;
    let wal: EtcdWal | null = null;
    try {
      // The lock on the database guarantees that no etcd is writing the WAL.
      wal = await EtcdWal.read(walPath, onProgress);
      const saved = latestRaftSnapshot(snap, wal);
      if (database === null) {
        const end = committedEnd(new Set(saved?.voters), wal, saved?.index ?? 0);
        rejectMissingDatabase(file, saved, wal, end.committed);
        return new EtcdDirectory({ database, wal, saved, applied: end.committed, ...end });
      }
      database = await latestDatabase(database, snap, wal);
      const applied = await appliedBy(database);
      rejectGap(wal, applied);
      const voters = withoutStaleVoters(await votersOf(database), saved, wal, applied);
      const end = committedEnd(voters, wal, applied);
      return new EtcdDirectory({ database, wal, saved, applied, ...end });
    } catch (error) {
      database?.close();
      wal?.close();
      throw error;
    }
  }

  close(): void {
    this.database?.close();
    this.wal.close();
  }
}

/** Explains the common mistakes if `dataDir` is not an etcd data directory. */
function requireEtcdDirectory(dataDir: string): void {
  const has = (...names: string[]): boolean => fs.existsSync(path.join(dataDir, ...names));
  if (!has()) throw new Error(`${dataDir} does not exist`);
  if (has('member', 'identity')) {
    throw new Error(`${dataDir} is already a Conclave data directory; start conclave-node on it`);
  }
  if (has('member')) return;
  const above = has('snap') || has('wal') ? '; specify its parent directory' : '';
  throw new Error(
    `${dataDir} is not an etcd data directory: it has no "member" subdirectory${above}`,
  );
}

/**
 * Returns `database`, or else the newer snapshot that the member had received but not yet
 * installed.
 */
async function latestDatabase(
  database: EtcdDatabase,
  snap: string,
  wal: EtcdWal,
): Promise<EtcdDatabase> {
  const applied = await appliedBy(database);
  const { snapshot } = wal;
  if (snapshot === null || snapshot.index <= applied) return database;
  const received = path.join(snap, `${snapshot.index.toString(16).padStart(16, '0')}.snap.db`);
  if (!fs.existsSync(received)) {
    throw database.error(
      `the database is at index ${applied}, but the WAL continues from a snapshot at index ` +
        `${snapshot.index}, and ${received} is missing`,
    );
  }
  const newer = openDatabase(received);
  database.close();
  return newer;
}

function appliedBy(database: EtcdDatabase): Promise<Index> {
  return database.number('meta', 'consistent_index');
}

/** An etcd 3 directory that has lost its database must not be mistaken for an etcd 2 directory. */
function rejectMissingDatabase(
  file: string,
  saved: EtcdRaftSnapshot | null,
  wal: EtcdWal,
  committed: Index,
): void {
  const version = clusterVersion(saved, wal, committed);
  if (version === '' || version.startsWith('2.')) return;
  throw new Error(`${file} is missing; etcd ${version} stores its keys in this file`);
}

function rejectGap(wal: EtcdWal, applied: Index): void {
  if (wal.first <= applied + 1 || wal.last <= applied) return;
  throw new Error(
    `cannot use ${wal.directory}: entries ${applied + 1} to ${wal.first - 1} are missing between the ` +
      'database and the WAL',
  );
}

/** `voters` is the configuration at index `from`, and is updated in place. */
function committedEnd(
  voters: Set<bigint>,
  wal: EtcdWal,
  from: Index,
): Pick<EtcdDirectory, 'committed' | 'isSingleMember'> {
  const recorded = Math.max(from, Math.min(wal.commit, wal.last));
  for (let index = from + 1; index <= recorded; index++) changeVoters(voters, wal, index);
  let committed = recorded;
  while (committed < wal.last && isOnlyVoter(voters, wal)) {
    committed++;
    changeVoters(voters, wal, committed);
  }
  return { committed, isSingleMember: isOnlyVoter(voters, wal) };
}

/**
 * A restore by etcd 3.4 leaves the old cluster's members in the database and does not add the new ones, so
 * the Raft snapshot determines the voters. The database only confirms the additions after that snapshot,
 * since etcd may have rejected them.
 */
function withoutStaleVoters(
  stored: Set<bigint>,
  saved: EtcdRaftSnapshot | null,
  wal: EtcdWal,
  applied: Index,
): Set<bigint> {
  if (saved === null || saved.index > applied) return stored;
  const voters = new Set(saved.voters);
  for (let index = saved.index + 1; index <= Math.min(applied, wal.last); index++) {
    changeVoters(voters, wal, index);
  }
  return new Set([...voters].filter((id) => stored.has(id) || saved.voters.includes(id)));
}

function isOnlyVoter(voters: ReadonlySet<bigint>, wal: EtcdWal): boolean {
  return voters.size === 1 && voters.has(wal.owner.nodeID);
}

/** Returns the voters as of the database's last entry. */
async function votersOf(database: EtcdDatabase): Promise<Set<bigint>> {
  const voters = new Set<bigint>();
  for await (const rows of database.rows('members')) {
    for (const { key, value } of rows) {
      const member = parseMember(value);
      const id = toByteString(key);
      if (member === null || !/^[0-9a-f]{1,16}$/.test(id)) {
        throw database.error('the database is corrupt: invalid member record');
      }
      if (member.isLearner !== true) voters.add(BigInt(`0x${id}`));
    }
  }
  return voters;
}

function parseMember(value: Uint8Array): { readonly isLearner?: unknown } | null {
  try {
    const member = JSON.parse(Buffer.from(value).toString()) as unknown;
    return typeof member === 'object' ? member : null;
  } catch {
    return null;
  }
}

function changeVoters(voters: Set<bigint>, wal: EtcdWal, index: Index): void {
  const entry = wal.entry(index);
  if (entry.type !== EtcdEntryType.CONF_CHANGE) return;
  const { type, nodeID } = WalConfChange.decode(entry.data);
  if (type === ConfChangeType.ADD_NODE) voters.add(nodeID);
  if (type === ConfChangeType.REMOVE_NODE || type === ConfChangeType.ADD_LEARNER) {
    voters.delete(nodeID);
  }
}
