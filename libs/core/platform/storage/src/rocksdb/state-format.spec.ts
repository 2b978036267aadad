import fs from 'node:fs';
import * as path from 'node:path';
import { decodeChecksummed } from '../files/checksummed-text.js';
import { RocksEngine } from './rocks-engine.js';
import { close, createFormat1, flush, get, put, reclaim, write } from '../testing/engine-driver.js';
import { temporaryDirectory } from '../testing/temporary.js';

const LARGE = 'value'.repeat(1_000);
let directory = '';

const formatFile = (): string => path.join(directory, 'CONCLAVE-FORMAT');
/** The check that builds with format 1 make. */
const checkAsFormat1 = (): unknown => decodeChecksummed(fs.readFileSync(formatFile()), 1, 'state');

beforeEach(async () => {
  directory = path.join(temporaryDirectory(), 's');
  await createFormat1(directory, { old: LARGE });
});
afterEach(() => jest.restoreAllMocks());

async function expectMigrates(): Promise<void> {
  let engine = await RocksEngine.open(directory);
  expect(await write(engine, put('new', LARGE))).toBe('ok');
  expect(checkAsFormat1).toThrow('unsupported format 2; this build supports 1');
  await flush(engine);
  await reclaim(engine);
  await close(engine);
  engine = await RocksEngine.open(directory);
  expect(await get(engine, 'old', 'new')).toBe(`${LARGE} ${LARGE}`);
  expect(engine.sizeBytes().inUse).toBeGreaterThan(2 * LARGE.length);
  await close(engine);
}

test('reading leaves format 1 unchanged, and the first write migrates it', async () => {
  const engine = await RocksEngine.open(directory);
  expect(await get(engine, 'old')).toBe(LARGE);
  await close(engine);
  expect(checkAsFormat1).not.toThrow();
  await expectMigrates();
});

test('a migration that crashed while writing the format file is repeated', async () => {
  fs.writeFileSync(`${formatFile()}.tmp`, '{"form');
  await expectMigrates();
});

test.each(['open', 'rename'] as const)(
  'if the disk is full at %s, the write fails and format 1 stays intact',
  async (step) => {
    const engine = await RocksEngine.open(directory);
    const error = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    jest.spyOn(fs, step).mockImplementationOnce(() => {
      throw error;
    });
    expect(await write(engine, put('new', LARGE))).toBe('ENOSPC');
    await close(engine);
    expect(checkAsFormat1).not.toThrow();
    await expectMigrates();
  },
);
