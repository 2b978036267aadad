/** Reads the contents of a member's data directory. It takes no lock and modifies none of the member's files. */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { ConclaveError, type Index, isDamage } from '@conclave/base';
import { FIRST_SEGMENT, dumpLog, LogRemains, readLogIdentity, salvageLog } from '@conclave/log';
import { type Contents, readContents } from '@conclave/recovery';
import { PROGRESS_KEY } from '@conclave/snapshot';
import { type StateSummary, readStateSummary } from '@conclave/statemachine';
import { FrozenLogDisk } from './frozen-log-disk.js';
import { type StateVersion, withStateCopy } from '../member/state-versions.js';
import { readRemainingFilesSync } from '../member/member-files.js';
import { recordedLogDirectory } from '../log/log-directory.js';
import { hasCurrentFormat } from '../rocksdb/state-format.js';
import { findDamagedFiles } from './verify-directory.js';

/** A running member may replace its log between two reads. */
const ATTEMPTS = 3;

export interface ReadOptions {
  readonly scratch?: string | undefined;
  /** The value of `--wal-dir`, which finds the log if the record of its place is lost. */
  readonly walDir?: string | null | undefined;
}

/** Reads as much as damage permits. Throws on any other error, which shows nothing about the data. */
export async function readDirectory(dataDir: string, options: ReadOptions = {}): Promise<Contents> {
  for (let left = ATTEMPTS - 1; ; left--) {
    const contents = await readOnce(dataDir, options);
    if (contents.damage === null || left === 0) return contents;
  }
}

async function readOnce(dataDir: string, { scratch, walDir }: ReadOptions): Promise<Contents> {
  const files = readRemainingFilesSync(dataDir, walDir);
  const { firstSegment = FIRST_SEGMENT, state: directory, logDirectory } = files;
  const read = async (): Promise<StateSummary | string> =>
    directory ? readState({ directory }, scratch) : 'the state is missing';
  const state = await read();
  const fileDamage = await findFileDamage(dataDir, directory);
  const disk = fs.existsSync(logDirectory) ? new FrozenLogDisk(logDirectory) : null;
  try {
    const identity = files.identity ?? (disk && readLogIdentity(disk));
    let isOtherLog = false;
    const contents = readContents(state, (visit) => {
      if (!identity || !disk)
        return { commit: 0, term: 0, damage: `the WAL was not found in ${logDirectory}` };
      const log = dumpLog(disk, identity, firstSegment, visit);
      const isRepairable =
        !log.ok && (isDamage(log) || log.code === 'disk') && typeof state !== 'string';
      const salvaged = isRepairable && salvageLog(disk, identity, firstSegment, state);
      if (salvaged) {
        // The next start repairs the log. The state's last entry supersedes those visited so far.
        visit({ index: state.index, term: state.term, type: 0, data: new Uint8Array(0) });
        for (const entry of salvaged.entries()) visit(entry);
        return { ...salvaged.hardState, damage: null };
      }
      isOtherLog = !log.ok && log.code === 'other-member';
      return { ...log, damage: log.ok ? findMismatch(state, log) : messageOfDamage(log) };
    });
    const damage = contents.damage ?? fileDamage;
    if (damage === null || !identity || isOtherLog || typeof state === 'string')
      return { ...contents, damage };
    if (contents.damage === null)
      return withSalvage({ ...contents, damage }, { identity, part: 'files' });
    const entries = disk ? new LogRemains(disk, identity, firstSegment, state).entries : [];
    // The first scan has changed the members of `state`.
    const remains = readContents(await read(), (visit) => {
      entries.forEach(visit);
      return { commit: 0, term: 0, damage };
    });
    return withSalvage({ ...remains, committed: contents.committed }, { identity, part: 'log' });
  } finally {
    disk?.closeSync();
  }
}

/** A state that was never flushed does not list its member. */
function withSalvage(contents: Contents, salvage: NonNullable<Contents['salvage']>): Contents {
  const isListed = contents.members.some(({ id }) => id === salvage.identity.memberId);
  return isListed ? { ...contents, salvage } : contents;
}

async function findFileDamage(dataDir: string, state: string | undefined): Promise<string | null> {
  const [damage] = (await findDamagedFiles(dataDir)).values();
  try {
    recordedLogDirectory(path.join(dataDir, 'member'));
    if (state !== undefined) await hasCurrentFormat(state);
    return damage?.message ?? null;
  } catch (error) {
    return messageOfDamage(error as ConclaveError);
  }
}

function findMismatch(
  state: StateSummary | string,
  { cutIndex, lastIndex }: { readonly cutIndex: Index; readonly lastIndex: Index },
): string | null {
  if (typeof state === 'string' || (cutIndex <= state.index && state.index <= lastIndex))
    return null;
  return `the state and the WAL do not match: applied index ${state.index}, WAL range (${cutIndex}, ${lastIndex}]`;
}

/** Returns the reason if the state is damaged. */
export function readState(
  version: StateVersion,
  scratch = newScratch(),
): Promise<StateSummary | string> {
  const summary = withStateCopy(
    version,
    scratch,
    (reader) =>
      new Promise<StateSummary>((resolve, reject) => {
        reader.get([PROGRESS_KEY], (failure, [progress]) => {
          if (failure !== null) return reject(new ConclaveError(failure.code, failure.message));
          if (progress) return reject(new ConclaveError('missing', 'the snapshot is incomplete'));
          readStateSummary(
            reader,
            (error, state) =>
              state ? resolve(state) : reject(new Error(`cannot load the state: ${error}`)),
            true,
          );
        });
      }),
  );
  return summary.catch(messageOfDamage);
}

/** Throws unless the error is damage. An I/O error or a newer format is no reason to skip data. */
export function messageOfDamage(error: {
  readonly code: string;
  readonly message: string;
}): string {
  if (isDamage(error) || error.code === 'other-member') return error.message;
  throw error instanceof Error ? error : new ConclaveError(error.code, error.message);
}

function newScratch(): string {
  return path.join(tmpdir(), `conclave-state-${randomUUID()}`);
}
