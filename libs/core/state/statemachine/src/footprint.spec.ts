import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { LogWriter, Member } from './testing/member.js';

const seed = testSeed(process.env);

test(`what is removed no longer counts (SEED=${seed})`, () => {
  const random = new Random(seed);
  const member = new Member({ smallIndexKeys: 0 });
  const log = new LogWriter();
  member.apply(log.put('first'));
  const empty = member.machine.footprint;
  const leases = [1n, 2n, 3n, 4n];
  for (const lease of leases) member.apply(log.grant(lease));
  for (let i = 0; i < 3_000; i++) {
    const key = `k${random.below(random.pick([3, 600]))}`;
    if (random.chance(0.2)) member.apply(log.delete(key));
    else member.apply(log.put(key, 'v', random.pick([0n, ...leases])));
    if (!random.chance(0.002)) continue;
    member.apply(log.compact(member.machine.store.revision));
    member.compactAll();
  }
  expect(member.machine.footprint.heapBytes).toBeGreaterThan(5 * empty.heapBytes);
  for (const lease of leases) member.apply(log.revoke(lease));
  for (let i = 0; i < 600; i++) member.apply(log.delete(`k${i}`));
  member.apply(log.put('first'));
  member.apply(log.compact(member.machine.store.revision));
  member.compactAll();
  expect(member.machine.footprint.heapBytes).toBe(empty.heapBytes);
  expect(member.machine.footprint.nativeBytes).toBeLessThan(1_000);
});

test('a small index does not pack the short keys that it loads after a long one', () => {
  const [member, log] = [new Member(), new LogWriter()];
  member.apply(log.put('a'.repeat(300), 'v'));
  for (let i = 0; i < 100; i++) member.apply(log.put(`b${i}`, 'v'));
  member.apply(log.compact(member.machine.store.revision));
  member.compactAll();
  member.write();
  const { heapBytes } = member.machine.footprint;
  member.load();
  expect(member.machine.footprint.heapBytes).toBeGreaterThan(0.9 * heapBytes);
});

test.each([
  [20, 'versions'],
  [4_096, 'keys'],
])('keys of %d bytes with three versions are mostly %s', (length, kind) => {
  const [member, log] = [new Member({ smallIndexKeys: 0 }), new LogWriter()];
  for (let i = 0; i < 300; i++) member.apply(log.put(String(i % 100).padEnd(length, 'k')));
  expect(member.machine.footprints[0]?.kind).toBe(kind);
});
