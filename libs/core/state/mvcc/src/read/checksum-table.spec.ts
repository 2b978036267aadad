import { crc32c, encodeUtf8 } from '@conclave/base';
import { storedVersion } from '../encoding/packed-version.js';
import { versionRow } from '../encoding/rows.js';
import { ChecksumTable } from './checksum-table.js';

/** Ascending numbers on both sides of each boundary between digits and between words. */
const NUMBERS = [0, 8, 16, 24, 31, 32, 40, 52].flatMap((bit) => [2 ** bit - 1, 2 ** bit]);
/** Coprime to the number of versions, so that stepping by it visits each version once. */
const STRIDE = 101;

test.each([1, 7, 100_000])('hashes revisions of any size in order, in slices of %d', (slice) => {
  let expected = crc32c(encodeUtf8('key'));
  const versions = NUMBERS.flatMap((main) =>
    NUMBERS.map((sub, i) => {
      const [record, isTombstone] = [encodeUtf8(`${main}.${sub}`.repeat(i)), i % 3 === 1];
      expected = crc32c(record, crc32c(versionRow(main, sub, isTombstone), expected, 1));
      return storedVersion(main, sub, main, 1, 0n, isTombstone, record);
    }),
  );
  // The table grows, and is then reused for the later half.
  const table = new ChecksumTable(3);
  let hash = 0;
  for (const half of [
    versions.slice(0, versions.length / 2),
    versions.slice(versions.length / 2),
  ]) {
    for (const i of half.keys()) table.add(half[(i * STRIDE) % half.length]!);
    const steps = table.hash(slice);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    hash = step.value;
  }
  expect(hash).toBe(expected);
});
