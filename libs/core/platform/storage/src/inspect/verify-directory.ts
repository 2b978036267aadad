/**
 * Verifies the small files and the state of a data directory. It takes no lock, changes nothing, and never
 * blocks the event loop. `readDirectory` adds the log, and the check that the log continues the state.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { type Damage, INTACT, type Verdict, isDamage } from '@conclave/base';
import { PEER_FILES, type VerifyData } from '@conclave/member';
import { UncachedReader } from '../files/uncached-reader.js';
import { decodeCurrent, decodeIdentity } from '../member/member-files.js';
import { NO_ROWS, type StateCheck, allRows, verifyState } from '../rocksdb/verify-state.js';

/** A check that is not urgent takes a twentieth of the time of one thread. */
const PAUSE_FACTOR = 19;

const REQUIRED_FILES = [
  { name: 'identity', decode: decodeIdentity },
  { name: 'current', decode: decodeCurrent },
];

/** Returns the damaged small files by their path in `member`. Throws on an error that is not damage. */
export async function findDamagedFiles(dataDir: string): Promise<Map<string, Damage>> {
  const found = new Map<string, Damage>();
  for (const { name, decode } of [...REQUIRED_FILES, ...PEER_FILES]) {
    const file = path.join(dataDir, 'member', name);
    try {
      decode(await fs.promises.readFile(file), file);
    } catch (thrown) {
      const error = thrown as NodeJS.ErrnoException;
      const isMissing = error.code === 'ENOENT';
      if (!isMissing && !isDamage(error)) throw error;
      if (isMissing && !REQUIRED_FILES.some((one) => one.name === name)) continue;
      const message = isMissing ? `file ${file} is missing` : error.message;
      found.set(name, { type: 'damaged', part: 'files', message });
    }
  }
  return found;
}

async function verifyDirectory(dataDir: string, check: StateCheck): Promise<Verdict> {
  const file = path.join(dataDir, 'member', 'current');
  const readNumber = async (): Promise<number> =>
    decodeCurrent(await fs.promises.readFile(file), file).stateNumber;
  try {
    const [damage] = (await findDamagedFiles(dataDir)).values();
    if (damage !== undefined) return damage;
    const number = await readNumber();
    const verdict = await verifyState(path.join(dataDir, 'member', `state-${number}`), check);
    // A snapshot that has replaced the state was verified when it arrived.
    return number === (await readNumber()) ? verdict : INTACT;
  } catch (error) {
    return { type: 'unknown', message: (error as Error).message };
  }
}

/** Looks for the damage that a start does not find, because it does not read all rows. */
export async function verifyRows(dataDir: string, signal: AbortSignal): Promise<Verdict> {
  const opened = await verifyDirectory(dataDir, NO_ROWS);
  if (opened.type !== 'intact') return { type: 'unknown', message: opened.message };
  return verifyDirectory(dataDir, allRows(signal));
}

/** For the member that runs on `dataDir`. */
export function backgroundVerifier(dataDir: string): VerifyData {
  return (isUrgent, done) => {
    const controller = new AbortController();
    const { signal } = controller;
    // An urgent check concerns a snapshot, which was read through the page cache.
    const check = isUrgent ? allRows(signal) : allRows(signal, PAUSE_FACTOR, new UncachedReader());
    void verifyDirectory(dataDir, check).then((verdict) =>
      process.nextTick(() => signal.aborted || done(ignoreSmallFiles(verdict))),
    );
    return () => controller.abort();
  };
}

/** A running member writes its small files again within seconds, so it need not be replaced. */
function ignoreSmallFiles(verdict: Verdict): Verdict {
  const isRestorable = verdict.type === 'damaged' && verdict.part === 'files';
  return isRestorable ? { type: 'unknown', message: verdict.message } : verdict;
}
