/**
 * Injects disk faults under the Raft log on real files: corruption, I/O errors, a full disk and
 * power loss. Afterwards, the log must either contain every acknowledged entry or fail to open.
 */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { Random } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import { testSeed } from '@conclave/testkit';
import { type Fault, faultyFs } from './testing/faulty-fs.js';
import { checkEntries, close, drive, logPath, makeLog, openAt } from './testing/log-driver.js';
import { powerLossFs } from './testing/power-loss-fs.js';
import { flipBit, temporaryDirectory } from './testing/temporary.js';

jest.setTimeout(60_000 + Number(process.env['ROUNDS'] ?? 0) * 1_000);

/** Set ROUNDS=1000 for a longer run. */
const ROUNDS = Number(process.env['ROUNDS'] ?? 8);
const SEED = testSeed(process.env);

function opened(directory: string): DurableLog {
  const result = openAt(directory);
  if (!result.ok) throw new Error(`${result.code}: ${result.message}`);
  return result.log;
}

let fixture = '';

beforeAll(async () => {
  fixture = temporaryDirectory();
  makeLog(fixture);
  const log = opened(fixture);
  await drive(log, 150);
  await close(log);
});

/** Returns a copy of a closed log with 150 entries in several segments, truncated halfway. */
function written(): string {
  const directory = temporaryDirectory();
  fs.cpSync(fixture, directory, { recursive: true });
  return directory;
}

function firstSegment(directory: string): string {
  const name = fs.readdirSync(directory).find((found) => found.endsWith('.log'));
  return path.join(directory, name ?? '');
}

test.each([
  ['a segment header', 40],
  ['the format number of a segment', 8],
  ['the magic of a segment', 0],
  ['a group header', 4096 + 8],
  ['a record', 4096 + 32 + 30],
  ['a sealed area', 4096 + 2000],
])('rejects a flipped bit in %s', async (_what, offset) => {
  const directory = written();
  const target = firstSegment(directory);
  flipBit(target, offset, 2);
  const result = openAt(directory);
  expect(result.ok).toBe(false);
  if (!result.ok) expect(['corrupt', 'unknown-format']).toContain(result.code);
  flipBit(target, offset, 2);
  const log = opened(directory);
  checkEntries(log);
  await close(log);
});

test('tolerates a flipped bit in one slot of the mark, but not in both', async () => {
  const directory = written();
  flipBit(path.join(directory, 'mark'), 20);
  await close(opened(directory));
  flipBit(path.join(directory, 'mark'), 20);
  flipBit(path.join(directory, 'mark'), 4096 + 20);
  flipBit(path.join(directory, 'mark'), 21);
  expect(openAt(directory)).toMatchObject({ ok: false, code: 'corrupt' });
});

test.each(['mark', 'first', 'last'])('rejects a log with a deleted file: %s', async (which) => {
  const directory = written();
  const used = fs.readdirSync(directory).filter((name) => {
    if (!name.endsWith('.log')) return false;
    return fs.readFileSync(path.join(directory, name)).subarray(0, 8).toString() === 'CNCLVLOG';
  });
  const name = which === 'mark' ? 'mark' : which === 'first' ? used.at(0) : used.at(-1);
  fs.rmSync(path.join(directory, name ?? ''));
  const result = openAt(directory);
  expect(result.ok).toBe(false);
  if (!result.ok) expect(['missing', 'corrupt', 'shorter-than-mark']).toContain(result.code);
});

test('rejects a truncated segment', async () => {
  const directory = written();
  fs.truncateSync(firstSegment(directory), 6000);
  expect(openAt(directory)).toMatchObject({ ok: false });
});

test('rejects an empty mark', async () => {
  const directory = written();
  fs.truncateSync(path.join(directory, 'mark'), 0);
  expect(openAt(directory)).toMatchObject({ ok: false, code: 'corrupt' });
});

/** Runs a log once for each of `points`, injecting the fault after that many calls. */
async function underFault(fault: Omit<Fault, 'after'>, points: readonly number[]): Promise<void> {
  for (const after of points) {
    const directory = temporaryDirectory();
    makeLog(directory);
    const { system, failed } = faultyFs({ ...fault, after });
    const result = openAt(directory, system);
    if (!result.ok) {
      expect(result.code).toBe('disk');
      continue;
    }
    const driven = await drive(result.log, 80);
    const where = `${fault.calls.join()} #${after}`;
    if (failed() > 0 && driven.failure === null && driven.acknowledged < 80) {
      throw new Error(`${where}: neither failed nor finished`);
    }
    expect(driven.late).toBe(0);
    await close(result.log);
    const again = opened(directory);
    if (again.lastIndex < driven.acknowledged || again.lastIndex > driven.requested) {
      throw new Error(`${where}: ${again.lastIndex} found, ${driven.acknowledged} acknowledged`);
    }
    checkEntries(again);
    await close(again);
  }
}

const POINTS = [0, 1, 5, 21];

test.each([
  ['EIO once, with success afterwards', 1],
  ['permanent EIO', undefined],
])('%s in any write or sync call stops all later acknowledgments', async (_n, times) => {
  const limit = times === undefined ? {} : { times };
  await underFault({ calls: ['write', 'writev'], code: 'EIO', ...limit }, POINTS);
  for (const call of ['fsync', 'open', 'unlink', 'close', 'writeSync', 'fsyncSync']) {
    await underFault({ calls: [call], code: 'EIO', ...limit }, [0, 1]);
  }
});

test('acknowledged entries survive a short write on a full disk', async () => {
  await underFault({ calls: ['write', 'writev'], code: 'ENOSPC', shortBytes: 100 }, POINTS);
  await underFault({ calls: ['write', 'writev'], code: 'ENOSPC', shortBytes: 1, times: 1 }, POINTS);
});

test('acknowledged entries survive power loss during any write', async () => {
  for (let round = 0; round < ROUNDS; round++) {
    const seed = SEED + round;
    const random = new Random(seed);
    const directory = temporaryDirectory();
    makeLog(directory);
    for (let crash = 0; crash < 2; crash++) {
      const { system, dead } = powerLossFs(random.below(60), random.fork());
      const result = openAt(directory, system);
      if (!result.ok) throw new Error(`SEED=${seed}: ${result.code}: ${result.message}`);
      const driven = await drive(result.log, 60, dead);
      const again = opened(directory);
      if (again.lastIndex < driven.acknowledged || again.lastIndex > driven.requested) {
        throw new Error(
          `SEED=${seed}: ${again.lastIndex} found, ${driven.acknowledged} acknowledged`,
        );
      }
      checkEntries(again);
      await close(again);
    }
  }
});

test('an entry that is larger than its segment survives a reopen', async () => {
  const directory = temporaryDirectory();
  makeLog(directory);
  const log = opened(directory);
  const data = new Uint8Array(200_000).fill(7);
  await new Promise<void>((resolve, reject) =>
    log.append({ entries: [{ index: 1, term: 1, type: 0, data }], hardState: null }, (failure) =>
      failure === null ? resolve() : reject(new Error(failure.message)),
    ),
  );
  await close(log);
  expect(fs.statSync(logPath(directory, 1)).size).toBeGreaterThan(200_000);
  const again = opened(directory);
  expect(again.readSync(1, 2, 1 << 20)[0]?.data).toEqual(data);
  await close(again);
});
