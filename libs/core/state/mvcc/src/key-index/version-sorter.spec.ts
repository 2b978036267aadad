import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { IndexRowReader, VersionPacker } from '../encoding/packed-version.js';
import { VersionSorter } from './version-sorter.js';

const seed = testSeed(process.env);
const FIELDS = { sub: 0, create: 1, version: 1, lease: 0n, tombstone: false, crc: 0, size: 1 };

test.each([0, 1, 2, 300, 2_000])(`sorts %i versions stably by key (seed ${seed})`, (count) => {
  const random = new Random(seed);
  const parts = ['', '\0', 'a', 'ab', '\xff', '/registry/'];
  const part = (): string => parts[random.below(parts.length)] as string;
  const keys = Array.from({ length: count }, () => `k${part()}${part()}${part()}${part()}`);
  // Longer than a chunk.
  if (count === 300) keys[7] = 'k'.repeat(300_000);
  const packer = new VersionPacker();
  keys.forEach((key, main) => packer.add(key, { ...FIELDS, main }));
  const reader = new IndexRowReader(packer.take());
  const sorter = new VersionSorter();
  for (let version = reader.next(); version !== null; version = reader.next()) sorter.add(version);
  Array.from(sorter.sort(50));
  const sorted: number[] = [];
  for (; sorter.first !== null; sorter.advance()) sorted.push(sorter.first.main);
  const compare = (a = '', b = ''): number => (a < b ? -1 : a > b ? 1 : 0);
  const expected = [...keys.keys()].sort((a, b) => compare(keys[a], keys[b]));
  expect(sorted.join()).toBe(expected.join());
});
