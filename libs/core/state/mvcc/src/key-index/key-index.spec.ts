import { Random } from '@conclave/base';
import { residentBytes } from '@conclave/memory';
import { testSeed } from '@conclave/testkit';
import { VersionPacker } from '../encoding/packed-version.js';
import type { StoredVersion } from '../types.js';
import type { KeyHistory } from './key-history.js';
import { FIRST_VERSION, KeyIndex, type VersionPosition } from './key-index.js';

const seed = testSeed(process.env);

/** An index, and a list of each key's versions to compare it with. */
class Pair {
  readonly index: KeyIndex;
  readonly model = new Map<string, StoredVersion[]>();
  revision = 1;
  compacted = 1;

  constructor(residentMin = 50) {
    this.index = new KeyIndex(residentMin);
  }

  put(key: string, lease = 0n): void {
    const main = ++this.revision;
    const last = this.model.get(key)?.at(-1);
    const [create, version] =
      last?.tombstone === false ? [last.create, last.version + 1] : [main, 1];
    this.#add(key, {
      main,
      sub: 0,
      create,
      version,
      lease,
      tombstone: false,
      crc: -main | 0,
      size: main % 100_000,
    });
  }

  delete(key: string): void {
    if (this.model.get(key)?.at(-1)?.tombstone !== false) return;
    const main = ++this.revision;
    this.#add(key, {
      main,
      sub: 0,
      create: 0,
      version: 0,
      lease: 0n,
      tombstone: true,
      crc: 1,
      size: 2,
    });
  }

  compact(revision: number): void {
    this.compacted = revision;
    for (const history of this.index.residents(revision)) {
      if (history === null) continue;
      this.index.cut(history, history.droppedBy(revision));
      this.index.release(history);
    }
    for (const [key, versions] of this.model) {
      const retained = versions.filter(({ main, tombstone }, i) => {
        return main >= revision || (!tombstone && (versions[i + 1]?.main ?? Infinity) > revision);
      });
      if (retained.length > 0) this.model.set(key, retained);
      else this.model.delete(key);
    }
  }

  /** Counts in steps of `leavesMax` leaves, and returns the count and the number of steps. */
  count(lo: string, hi: string | null, revision: number, leavesMax: number): [number, number] {
    let [count, steps] = [0, 0];
    for (let from: string | null = lo; from !== null; steps++) {
      const step = this.index.count(from, hi, revision, leavesMax);
      count += step.count;
      from = step.next;
    }
    return [count, steps];
  }

  /** Walks in steps, and returns the numbers of the visited keys and of those that exist at `revision`. */
  walk(lo: string, hi: string | null, revision: number) {
    const found = { visited: 0, live: 0 };
    const visit = (history: KeyHistory): boolean => {
      found.live += Number(history.aliveAt(revision) >= 0);
      return ++found.visited > 0;
    };
    for (let from: string | null = lo; from !== null;)
      from = this.index.walk(from, hi, 100, visit, revision);
    return found;
  }

  expectedCount(lo: string, hi: string | null, revision: number): number {
    let count = 0;
    for (const [key, versions] of this.model) {
      if (key < lo || (hi !== null && key >= hi)) continue;
      if (versions.findLast(({ main }) => main <= revision)?.tombstone === false) count++;
    }
    return count;
  }

  #add(key: string, version: StoredVersion): void {
    if (!this.index.add(key, version)) throw new Error(`${key} rejected revision ${version.main}`);
    const versions = this.model.get(key) ?? [];
    versions.push(version);
    this.model.set(key, versions);
  }
}

const text = (key: string, v: StoredVersion): string =>
  `${key} ${v.main} ${v.create} ${v.version} ${v.lease} ${v.tombstone} ${v.crc} ${v.size}`;

function expectSameContents({ index, model }: Pair, random: Random): void {
  const keys = [...model.keys()].sort();
  const walked: string[] = [];
  for (let from: string | null = ''; from !== null;) {
    from = index.walk(from, null, 1 + random.below(300), ({ key }) => walked.push(key) > 0);
  }
  expect(walked.join()).toBe(keys.join());
  const scanned: string[] = [];
  const add = (line: string): boolean => scanned.push(line) > 0 && !random.chance(0.05);
  for (let from: VersionPosition | null = FIRST_VERSION; from !== null;) {
    from = index.scan(from, {
      packed: (version) => add(text(version.key, version)),
      resident: (history, i) => add(text(history.key, history.stored(i))),
    });
  }
  const versions = keys.flatMap((key) => (model.get(key) ?? []).map((v) => text(key, v)));
  expect(scanned.join()).toBe(versions.join());
  expect([index.size, index.versions]).toEqual([keys.length, versions.length]);
  const leased: string[] = [];
  index.leasedKeys((key) => leased.push(key));
  expect(leased).toEqual(keys.filter((key) => model.get(key)?.at(-1)?.lease !== 0n));
}

