/** Reads the contents of a member's data directory. It takes no lock and modifies none of the member's files. */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { ConclaveError, isDamage } from '@conclave/base';
import { FIRST_SEGMENT, dumpLog, salvageLog } from '@conclave/log';
import { type Contents, type LogScan, damageOf, readContents } from '@conclave/member';
import { PROGRESS_KEY } from '@conclave/snapshot';
import { type StateSummary, readStateSummary } from '@conclave/statemachine';
import { FrozenLogDisk } from './frozen-log-disk.js';
import { type StateVersion, withStateCopy } from '../member/state-versions.js';
import { readRemainingFilesSync } from '../member/member-files.js';

/** A running member may replace its log between two reads. */
const ATTEMPTS = 3;

/** Reads as much as damage permits. Throws on any other error, which shows nothing about the data. */
export async function readDirectory(dataDir: string, scratch = newScratch()): Promise<Contents> {
  for (let left = ATTEMPTS - 1; ; left--) {
    const {
      identity,
      firstSegment = FIRST_SEGMENT,
      state,
      logDirectory,
    } = readRemainingFilesSync(dataDir);
    const summary = state ? await readState({ directory: state }, scratch) : 'the state is missing';
    const scan: LogScan = (visit) => {
      if (!identity || !fs.existsSync(logDirectory))
        return { commit: 0, term: 0, damage: 'the WAL cannot be read' };
      const disk = new FrozenLogDisk(logDirectory);
      try {
        const result = dumpLog(disk, identity, firstSegment, visit);
        const isRepairable = !result.ok && isDamage(result) && typeof summary !== 'string';
        const salvaged = isRepairable && salvageLog(disk, identity, firstSegment, summary);
        if (salvaged) {
          // The next start repairs the log. The state's last entry supersedes those visited so far.
          visit({ index: summary.index, term: summary.term, type: 0, data: new Uint8Array(0) });
          for (const entry of salvaged.entries()) visit(entry);
          return { ...salvaged.hardState, damage: null };
        }
        return { ...result, damage: result.ok ? null : messageOfDamage(result) };
      } finally {
        disk.closeSync();
      }
    };
    const contents = readContents(summary, scan);
    if (contents.damage === null || left === 0) return contents;
  }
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
          readStateSummary(reader, (error, state) =>
            state ? resolve(state) : reject(new Error(`cannot load the state: ${error}`)),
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
  if (damageOf(error) !== null || error.code === 'other-member') return error.message;
  throw error instanceof Error ? error : new ConclaveError(error.code, error.message);
}

function newScratch(): string {
  return path.join(tmpdir(), `conclave-state-${randomUUID()}`);
}
