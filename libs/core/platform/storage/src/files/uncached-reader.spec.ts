import * as fs from 'node:fs';
import * as path from 'node:path';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { load } from 'koffi';
import { temporaryDirectory } from '../testing/temporary.js';
import { UncachedReader } from './uncached-reader.js';

afterEach(() => jest.restoreAllMocks());

linuxOnly(test)('every read is aligned, even if the file system accepts any address', async () => {
  const file = path.join(temporaryDirectory(), 'file');
  fs.writeFileSync(file, Buffer.alloc(600_001));
  const memmove = load(null).func('uintptr_t memmove(void *to, void *from, size_t length)');
  const remainders = new Set<number>();
  const { open } = fs.promises;
  jest.spyOn(fs.promises, 'open').mockImplementation(async (name) => {
    const handle = await open(name);
    const read = handle.read.bind(handle);
    return Object.assign(handle, {
      read(into: Uint8Array, at: number, length: number, offset: number) {
        const address = Number(memmove(into, into, 0)) + at;
        for (const value of [address, length, offset]) remainders.add(value % 4_096);
        return read(into, at, length, offset);
      },
    });
  });
  expect(await new UncachedReader().read(file, 4_160, 700_000)).toHaveLength(600_001 - 4_160);
  expect([...remainders]).toEqual([0]);
});