describe('KeyIndex', () => {
  it(`matches a model through writes and compactions (SEED=${seed})`, () => {
    const random = new Random(seed);
    const pair = new Pair();
    // Enough keys for a tree of three levels.
    const keyOf = (n: number): string =>
      `k${100_000 + n}${n % 997 === 0 ? '\xff'.repeat(1_100) : ''}`;
    const anyKey = (): string => keyOf(random.below(12_000));
    for (let round = 0; round < 6; round++) {
      for (let i = round === 0 ? 12_000 : 2_000; i > 0; i--) {
        if (random.chance(0.1)) pair.delete(anyKey());
        else pair.put(anyKey(), random.chance(0.002) ? -5n : 0n);
      }
      // Deleting a long run of keys empties leaves and branches.
      const first = random.below(8_000);
      for (let n = first; round % 2 === 1 && n < first + 5_000; n++) pair.delete(keyOf(n));
      const past = pair.compacted + random.below(pair.revision - pair.compacted);
      for (let i = 0; i < 8; i++) {
        const [lo, hi] = [anyKey(), random.chance(0.2) ? null : anyKey()];
        const revision = random.pick([past, past, pair.compacted, pair.revision]);
        const [count] = pair.count(lo, hi, revision, random.pick([1, 7, 1_000]));
        expect(count).toBe(pair.expectedCount(lo, hi, revision));
        expect(pair.walk(lo, hi, revision).live).toBe(count);
        pair.put(anyKey());
      }
      pair.compact(round % 2 === 1 ? pair.revision : past);
      if (round % 3 === 2) expectSameContents(pair, random);
    }
  });

  it(`matches a model while the prefixes of its leaves grow and shrink (SEED=${seed})`, () => {
    const random = new Random(seed);
    const pair = new Pair(0);
    // The stored length of a key takes one byte or two, depending on how much of it a leaf omits.
    const prefixes = ['a', 'a'.repeat(125), `${'a'.repeat(125)}b`, 'b'.repeat(1_000), '\xff\0'];
    for (let round = 0; round < 6; round++) {
      for (let i = 0; i < 2_000; i++)
        pair.put(`${random.pick(prefixes)}${random.below(900) || ''}`);
      const removed = random.pick(prefixes);
      for (const key of pair.model.keys()) if (key.startsWith(removed)) pair.delete(key);
      pair.put(removed);
      pair.compact(pair.revision);
      expectSameContents(pair, random);
      const checkpoint = new VersionPacker();
      const expected = new VersionPacker();
      pair.index.scan(FIRST_VERSION, {
        packed(version) {
          checkpoint.copy(version);
          expected.add(version.key, version);
          return true;
        },
        resident: () => true,
      });
      expect(Buffer.from(checkpoint.take()).equals(expected.take())).toBe(true);
    }
  });

  it('examines only the two boundary leaves of a count, also for later pages of a list', () => {
    const pair = new Pair();
    for (let n = 0; n < 3_000; n++) pair.put(`k${10_000 + n}`);
    const listed = pair.revision;
    for (let n = 0; n < 3_000; n += 2) pair.delete(`k${10_000 + n}`);
    expect(pair.count('k10100', 'k12900', pair.revision, 2)).toEqual([1_400, 1]);
    expect(pair.count('k10100', 'k12900', listed, 1_000)).toEqual([2_800, 1]);
    pair.put('k11000');
    expect(pair.count('k10600', 'k12900', listed, 2)).toEqual([2_300, 1]);
  });

  it(`matches a model for keys with long histories, leases and large revisions (SEED=${seed})`, () => {
    const random = new Random(seed);
    const pair = new Pair(2);
    pair.revision = pair.compacted = 2 ** 31 - 6_000;
    for (let round = 0; round < 4; round++) {
      for (let i = 0; i < 3_000; i++) {
        const key = `k${random.below(random.pick([1, 1, 20, 400]))}`;
        if (random.chance(0.15)) pair.delete(key);
        else
          pair.put(key, round > 0 && random.chance(0.3) ? -(BigInt(random.uint32()) << 30n) : 0n);
      }
      const past = pair.compacted + random.below(pair.revision - pair.compacted);
      expect(pair.count('k1', 'k7', past, 1_000)[0]).toBe(pair.expectedCount('k1', 'k7', past));
      pair.compact(past);
      expectSameContents(pair, random);
    }
  });

  it.each([
    [1, 50],
    [3, 45],
    [8, 40],
    [12, 90],
    [15, 80],
    [30, 55],
    [1_000, 22],
  ])('with %i versions of each key, a version takes under %i bytes', (versions, bytesMax) => {
    const pair = new Pair(0);
    for (let i = 0; i < 6_000; i++)
      pair.put(`/registry/pods/default/pod-${1e12 + (i % (6_000 / versions))}`);
    expect(residentBytes(pair.index.footprint) / 6_000).toBeLessThan(bytesMax);
  });

  it('does not grow if keys are deleted and compacted at the same revision', () => {
    const pair = new Pair(0);
    for (let i = 0; i < 2_000; i++) pair.put(`k${i}`);
    const before = residentBytes(pair.index.footprint);
    const main = ++pair.revision;
    let sub = 0;
    const tombstone = { main, create: 0, version: 0, lease: 0n, tombstone: true, crc: 1, size: 2 };
    pair.index.deleteRange('', null, 2_000, () => ({ ...tombstone, sub: sub++ }));
    pair.compact(main);
    expect(pair.index.versions).toBe(2_000);
    expect(pair.index.live).toBe(0);
    expect(residentBytes(pair.index.footprint)).toBeLessThan(1.1 * before);
    pair.compact(main + 1);
    expect(pair.index.size).toBe(0);
  });

  it('a walk at a revision skips the keys that were deleted by then, and no others', () => {
    const pair = new Pair();
    const keys = Array.from({ length: 20_000 }, (_, n) => `lock/${100_000 + n}`);
    for (const key of ['a', ...keys, 'z']) pair.put(key);
    const full = pair.revision;
    for (const key of keys) if (key !== 'lock/112345') pair.delete(key);
    const { visited, live } = pair.walk('lock/', 'lock0', pair.revision);
    expect(live).toBe(1);
    expect(visited).toBeLessThan(400);
    expect(pair.walk('lock/', 'lock0', pair.revision - 1).live).toBe(2);
    expect(pair.walk('lock/', 'lock0', full).live).toBe(20_000);
    expect(pair.walk('lock/101000', 'lock/102000', pair.revision).visited).toBe(0);
  });

  it('a walk stops at the end of its range, or when the visitor returns false', () => {
    const pair = new Pair();
    for (const key of ['a', 'b', 'c']) pair.put(key);
    const seen: string[] = [];
    expect(pair.index.walk('', null, 9, (h) => seen.push(h.key) < 2)).toBeNull();
    expect(pair.index.walk('b', 'c', 9, (h) => seen.push(h.key) > 0)).toBeNull();
    expect(seen).toEqual(['a', 'b', 'b']);
  });
});

