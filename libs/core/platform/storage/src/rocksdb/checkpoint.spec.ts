import * as fs from 'node:fs';
import * as path from 'node:path';
import { Random } from '@conclave/base';
import { RocksEngine } from './rocks-engine.js';
import {
  close,
  dataFiles,
  flush,
  get,
  hexText,
  put,
  reclaim,
  remove,
  scan,
  write,
} from '../testing/engine-driver.js';
import { temporaryDirectory } from '../testing/temporary.js';

const VALUE = hexText(new Random(1), 4_000);

test('a checkpoint links the files, and is independent of its source', async () => {
  const [source, copy] = ['source', 'copy'].map((name) => path.join(temporaryDirectory(), name));
  const engine = await RocksEngine.open(source as string);
  await write(engine, put('a', VALUE), put('b', '1'));
  // An unfinished output of a compaction.
  fs.writeFileSync(path.join(source as string, '000999.sst'), 'unfinished');
  await engine.checkpoint(copy as string);
  const names = fs.readdirSync(copy as string).map((name) => name.replace(/\d+/, 'N'));
  expect(names.toSorted().join(' ')).toBe('CONCLAVE-FORMAT CURRENT MANIFEST-N N.blob N.sst');
  expect(dataFiles(copy as string, '.blob').map((file) => fs.statSync(file).nlink)).toEqual([2]);
  await write(engine, remove('a'));
  await reclaim(engine);
  const opened = await RocksEngine.open(copy as string);
  expect(await scan(opened, '', null)).toBe(`a=${VALUE} b=1`);
  expect(opened.sizeBytes().inUse).toBeGreaterThan(VALUE.length);
  await close(opened);
  await close(engine);
});

test('checkpoints end at a batch boundary while flushes and compactions replace files', async () => {
  const root = temporaryDirectory();
  const engine = await RocksEngine.open(path.join(root, 'source'));
  let written = 0;
  const step = async (): Promise<void> => {
    const n = written + 1;
    await write(engine, put(`k${n}`, VALUE), remove(`k${n - 1}`), put('n', `${n}`));
    written = n;
    await (n % 3 === 0 ? reclaim(engine, true) : flush(engine));
  };
  await step();
  const writing = (async () => {
    for (let i = 0; i < 30; i++) await step();
  })();
  for (let i = 0; i < 6; i++) {
    const before = written;
    await engine.checkpoint(path.join(root, `${i}`));
    const copy = await RocksEngine.open(path.join(root, `${i}`));
    const n = Number(await get(copy, 'n'));
    expect(n).toBeGreaterThanOrEqual(before);
    expect(await scan(copy, '', null)).toBe(`k${n}=${VALUE} n=${n}`);
    await close(copy);
  }
  await writing;
  expect(await close(engine)).toBe('ok');
}, 30_000);

test('an existing directory is rejected, and the engine continues', async () => {
  const root = temporaryDirectory();
  const engine = await RocksEngine.open(path.join(root, 'source'));
  await expect(engine.checkpoint(root)).rejects.toMatchObject({ code: 'EEXIST' });
  expect(await write(engine, put('a', '1'))).toBe('ok');
  expect(await flush(engine)).toBe('ok');
  await close(engine);
});
