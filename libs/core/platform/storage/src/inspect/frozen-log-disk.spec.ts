import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type DiskDone, type LogDisk, Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { FrozenLogDisk } from './frozen-log-disk.js';

const SEED = testSeed(process.env);
const MIB = 2 ** 20;
const [OLD, ACTIVE, SPARE] = [1, 2, 3].map((n) => `${'0'.repeat(15)}${n}`) as [
  string,
  string,
  string,
];

let directory: string;
let disk: FrozenLogDisk | undefined;
beforeEach(() => void (directory = fs.mkdtempSync(join(tmpdir(), 'conclave-frozen-'))));
afterEach(() => {
  disk?.closeSync();
  fs.rmSync(directory, { recursive: true });
});

/** Writes a file that has data up to `used`, and zeros after it. */
function write(name: string, used: number, size = 3 * MIB + 4096): Buffer {
  const bytes = Buffer.alloc(size).fill('abcdefg', 0, used);
  fs.writeFileSync(join(directory, name), bytes);
  return bytes;
}

test.each([4096, MIB, MIB + 1, 2.5 * MIB, 3 * MIB + 4096])(
  `later appends and deletions do not change a view of %i bytes (seed ${SEED})`,
  (used) => {
    const files = Object.entries({
      [OLD]: write(OLD, 3 * MIB),
      [ACTIVE]: write(ACTIVE, used),
      [SPARE]: write(SPARE, 0),
      mark: write('mark', 100, 8192),
    });
    disk = new FrozenLogDisk(directory);
    for (const [name, { length }] of files) {
      if (name === OLD) fs.rmSync(join(directory, name));
      else write(name, length, length);
    }
    const random = new Random(SEED);
    const window = new Uint8Array(MIB).fill(1);
    for (let i = 0; i < 200; i++) {
      const [name, bytes] = random.pick(files);
      const [offset, length] = [random.below(bytes.length + 100), random.below(2 * MIB)];
      const read = disk.readSync(name, offset, length, window);
      const isEqual = bytes.subarray(offset, offset + length).equals(read);
      expect({ name, offset, length, isEqual }).toMatchObject({ isEqual: true });
    }
  },
);

test('reading a large active segment allocates only a small part of its size', () => {
  const { length } = write(ACTIVE, 30 * MIB, 32 * MIB);
  const window = new Uint8Array(MIB);
  const before = process.memoryUsage().arrayBuffers;
  disk = new FrozenLogDisk(directory);
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(4 * MIB);
  for (let offset = 0; offset < length; offset += MIB)
    expect(disk.readSync(ACTIVE, offset, MIB, window).buffer === window.buffer).toBe(true);
});

test('every change is rejected, and the files stay as they were', () => {
  const bytes = write(ACTIVE, 100, 4096);
  const view: LogDisk = (disk = new FrozenLogDisk(directory));
  const changes = [
    () => view.createSync(SPARE, 4096),
    () => view.writeSync(ACTIVE, 0, [Uint8Array.of(1)]),
    () => view.removeSync(ACTIVE),
  ];
  for (const change of changes) expect(change).toThrow(expect.objectContaining({ code: 'EROFS' }));
  const codes: unknown[] = [];
  const done: DiskDone = (failure) => void codes.push(failure?.code);
  view.create(SPARE, 4096, done);
  view.write(ACTIVE, 0, [Uint8Array.of(1)], done);
  view.remove(ACTIVE, done);
  expect(codes).toEqual(['EROFS', 'EROFS', 'EROFS']);
  expect(fs.readdirSync(directory)).toEqual([ACTIVE]);
  expect(fs.readFileSync(join(directory, ACTIVE))).toEqual(bytes);
});

test('a segment that is truncated later gives a short read, and not zeros', () => {
  const bytes = write(OLD, 8192, 8192);
  write(ACTIVE, 100, 8192);
  disk = new FrozenLogDisk(directory);
  fs.truncateSync(join(directory, OLD), 5000);
  expect(Buffer.from(disk.readSync(OLD, 0, 8192))).toEqual(bytes.subarray(0, 5000));
});
