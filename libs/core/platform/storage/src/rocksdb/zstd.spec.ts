/**
 * Opens stored data in a process that cannot resolve the zstd addon. The outcome depends on the
 * version of Node.js, so run this file on both 20 and 24.
 */
import { type SpawnSyncReturns, spawnSync } from 'node:child_process';
import * as path from 'node:path';
import { buildSync } from 'esbuild';
import { blobBytes, close, flush, put, scan, write } from '../testing/engine-driver.js';
import { temporaryDirectory } from '../testing/temporary.js';
import { RocksEngine } from './rocks-engine.js';

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
const hasDictionaries = major > 24 || (major === 24 && minor >= 6) || (major === 22 && minor >= 19);

/** The text is in the dictionary, so the frames cannot be decompressed without it. */
const value = (i: number): string =>
  `kubectl.kubernetes.io/last-applied-configuration:${i}`.repeat(i === 7 ? 4_000 : 30);
const ROWS = Array.from({ length: 20 }, (_, i) => [`a${100 + i}`, value(i)] as const);
const rowsText = (prefix: string): string =>
  ROWS.map(([key, text]) => `${prefix}${key}=${text}`).join(' ');

let directory: string;
let child: SpawnSyncReturns<string>;

beforeAll(async () => {
  directory = path.join(temporaryDirectory(), 'state');
  const engine = await RocksEngine.open(directory);
  await write(engine, ...ROWS.map(([key, text]) => put(key, text)));
  await flush(engine);
  await close(engine);
  // Uncompressed, these values would be large enough for blob files.
  expect(blobBytes(directory)).toBe(0);

  const outfile = path.join(temporaryDirectory(), 'child.js');
  const rocksdb = require.resolve('rocksdb-native');
  buildSync({
    entryPoints: [path.join(__dirname, '../testing/copy-rows-child.ts')],
    bundle: true,
    platform: 'node',
    conditions: ['@conclave/source'],
    alias: { 'rocksdb-native': rocksdb },
    external: [rocksdb, '@toondepauw/node-zstd'],
    outfile,
  });
  child = spawnSync(process.execPath, [outfile, directory], { encoding: 'utf8', env: {} });
});

if (hasDictionaries) {
  test("without the addon, compressed values are read with Node's zstd", () => {
    expect(child.stderr).toBe('');
    expect(child.stdout).toBe(`${value(0)}\n${rowsText('')}`);
  });

  test('values written without the addon are uncompressed, and readable with it', async () => {
    expect(blobBytes(directory)).toBeGreaterThan(rowsText('').length);
    const engine = await RocksEngine.open(directory);
    expect(await scan(engine, 'c', null)).toBe(rowsText('c'));
    await close(engine);
  });
} else {
  test('without the addon and zstd dictionaries in Node.js, the error names both remedies', () => {
    expect(child.status).toBe(1);
    expect(child.stderr).toMatch(
      /^cannot load zstd: .*; reinstall Conclave .*, or use Node.js 22.19, 24.6 or later$/,
    );
  });
}
