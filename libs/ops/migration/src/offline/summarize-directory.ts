/** Describes a member's data directory. It takes no lock and modifies nothing there. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { type DataSummary, FORCE_RECORD } from '@conclave/member';
import { type StateSummary, readStateSummary } from '@conclave/statemachine';
import { RocksEngine, readMemberFilesSync } from '@conclave/storage';
import { readMemberLog } from './read-member-log.js';

/** RocksDB never modifies these files. */
const IMMUTABLE = /^\d+\.(sst|blob)$/;

/** Throws if the directory is damaged or is not a member's. */
export async function summarizeDirectory(directory: string): Promise<DataSummary> {
  const dataDir = path.resolve(directory);
  const { identity, current } = readMemberFilesSync(dataDir);
  const state = await readState(path.join(dataDir, 'member', `state-${current.stateNumber}`));
  let { index: lastIndex, term: lastTerm, index: commitIndex } = state;
  const range = { dataDir, from: lastIndex + 1, to: Number.MAX_SAFE_INTEGER, all: false };
  const error = readMemberLog(
    range,
    (entry) => {
      if (entry.index !== lastIndex + 1) throw new Error('the WAL does not continue the state');
      state.follow(entry);
      [lastIndex, lastTerm] = [entry.index, entry.term];
    },
    (commit) => (commitIndex = Math.max(commitIndex, commit)),
  );
  if (error !== null) throw new Error(error);
  const { members, epochs } = state;
  const hasForceRecord = fs.existsSync(path.join(dataDir, 'member', FORCE_RECORD));
  return {
    ...identity,
    dataDir,
    lastIndex,
    lastTerm,
    commitIndex,
    epochs,
    members,
    hasForceRecord,
  };
}

/** RocksDB writes to every database that it opens, so it opens a directory of copies and links. */
async function readState(directory: string): Promise<StateSummary> {
  const scratch = fs.mkdtempSync(path.join(tmpdir(), 'conclave-state-'));
  try {
    for (const name of fs.readdirSync(directory)) {
      const [source, target] = [path.join(directory, name), path.join(scratch, name)];
      if (IMMUTABLE.test(name)) fs.symlinkSync(source, target);
      else if (!/\.log$|^LO(G|CK)/.test(name)) fs.writeFileSync(target, fs.readFileSync(source));
    }
    const engine = await RocksEngine.open(scratch, undefined, { memoryBytes: 0 });
    return await new Promise((resolve, reject) => {
      readStateSummary(engine, (failure, summary) => {
        engine.close(() => (summary === null ? reject(new Error(`${failure}`)) : resolve(summary)));
      });
    });
  } catch (error) {
    throw new Error((error as Error).message.replaceAll(scratch, directory), { cause: error });
  } finally {
    fs.rmSync(scratch, { recursive: true, force: true });
  }
}
