import { Lessor, MAX_TTL_SECONDS } from './index.js';

const OPTIONS = { minTtlSeconds: 2, maxTtlSeconds: MAX_TTL_SECONDS };

function primary(nowMs = 0): Lessor {
  const lessor = new Lessor(OPTIONS);
  lessor.promote(nowMs, 0);
  return lessor;
}

/** Returns every lease that has expired by `nowMs` and was not reported before. */
function drain(lessor: Lessor, nowMs: number): bigint[] {
  const ids: bigint[] = [];
  while (lessor.hasExpiryBacklog(nowMs)) ids.push(...lessor.expired(nowMs, 1_000, 1e9));
  return ids;
}

describe('expiry backlog', () => {
  test('a short TTL overtakes a longer lease until that is overdue by the difference', () => {
    const lessor = primary();
    lessor.grant(1n, 30, 0);
    lessor.grant(2n, 3, 28_000);
    lessor.grant(3n, 3, 55_000);
    expect(drain(lessor, 60_000)).toEqual([2n, 1n, 3n]);
  });

  test('a lease that is revoked and granted again leaves the backlog', () => {
    const lessor = primary();
    lessor.grant(1n, 10, 0);
    lessor.grant(2n, 10, 0);
    expect(lessor.expired(10_000, 1, 1e9)).toEqual([1n]);
    lessor.revoke(2n);
    lessor.grant(2n, 10, 10_000);
    expect(drain(lessor, 19_999)).toEqual([]);
  });

  test('a lease with many keys uses up the budget of a call', () => {
    const lessor = primary();
    for (const id of [1n, 2n, 3n]) lessor.grant(id, 10, 0);
    for (let i = 0; i < 1_000; i++) lessor.move(`k${i}`, 0n, 2n);
    expect(lessor.expired(10_000, 100, 1e9)).toEqual([1n, 2n]);
  });

  test('one call examines a bounded number of renewed leases', () => {
    const lessor = primary();
    for (let id = 1n; id <= 5_000n; id++) lessor.grant(id, 10, 0);
    for (let id = 1n; id < 5_000n; id++) lessor.renew(id, 9_000);
    expect(lessor.expired(10_000, 100, 1e9)).toEqual([]);
    expect(drain(lessor, 10_000)).toEqual([5_000n]);
  });
});

describe('a promotion with more leases than one step adopts', () => {
  const LAST = 12_000n;

  function promoted(): Lessor {
    const lessor = new Lessor(OPTIONS);
    for (let id = 1n; id <= LAST; id++) lessor.restore(id, 10);
    lessor.promote(100_000, 1_000);
    return lessor;
  }

  test('the promotion continues in `expired`, and all leases expire at the same time', () => {
    const lessor = promoted();
    expect(lessor.hasExpiryBacklog(100_000)).toBe(true);
    expect(drain(lessor, 110_999)).toEqual([]);
    expect(drain(lessor, 111_000).length).toBe(Number(LAST));
  });

  test('a lease that has not been visited has the deadline of the promotion', () => {
    const lessor = promoted();
    expect(lessor.view(LAST, 105_000)?.remaining).toBe(6);
    expect(lessor.renew(LAST - 1n, 110_999)).toBe(10);
    expect(lessor.renew(LAST - 2n, 111_000)).toBe('expired');
    lessor.checkpoint(LAST - 3n, 1, 0, 1);
    lessor.revoke(LAST - 4n);
    lessor.grant(LAST - 4n, 10, 110_999);
    expect(drain(lessor, 110_999)).toEqual([]);
    expect(drain(lessor, 120_998).length).toBe(Number(LAST) - 2);
    expect(drain(lessor, 120_999)).toEqual([LAST - 4n, LAST - 1n]);
  });

  test('another promotion discards the backlog of expired leases', () => {
    const lessor = promoted();
    expect(lessor.expired(111_000, 1, 1e9)).toEqual([1n]);
    lessor.promote(111_000, 0);
    expect(drain(lessor, 120_999)).toEqual([]);
    expect(drain(lessor, 121_000).length).toBe(Number(LAST));
  });
});
