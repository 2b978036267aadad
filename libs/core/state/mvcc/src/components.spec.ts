import { Random, encodeUtf8, prefixEnd, sortSliced, toByteString } from '@conclave/base';
import { TaskQueue, testSeed } from '@conclave/testkit';
import { KeyValue } from '@conclave/wire';
import { IndexRowReader, VersionPacker } from './encoding/packed-version.js';
import {
  Slab,
  encodeDeleted,
  encodeRecord,
  encodeTombstone,
  recordKey,
  recordValue,
} from './encoding/record.js';
import { rowMain, rowSub, versionRow } from './encoding/rows.js';
import { RangeSet, inRange, keyRangeOf } from './ranges/key-range.js';
import { RecordCache } from './records/caches.js';
import type { KeyRange, StoredVersion } from './types.js';

const bytes = encodeUtf8;
const seed = testSeed(process.env);

describe('key ranges', () => {
  it('interpret `key` and `range_end` as etcd does', () => {
    expect(keyRangeOf(bytes('k'), bytes(''))).toEqual({ key: 'k', end: 'k\0' });
    expect(keyRangeOf(bytes('k'), bytes('m'))).toEqual({ key: 'k', end: 'm' });
    expect(keyRangeOf(bytes('k'), bytes('k'))).toBeNull();
    expect(keyRangeOf(bytes('k'), bytes('a'))).toBeNull();
    expect(keyRangeOf(bytes('k'), bytes('\0'))).toEqual({ key: 'k', end: null });
  });

  it('a prefix range ends after its last key', () => {
    expect(['a', 'a\xff', '\xff\xff', ''].map(prefixEnd)).toEqual(['b', 'b', null, null]);
  });

  it(`a RangeSet is the union of its ranges (SEED=${seed})`, () => {
    const random = new Random(seed);
    const key = (): string => String.fromCharCode(97 + random.below(26));
    for (let round = 0; round < 200; round++) {
      const ranges: KeyRange[] = Array.from({ length: random.below(6) }, () => ({
        key: key(),
        end: random.chance(0.1) ? null : key(),
      }));
      const set = new RangeSet(ranges);
      const requested = { key: 'h', end: random.chance(0.5) ? 'r' : null };
      const parts = set.within(requested);
      for (let c = 96; c < 124; c++) {
        const k = String.fromCharCode(c);
        expect(set.has(k)).toBe(ranges.some((range) => inRange(range, k)));
        const inParts = parts.filter((part) => inRange(part, k)).length;
        expect(inParts).toBe(set.has(k) && inRange(requested, k) ? 1 : 0);
      }
      expect(parts.every(({ key: lo, end }) => end === null || lo < end)).toBe(true);
    }
  });
});

describe('records', () => {
  it.each([
    [1, 1, 1, '', 0n],
    [127, 128, 129, 'v'.repeat(127), 1n],
    [2 ** 31, 2 ** 32, 2 ** 53 - 1, 'v'.repeat(128), -1n],
    [16_383, 16_384, 2 ** 35, 'v'.repeat(20_000), 2n ** 62n],
  ])('equal the encoded KeyValue (%i, %i, %i)', (create, mod, version, value, lease) => {
    for (const key of ['k', 'k'.repeat(200)]) {
      const made = encodeRecord(new Slab(), bytes(key), create, mod, version, bytes(value), lease);
      const kv = KeyValue.create({
        key: bytes(key),
        createRevision: create,
        modRevision: mod,
        version,
        value: bytes(value),
        lease,
      });
      expect(toByteString(made)).toBe(toByteString(KeyValue.encode(kv)));
      expect(toByteString(recordKey(made))).toBe(key);
      expect(toByteString(recordValue(made))).toBe(value);
    }
  });

  it('a tombstone holds only the key, and its event adds the revision', () => {
    const tombstone = encodeTombstone('k');
    expect(KeyValue.decode(tombstone)).toEqual(KeyValue.create({ key: bytes('k') }));
    const event = KeyValue.create({ key: bytes('k'), modRevision: 300 });
    expect(encodeDeleted(tombstone, 300)).toEqual(KeyValue.encode(event));
  });
});

