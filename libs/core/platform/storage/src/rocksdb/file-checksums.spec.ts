import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { temporaryDirectory } from '../testing/temporary.js';
import { openRocks } from './binding.js';
import { type FileVerdict, verifyChecksums } from './file-checksums.js';
import { rocksOptions } from './open-database.js';

const verify = (file: string): Promise<FileVerdict> => verifyChecksums(file, async () => undefined);

/** Returns the table and any blob file that RocksDB writes for values of these sizes. */
async function write(sizes: readonly number[], options = {}): Promise<string[]> {
  const directory = temporaryDirectory();
  const database = await openRocks(directory, {
    ...rocksOptions({}),
    createIfMissing: true,
    ...options,
  });
  const batch = database.write({ autoDestroy: true });
  if (sizes.length !== 1) batch.tryDeleteRange(Buffer.from('a'), Buffer.from('b'));
  sizes.forEach((size, n) => batch.tryPut(Buffer.from(`k${n}`), randomBytes(size)));
  await batch.flush();
  await database.flush();
  await database.close();
  return fs
    .readdirSync(directory)
    .filter((name) => /sst|blob/.test(name))
    .map((name) => path.join(directory, name));
}

test('accepts the blocks and blobs of every size that RocksDB writes', async () => {
  const sizes = Array.from({ length: 1_100 }, (_, n) => n);
  const files = [
    ...(await write([0])),
    ...(await write(sizes, { tableBlockSize: 1, enableBlobFiles: false })),
    ...(await write([...sizes, 2_500_000])),
  ];
  expect(await Promise.all(files.map(verify))).toEqual(['intact', 'intact', 'intact', 'intact']);
});

test('accepts a table that has only a range deletion, and one with a huge block', async () => {
  const files = [...(await write([])), ...(await write([17_000_000], { enableBlobFiles: false }))];
  expect(await Promise.all(files.map(verify))).toEqual(['intact', 'intact']);
});

test.each([5, 7])('a table of format version %d is neither intact nor damaged', async (version) => {
  const files = await write([10, 20], { tableFormatVersion: version });
  expect(await Promise.all(files.map(verify))).toEqual(['unsupported']);
});

test.each([[[]], [[10, 300, 800]]])(
  'rejects a change anywhere, with values of %j',
  async (sizes) => {
    for (const file of await write(sizes)) {
      const bytes = fs.readFileSync(file);
      const footer = bytes.length - (file.endsWith('.sst') ? 53 : 0);
      for (let at = 0; at < bytes.length; at = at < footer ? Math.min(at + 23, footer) : at + 1) {
        fs.writeFileSync(file, bytes.with(at, bytes.readUInt8(at) ^ 1));
        // RocksDB rejects these when it opens the table.
        const namesFormat = at >= footer && (at < footer + 5 || at >= bytes.length - 12);
        const type = await verify(file);
        expect({ at, type }).toEqual({ at, type: namesFormat ? 'unsupported' : 'damaged' });
      }
    }
  },
);
