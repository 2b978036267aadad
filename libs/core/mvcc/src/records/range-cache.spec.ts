import { Random, encodeUtf8 } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { PutRequest, RangeRequest } from '@conclave/wire';
import { RangeCache } from './range-cache.js';
import { StoreHarness } from '../testing/store-harness.js';

const MIB = 1024 * 1024;
const seed = testSeed(process.env);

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
      if (Buffer.compare(reply, record) !== 0) throw new Error(`${name} is another record`);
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
