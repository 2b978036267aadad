import { LeaseGrace } from './lease-grace.js';

const [GRACE_MS, APPLY_STALL_MS] = [1_000, 200];
const newGrace = (): LeaseGrace => new LeaseGrace(GRACE_MS, APPLY_STALL_MS, 0);

test('deadlines are enforced up to the last poll while entries are being applied', () => {
  const grace = newGrace();
  for (let i = 1; i <= 10; i++) expect(grace.poll(100 * i, false, i, i + 5)).toBe(100 * i);
});

test('deadlines that pass during a pause are enforced after the grace period', () => {
  const grace = newGrace();
  grace.poll(100, false, 1, 1);
  expect(grace.poll(9_000, true, 1, 1)).toBe(100);
  expect(grace.poll(9_999, false, 1, 1)).toBe(100);
  expect(grace.poll(10_000, false, 1, 1)).toBe(10_000);
});

test('the grace period starts only when a stalled log is applied again', () => {
  const grace = newGrace();
  grace.poll(100, false, 1, 1);
  grace.poll(300, false, 1, 2);
  for (let nowMs = 400; nowMs <= 9_000; nowMs += 100) {
    expect(grace.poll(nowMs, false, 1, 2)).toBe(300);
  }
  expect(grace.poll(9_900, false, 2, 2)).toBe(300);
  expect(grace.poll(10_000, false, 2, 2)).toBe(10_000);
});

test('a pause at the end of a grace period gets a grace period of its own', () => {
  const grace = newGrace();
  grace.poll(300, true, 1, 1);
  grace.poll(1_290, false, 1, 1);
  grace.poll(9_000, true, 1, 1);
  expect(grace.poll(9_900, false, 1, 1)).toBe(1_290);
});

test('repeated pauses delay expiry by a bounded time, even with no normal poll between them', () => {
  const grace = newGrace();
  for (let nowMs = 300; nowMs < 60_000; nowMs += 300) {
    expect(nowMs - grace.poll(nowMs, true, 1, 1)).toBeLessThanOrEqual(4 * GRACE_MS);
  }
});