test('a small index packs only its long keys', () => {
  const heapBytesOf = (length: number): number => {
    const pair = new Pair(1_000);
    for (let i = 0; i < 100; i++) pair.put(`${i}`.padEnd(length));
    return pair.index.footprint.heapBytes;
  };
  expect(heapBytesOf(256)).toBeGreaterThan(100 * 256);
  expect(heapBytesOf(257)).toBeLessThan(100 * 256);
});

test.each([
  { kind: 'packed', residentMin: 0, key: 'k'.repeat(200) },
  { kind: 'resident', residentMin: 50, key: 'k'.repeat(200) },
])('the bound on record sizes covers the tombstone of a $kind key', ({ residentMin, key }) => {
  const index = new KeyIndex(residentMin);
  const base = { sub: 0, lease: 0n, crc: 0 };
  const put = (name: string, main: number, size: number): boolean =>
    index.add(name, { ...base, main, create: main, version: 1, tombstone: false, size });
  put(key, 2, 220);
  index.delete(key, () => ({
    ...base,
    main: 3,
    create: 0,
    version: 0,
    tombstone: true,
    size: 210,
  }));
  put('a', 4, 10);
  expect({ withTombstone: index.recordBytesMax(3), after: index.recordBytesMax(4) }).toEqual({
    withTombstone: 256,
    after: 16,
  });
});
