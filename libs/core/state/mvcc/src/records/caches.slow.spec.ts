import { Random, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { PutRequest, RangeRequest } from '@conclave/wire';
import { StoreHarness } from '../testing/store-harness.js';
import { WriteCache } from './caches.js';
import { RangeCache } from './range-cache.js';

const seed = testSeed(process.env);

describe('WrittenRecords', () => {
  it(`returns the written record or null when revisions have gaps (SEED=${seed})`, () => {
    const random = new Random(seed);
    const written = new WriteCache(4_000);
    const model = new Map<string, Uint8Array>();
    for (let main = 1; main < 3_000; main += 1 + random.below(3)) {
      for (let sub = 0; sub < 4; sub += 1 + random.below(4)) {
        const record = new Uint8Array(1 + random.below(60)).fill(random.below(256));
        written.add(main, sub, record);
        model.set(`${main}.${sub}`, record);
      }
      const requested = Math.max(1, main - random.below(60));
      for (let sub = 0; sub < 4; sub++) {
        const found = written.get(requested, sub);
        const kept = model.get(`${requested}.${sub}`);
        if (found !== null) expect(found).toEqual(kept);
        else if (requested === main) expect(kept).toBeUndefined();
      }
    }
  });

  it('stays within its size limit and evicts the oldest records first', () => {
    const written = new WriteCache(8_000);
    for (let main = 1; main <= 1_000; main++) written.add(main, 0, new Uint8Array(100));
    let held = 0;
    for (let main = 1; main <= 1_000; main++) if (written.get(main, 0) !== null) held++;
    expect(held).toBeLessThanOrEqual(8_000 / 100);
    expect(held).toBeGreaterThan(40);
    expect(written.get(1_000 - held + 1, 0)).not.toBeNull();
    expect(written.get(1_000 - held, 0)).toBeNull();
  });

  it('exceeds the limit for unread records only while the oldest ones are read', () => {
    const written = new WriteCache(8_000, 3_000);
    let main = 0;
    const write = (isRead: boolean): void => {
      for (let i = 0; i < 200; i++) {
        written.add(++main, 0, new Uint8Array(100));
        if (isRead) written.get(main - 5, 0);
      }
    };
    write(false);
    expect(written.bytes).toBeLessThan(3_500);
    write(true);
    expect(written.bytes).toBeGreaterThan(7_000);
    write(false);
    expect(written.bytes).toBeLessThan(3_500);
  });

  it.each([
    ['grows for reads that would hit at its full size', 40, true],
    ['does not grow for reads that would still miss', 150, false],
  ])('%s', (_, distance, grows) => {
    const written = new WriteCache(8_000, 3_000);
    let isHit = false;
    for (let main = 200; main < 500; main++) {
      written.add(main, 0, new Uint8Array(100));
      isHit = written.get(main - distance, 0) !== null;
    }
    expect([isHit, written.bytes > 3_500]).toEqual([grows, grows]);
  });

  it('shrinks to the limit for unread records when reads stop', () => {
    const mib = 1024 * 1024;
    const written = new WriteCache(8 * mib, mib);
    const record = new Uint8Array(64 * 1024);
    for (let main = 1; main <= 100; main++) {
      written.add(main, 0, record);
      written.get(main, 0);
    }
    expect(written.bytes).toBeGreaterThan(6 * mib);
    for (let main = 101; main <= 140; main++) written.add(main, 0, record);
    expect(written.bytes).toBeLessThan(2 * mib);
  });

  it('never overwrites a record that it has returned', () => {
    const written = new WriteCache(800);
    written.add(1, 0, new Uint8Array(100).fill(1));
    const view = written.get(1, 0);
    for (let main = 2; main < 50; main++) written.add(main, 0, new Uint8Array(100).fill(main));
    expect(view).toEqual(new Uint8Array(100).fill(1));
  });

  it('caches nothing at size 0, and no record larger than a segment', () => {
    const none = new WriteCache(0);
    none.add(2, 0, new Uint8Array(1));
    expect(none.get(2, 0)).toBeNull();
    const small = new WriteCache(800);
    small.add(2, 0, new Uint8Array(101));
    small.add(3, 0, new Uint8Array(100));
    expect(small.get(2, 0)).toBeNull();
    expect(small.get(3, 0)).toHaveLength(100);
  });

  it('stores a copy of the record', () => {
    const written = new WriteCache(800);
    const record = new Uint8Array([1, 2, 3]);
    written.add(2, 0, record);
    record.fill(9);
    expect(written.get(2, 0)).toEqual(new Uint8Array([1, 2, 3]));
  });
});

const MIB = 1024 * 1024;

function holding(bytesMax: number): RangeCache {
  const ranged = new RangeCache();
  ranged.limit(bytesMax);
  return ranged;
}

/** Reads revisions [lo, hi) as a range would, and returns the number of hits. */
function read(ranged: RangeCache, lo: number, hi: number): number {
  let found = 0;
  for (let main = lo; main < hi; main++) {
    if (ranged.get(main, 0) !== null) found++;
    else ranged.add(main, 0, new Uint8Array(1_000).fill(main));
  }
  return found;
}

describe('RangedRecords', () => {
  it(`returns the added record or null while the size limit changes (SEED=${seed})`, () => {
    const random = new Random(seed);
    const ranged = holding(2 * MIB);
    const model = new Map<string, Uint8Array>();
    let found = 0;
    for (let i = 0; i < 60_000; i++) {
      const main = 1 + random.below(20_000);
      // A sub revision above 8191 has a string ID.
      const sub = random.below(3) === 0 ? random.pick([1, 64, 9_000]) : 0;
      const name = `${main}.${sub}`;
      const record = model.get(name) ?? new Uint8Array(random.below(700)).fill(random.below(256));
      model.set(name, record);
      const kept = ranged.get(main, sub);
      if (kept !== null) found++;
      const reply = kept ?? ranged.add(main, sub, record);
      if (Buffer.compare(reply as Uint8Array, record) !== 0)
        throw new Error(`${name} is another record`);
      if (i % 5_000 === 0) {
        const bytesMax = random.below(4) * MIB;
        ranged.limit(bytesMax);
        expect(ranged.bytes).toBeLessThanOrEqual(bytesMax);
      }
    }
    expect(found).toBeGreaterThan(1_000);
  });

  it('retains most of a range that is larger than the cache', () => {
    const ranged = holding(4 * MIB);
    const count = 5_000;
    expect(read(ranged, 1, count)).toBe(0);
    for (let i = 0; i < 3; i++) expect(read(ranged, 1, count)).toBeGreaterThan(count * 0.6);
    expect(ranged.bytes).toBeLessThanOrEqual(4 * MIB);
  });

  it('is not flushed by one list of ten times its size', () => {
    const ranged = new RangeCache();
    ranged.limit(4 * MIB, 43_000 * 1_000);
    read(ranged, 1, 3_000);
    read(ranged, 3_000, 43_000);
    expect(read(ranged, 1, 3_000)).toBe(2_999);
  });

  it('a new range that is read repeatedly takes over the cache', () => {
    const ranged = holding(4 * MIB);
    for (let i = 0; i < 3; i++) read(ranged, 1, 3_000);
    for (let i = 0; i < 3; i++) read(ranged, 10_001, 13_000);
    expect(read(ranged, 10_001, 13_000)).toBe(2_999);
  });

  it('a returned view is unchanged after its segment is evicted', () => {
    const ranged = holding(MIB / 2);
    const view = ranged.add(7, 0, new Uint8Array(1_000).fill(7));
    expect(view).toEqual(ranged.get(7, 0));
    for (let i = 1; i < 6; i++) read(ranged, 1_000 * i, 1_000 * i + 900);
    expect(ranged.get(7, 0)).toBeNull();
    expect(view).toEqual(new Uint8Array(1_000).fill(7));
  });

  it('returns the original record if it is too large or the cache has no space', () => {
    const large = new Uint8Array(16 * 1024);
    expect(holding(MIB).add(2, 0, large)).toBe(large);
    const small = new Uint8Array(9);
    expect(holding(0).add(2, 0, small)).toBe(small);
    const cleared = holding(MIB);
    cleared.add(2, 0, small);
    cleared.clear();
    expect([cleared.get(2, 0), cleared.bytes]).toEqual([null, 0]);
    cleared.add(2, 0, small);
    expect(cleared.get(2, 0)).toEqual(small);
  });
});

test('a repeated large range returns the same response without reading the engine', () => {
  const at = new StoreHarness();
  const count = 12_000;
  for (let i = 0; i < count; i++) {
    const key = encodeUtf8(`k${(i * 7_919) % count}`);
    at.write({ type: 'put', request: PutRequest.create({ key, value: encodeUtf8(`${i}`) }) });
  }
  at.flush();
  at.reopen();
  const get = jest.spyOn(at.engine, 'get');
  const request = RangeRequest.create({ key: new Uint8Array(1), rangeEnd: new Uint8Array(1) });
  const first = at.range(request);
  expect(get.mock.calls.reduce((sum, [keys]) => sum + keys.length, 0)).toBe(count);
  get.mockClear();
  expect(at.range(request)).toEqual(first);
  expect(get).not.toHaveBeenCalled();
});
