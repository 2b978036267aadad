import { WriteRate } from './quota-admission.js';

/** Returns the writes that saturated members admit in each second, with a commit latency of 10 ms. */
function writesPerSecond(members: number, perSecond: number, seconds: number): number[] {
  const rates = Array.from({ length: members }, () => new WriteRate(perSecond, 0, 0));
  const counts = Array.from({ length: seconds }, () => 0);
  let applied = 0;
  for (let nowMs = 0; nowMs < 1_000 * seconds; nowMs += 10) {
    const inFlight: WriteRate[] = [];
    for (const rate of rates) {
      for (rate.update(applied, nowMs, members); rate.hasToken; rate.acquire()) inFlight.push(rate);
    }
    for (const rate of inFlight) rate.release(false);
    applied += inFlight.length;
    const second = Math.floor(nowMs / 1_000);
    counts[second] = (counts[second] ?? 0) + inFlight.length;
  }
  return counts;
}

test.each([1, 3, 5])('%d members together stay at the limit after one burst each', (members) => {
  const counts = writesPerSecond(members, 200, 10);
  expect(counts[0]).toBeLessThanOrEqual(200 * (members + 1));
  const total = counts.reduce((sum, count) => sum + count);
  expect(Math.abs(total - 200 * 11)).toBeLessThanOrEqual(2 * members);
});

test('a member that catches up on old writes admits writes again within seconds', () => {
  const rate = new WriteRate(10, 0, 0);
  rate.update(1_000_000, 1, 3);
  expect(rate.hasToken).toBe(false);
  rate.update(1_000_000, 3_200, 3);
  expect(rate.hasToken).toBe(true);
});

test('cancelling a write does not return its token', () => {
  const rate = new WriteRate(1, 0, 0);
  rate.acquire();
  rate.release(true);
  expect(rate.hasToken).toBe(false);
});
