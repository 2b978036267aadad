import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { temporaryDirectory } from '../testing/temporary.js';
import { openRocks } from './binding.js';
import { hasValidChecksums } from './file-checksums.js';
import { rocksOptions } from './open-database.js';

const isValid = (file: string): Promise<boolean> => hasValidChecksums(file, async () => undefined);

/** Returns the table and any blob file that RocksDB writes for values of these sizes. */
async function write(sizes: readonly number[], options = {}): Promise<string[]> {
  const directory = temporaryDirectory();
  const database = await openRocks(directory, {
    ...rocksOptions({}),
    createIfMissing: true,
    ...options,
  });
  const batch = database.write({ autoDestroy: true });
  if (sizes.length > 1) batch.tryDeleteRange(Buffer.from('a'), Buffer.from('b'));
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
  expect(await Promise.all(files.map(isValid))).toEqual([true, true, true, true]);
});

test('rejects a change anywhere but in the footer of a table', async () => {
  for (const file of await write([10, 300, 800])) {
    const bytes = fs.readFileSync(file);
    for (let at = 0; at < bytes.length - (file.endsWith('.sst') ? 53 : 0); at += 23) {
      fs.writeFileSync(file, bytes.with(at, bytes.readUInt8(at) ^ 1));
      expect([at, await isValid(file)]).toEqual([at, false]);
    }
  }
});