describe('rows', () => {
  it('sort by revision, with the tombstone marker last', () => {
    const keys = [
      versionRow(2, 0, false),
      versionRow(2, 1, true),
      versionRow(2, 256, false),
      versionRow(2 ** 32, 0, false),
      versionRow(2 ** 53 - 1, 0, true),
    ];
    const texts = keys.map((key) => toByteString(key));
    expect([...texts].sort()).toEqual(texts);
    expect(keys.map((key) => [rowMain(key), rowSub(key)]).at(-1)).toEqual([2 ** 53 - 1, 0]);
  });

  it('index rows round-trip, and a truncated row returns an error', () => {
    const packer = new VersionPacker();
    const packed: [string, StoredVersion][] = [
      ['a', { main: 2, sub: 0, create: 2, version: 1, lease: -7n, tombstone: false, crc: -1, size: 9 }],
      ['\xff'.repeat(300), { main: 2 ** 52, sub: 70_000, create: 1, version: 9, lease: 0n, tombstone: false, crc: 7, size: 2 ** 21 }],
      ['b', { main: 3, sub: 1, create: 0, version: 0, lease: 0n, tombstone: true, crc: 0, size: 3 }],
    ]; // oxfmt-ignore
    const whole = [1];
    for (const [key, v] of packed) {
      packer.add(key, v);
      whole.push(packer.byteLength);
    }
    const row = packer.take();
    const unpack = (bytes: Uint8Array): [string, StoredVersion][] | null => {
      const reader = new IndexRowReader(bytes);
      const seen: [string, StoredVersion][] = [];
      for (let next = reader.next(); next !== null; next = reader.next()) {
        const { key, main, sub, create, version, lease, tombstone, crc, size } = next;
        seen.push([key, { main, sub, create, version, lease, tombstone, crc, size }]);
      }
      return reader.error === null ? seen : null;
    };
    expect(unpack(row)).toEqual(packed);
    for (let n = 0; n < row.length; n++) {
      expect(unpack(row.subarray(0, n)) !== null).toBe(whole.includes(n));
    }
  });
});

describe('RecordCache', () => {
  it('stays within its size limit', () => {
    const cache = new RecordCache(10_000);
    const record = new Uint8Array(40);
    for (let main = 1; main < 1_000; main++) {
      cache.put(main, 0, record);
      cache.get(1, 0);
    }
    let held = 0;
    for (let main = 2; main < 1_000; main++) if (cache.get(main, 0) !== null) held++;
    expect(held).toBeLessThanOrEqual(50);
    expect(held).toBeGreaterThan(10);
  });

  it('retains recently used records', () => {
    const cache = new RecordCache(10_000);
    cache.put(1, 0, new Uint8Array(1));
    for (let main = 2; main < 20; main++) {
      cache.put(main, 9_000, new Uint8Array(100));
      expect(cache.get(1, 0)).not.toBeNull();
      expect(cache.get(main, 9_000)).not.toBeNull();
    }
  });
});

describe('sortSliced', () => {
  it('sorts many rows stably over several tasks', () => {
    const random = new Random(seed);
    const tasks = new TaskQueue();
    const rows = Array.from({ length: 50_000 }, (_, at) => ({ by: random.below(100), at }));
    const expected = rows.slice().sort((a, b) => a.by - b.by || a.at - b.at);
    let sorted: typeof rows | null = null;
    sortSliced(
      rows,
      (a, b) => a.by - b.by,
      tasks,
      (r) => (sorted = r),
    );
    expect(sorted).toBeNull();
    expect(tasks.run()).toBeGreaterThan(6);
    expect(sorted).toEqual(expected);
  });

  it('sorts a few rows synchronously', () => {
    let sorted: number[] | null = null;
    sortSliced(
      [3, 1, 2],
      (a, b) => a - b,
      new TaskQueue(),
      (r) => (sorted = r),
    );
    expect(sorted).toEqual([1, 2, 3]);
  });
});
