import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { WriteCache } from './write-cache.js';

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
