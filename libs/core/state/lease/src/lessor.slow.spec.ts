import { DeadlineHeap, Random } from '@conclave/base';
import { Lessor, MAX_TTL_SECONDS } from './index.js';

const OPTIONS = { minTtlSeconds: 2, maxTtlSeconds: MAX_TTL_SECONDS };

function primary(nowMs = 0): Lessor {
  const lessor = new Lessor(OPTIONS);
  lessor.promote(nowMs, 0);
  return lessor;
}

describe('grant', () => {
  test.each([
    [2, 2],
    [1, 2],
    [0, 2],
    [-5, 2],
    [600, 600],
    [MAX_TTL_SECONDS, MAX_TTL_SECONDS],
  ])('grants TTL %d as %d', (requested, granted) => {
    const lessor = new Lessor(OPTIONS);
    expect(lessor.grant(7n, requested, 0)).toEqual({ ok: true, ttl: granted });
    expect(lessor.view(7n, 0)).toMatchObject({ id: 7n, ttl: granted, remaining: granted });
  });

  test('rejects a TTL above the maximum before checking the ID', () => {
    const lessor = new Lessor(OPTIONS);
    lessor.grant(7n, 10, 0);
    const refusal = { ok: false, code: 'lease-ttl-too-large' };
    expect(lessor.grant(7n, MAX_TTL_SECONDS + 1, 0)).toEqual(refusal);
    expect(lessor.grant(8n, Number.MAX_SAFE_INTEGER, 0)).toEqual(refusal);
    expect(lessor.size).toBe(1);
  });

  test('rejects a duplicate ID and leaves the lease unchanged', () => {
    const lessor = primary();
    lessor.grant(7n, 10, 0);
    expect(lessor.grant(7n, 99, 5_000)).toEqual({ ok: false, code: 'lease-exists' });
    expect(lessor.view(7n, 5_000)).toMatchObject({ ttl: 10, remaining: 5 });
  });

  test('accepts negative IDs and rejects ID 0', () => {
    const lessor = new Lessor(OPTIONS);
    expect(lessor.grant(-1n, 10, 0).ok).toBe(true);
    expect(lessor.grant(0n, 10, 0)).toEqual({ ok: false, code: 'lease-not-found' });
    expect(lessor.exists(-1n)).toBe(true);
    expect(lessor.exists(0n)).toBe(false);
  });
});

describe('keys', () => {
  test('a moved key is attached only to its new lease', () => {
    const lessor = new Lessor(OPTIONS);
    lessor.grant(1n, 10, 0);
    lessor.grant(2n, 10, 0);
    lessor.move('k', 0n, 1n);
    lessor.move('k', 1n, 2n);
    expect(lessor.view(1n, 0)?.keys).toEqual([]);
    expect(lessor.view(2n, 0)?.keys).toEqual(['k']);
    lessor.move('k', 2n, 0n);
    expect(lessor.view(2n, 0)?.keys).toEqual([]);
  });

  test('revoke removes the lease and returns its keys in byte order', () => {
    const lessor = new Lessor(OPTIONS);
    lessor.grant(1n, 10, 0);
    for (const key of ['b', 'a\xff', 'a', 'a\x00', '\xffz']) lessor.move(key, 0n, 1n);
    expect(lessor.revoke(1n)).toEqual(['a', 'a\x00', 'a\xff', 'b', '\xffz']);
    expect(lessor.exists(1n)).toBe(false);
    expect(lessor.revoke(1n)).toBeNull();
    // The store then deletes the keys and reports each as detached.
    expect(() => lessor.move('a', 1n, 0n)).not.toThrow();
  });

  test('move asserts that the key is attached and the target lease exists', () => {
    const lessor = new Lessor(OPTIONS);
    lessor.grant(1n, 10, 0);
    expect(() => lessor.move('k', 1n, 0n)).toThrow('the key is attached to the source lease');
    expect(() => lessor.move('k', 0n, 9n)).toThrow('the target lease exists');
  });

  test('restores leases and attachments, and reports a key whose lease is missing', () => {
    const lessor = new Lessor(OPTIONS);
    lessor.restore(5n, 60);
    expect(lessor.attach('k', 5n)).toBe(true);
    expect(lessor.attach('k', 6n)).toBe(false);
    lessor.promote(1_000, 0);
    expect(lessor.view(5n, 1_000)).toMatchObject({ ttl: 60, remaining: 60, keys: ['k'] });
    lessor.reset();
    expect([lessor.size, lessor.primary]).toEqual([0, false]);
  });
});

describe('deadlines', () => {
  test('a follower does not expire or renew leases, and reports the full TTL', () => {
    const lessor = new Lessor(OPTIONS);
    lessor.grant(1n, 10, 0);
    expect(lessor.expired(1e12, 100, 1_000)).toEqual([]);
    expect(lessor.renew(1n, 1)).toBe('not-primary');
    expect(lessor.view(1n, 1e12)?.remaining).toBe(10);
  });

  test('a lease expires at its deadline, and a renewal restarts the TTL', () => {
    const lessor = primary();
    lessor.grant(1n, 10, 0);
    expect(lessor.expired(9_999, 100, 1_000)).toEqual([]);
    expect(lessor.renew(1n, 9_999)).toBe(10);
    expect(lessor.expired(19_998, 100, 1_000)).toEqual([]);
    expect(lessor.expired(19_999, 100, 1_000)).toEqual([1n]);
  });

  test('an expired lease cannot be renewed, even before it is revoked', () => {
    const lessor = primary();
    lessor.grant(1n, 10, 0);
    expect(lessor.renew(1n, 10_000)).toBe('expired');
    expect(lessor.renew(2n, 10_000)).toBe('not-found');
    lessor.revoke(1n);
    expect(lessor.renew(1n, 10_000)).toBe('not-found');
  });

  test('the remaining TTL is rounded down and can be negative', () => {
    const lessor = primary();
    lessor.grant(1n, 10, 0);
    const seen = [0, 1, 1_000, 9_001, 10_000, 10_001].map((now) => lessor.view(1n, now)?.remaining);
    expect(seen).toEqual([10, 9, 9, 0, 0, -1]);
  });

  test('an expired lease is reported once per retry interval until it is revoked', () => {
    const lessor = primary();
    lessor.grant(1n, 10, 0);
    expect(lessor.expired(10_000, 100, 5_000)).toEqual([1n]);
    expect(lessor.expired(14_999, 100, 5_000)).toEqual([]);
    expect(lessor.expired(15_000, 100, 5_000)).toEqual([1n]);
    lessor.revoke(1n);
    expect(lessor.expired(99_999, 100, 5_000)).toEqual([]);
  });

  test('reports at most `costMax` leases, in order of deadline plus TTL and then of ID', () => {
    const lessor = primary();
    for (const [id, ttl] of [
      [9n, 10],
      [3n, 5],
      [4n, 5],
      [-2n, 5],
    ] as const) {
      lessor.grant(id, ttl, 0);
    }
    expect(lessor.expired(20_000, 3, 60_000)).toEqual([-2n, 3n, 4n]);
    expect(lessor.expired(20_000, 3, 60_000)).toEqual([9n]);
    expect(lessor.expired(20_000, 3, 60_000)).toEqual([]);
  });

  test('lists IDs by deadline on the primary and by ID elsewhere', () => {
    const lessor = primary();
    lessor.grant(1n, 30, 0);
    lessor.grant(2n, 10, 0);
    lessor.grant(-3n, 20, 0);
    expect(lessor.ids()).toEqual([2n, -3n, 1n]);
    lessor.renew(2n, 9_000);
    lessor.renew(1n, 9_000);
    expect(lessor.ids()).toEqual([2n, -3n, 1n]);
    lessor.demote();
    expect(lessor.ids()).toEqual([-3n, 1n, 2n]);
  });
});

describe('leader change', () => {
  test('a new primary gives each lease its full TTL plus the extension', () => {
    const lessor = new Lessor(OPTIONS);
    lessor.grant(1n, 10, 0);
    lessor.promote(500_000, 1_000);
    expect(lessor.expired(510_999, 100, 1_000)).toEqual([]);
    expect(lessor.expired(511_000, 100, 1_000)).toEqual([1n]);
  });

  test('a renewal discards the extension', () => {
    const lessor = new Lessor(OPTIONS);
    lessor.grant(1n, 10, 0);
    lessor.promote(0, 5_000);
    expect(lessor.renew(1n, 1_000)).toBe(10);
    expect(lessor.expired(10_999, 100, 1_000)).toEqual([]);
    expect(lessor.expired(11_000, 100, 1_000)).toEqual([1n]);
  });

  test('a member that is promoted again renews leases that it had reported as expired', () => {
    const lessor = primary();
    lessor.grant(1n, 10, 0);
    expect(lessor.expired(10_000, 1, 60_000)).toEqual([1n]);
    lessor.demote();
    expect(lessor.expired(99_000, 1, 60_000)).toEqual([]);
    lessor.promote(100_000, 0);
    expect(lessor.renew(1n, 100_001)).toBe(10);
    expect(lessor.expired(110_001, 1, 60_000)).toEqual([1n]);
  });
});

describe('checkpoints', () => {
  const MINUTE = 60_000;

  /** Returns a primary, promoted at time 0, with a checkpoint interval of 5 minutes. */
  function checkpointing(): Lessor {
    const lessor = new Lessor(OPTIONS);
    lessor.promote(0, 0, 5 * MINUTE);
    return lessor;
  }

  test('are due every interval for leases that outlive it, with the TTL rounded up', () => {
    const lessor = checkpointing();
    lessor.grant(1n, 3_600, 0);
    lessor.grant(2n, 300, 0);
    expect(lessor.dueCheckpoints(5 * MINUTE - 1, 10)).toEqual([]);
    const first = lessor.dueCheckpoints(5 * MINUTE + 1, 10);
    expect(first).toEqual([{ id: 1n, remaining: 3_300 }]);
    expect(lessor.dueCheckpoints(10 * MINUTE, 10)).toEqual([]);
    expect(lessor.dueCheckpoints(10 * MINUTE + 1, 10)).toEqual([{ id: 1n, remaining: 3_000 }]);
  });

  test('are not due if disabled, on a follower, or for a revoked lease', () => {
    const off = primary();
    off.grant(1n, 3_600, 0);
    expect(off.dueCheckpoints(60 * MINUTE, 10)).toEqual([]);
    const lessor = checkpointing();
    lessor.grant(1n, 3_600, 0);
    lessor.grant(2n, 3_600, 0);
    lessor.revoke(1n);
    expect(lessor.dueCheckpoints(6 * MINUTE, 10).map((due) => due.id)).toEqual([2n]);
    lessor.demote();
    expect(lessor.dueCheckpoints(60 * MINUTE, 10)).toEqual([]);
  });

  test('are limited to `max` per call', () => {
    const lessor = checkpointing();
    for (let id = 1n; id <= 5n; id++) lessor.grant(id, 3_600, 0);
    expect(lessor.dueCheckpoints(6 * MINUTE, 3).length).toBe(3);
    expect(lessor.dueCheckpoints(6 * MINUTE, 3).length).toBe(2);
    expect(lessor.dueCheckpoints(6 * MINUTE, 3).length).toBe(0);
  });

  test('bound the scan when many leases need no checkpoint', () => {
    const lessor = new Lessor(OPTIONS);
    for (let id = 1n; id <= 500n; id++) lessor.grant(id, 3_600, 0);
    // With the 10-minute extension, each lease still has more than its TTL left.
    lessor.promote(0, 10 * MINUTE, 5 * MINUTE);
    const scans = jest.spyOn(DeadlineHeap.prototype, 'peek');
    try {
      expect(lessor.dueCheckpoints(5 * MINUTE + 1, 10)).toEqual([]);
      expect(scans.mock.calls.length).toBeLessThanOrEqual(100);
    } finally {
      scans.mockRestore();
    }
    expect(lessor.dueCheckpoints(11 * MINUTE, 10).length).toBe(10);
  });

  test('give a lease its remaining TTL plus the extension on a new primary', () => {
    const lessor = new Lessor(OPTIONS);
    lessor.grant(1n, 3_600, 0);
    expect(lessor.checkpoint(1n, 600, 0, 1)).toBe(true);
    expect(lessor.checkpoint(9n, 600, 0, 1)).toBe(false);
    lessor.promote(1_000_000, 1_000);
    expect(lessor.view(1n, 1_000_000)).toMatchObject({ ttl: 3_600, remaining: 601 });
    expect(lessor.expired(1_600_999, 10, 1_000)).toEqual([]);
    expect(lessor.expired(1_601_000, 10, 1_000)).toEqual([1n]);
  });

  test('block renewal until a reset, whether applied or only proposed', () => {
    const lessor = checkpointing();
    lessor.grant(1n, 3_600, 0, 10);
    expect(lessor.renew(1n, 1_000)).toBe(3_600);
    expect(lessor.dueCheckpoints(6 * MINUTE, 10).length).toBe(1);
    expect([lessor.renew(1n, 6 * MINUTE), lessor.needsReset(1n)]).toEqual(['checkpointed', true]);
    lessor.checkpoint(1n, 3_300, 10, 11);
    expect(lessor.renew(1n, 6 * MINUTE)).toBe('checkpointed');
    lessor.checkpoint(1n, 0, 11, 12);
    expect([lessor.renew(1n, 6 * MINUTE), lessor.needsReset(1n)]).toEqual([3_600, false]);
    expect(lessor.view(1n, 6 * MINUTE)?.remaining).toBe(3_600);
  });

  test('are postponed while a renewal waits for a reset', () => {
    const lessor = checkpointing();
    lessor.grant(1n, 3_600, 0, 10);
    expect(lessor.dueCheckpoints(5 * MINUTE, 10).length).toBe(1);
    expect(lessor.renew(1n, 9 * MINUTE)).toBe('checkpointed');
    expect(lessor.dueCheckpoints(13 * MINUTE, 10)).toEqual([]);
    expect(lessor.dueCheckpoints(14 * MINUTE, 10).length).toBe(1);
  });

  test('are ignored if measured before a reset', () => {
    const lessor = checkpointing();
    lessor.grant(1n, 3_600, 0, 10);
    lessor.checkpoint(1n, 0, 11, 12);
    expect(lessor.checkpoint(1n, 3_000, 11, 13)).toBe(false);
    expect(lessor.view(1n, 0)?.checkpointed).toBe(0);
    expect(lessor.checkpoint(1n, 3_000, 12, 14)).toBe(true);
  });
});

describe('against a reference model', () => {
  test('matches on random grants, renewals, revokes, attachments and leader changes', () => {
    const seed = Number(process.env['SEED'] ?? 20_260_802);
    const random = new Random(seed);
    const lessor = new Lessor(OPTIONS);
    const model = new Map<
      bigint,
      { ttl: number; end: number; keys: Set<string>; reported: number }
    >();
    const holder = new Map<string, bigint>();
    let leads = false;
    let now = 0;
    for (let step = 0; step < 8_000; step++) {
      now += random.below(300);
      const id = BigInt(1 + random.below(40));
      const lease = model.get(id);
      const kind = random.below(100);
      if (kind < 25) {
        const ttl = random.below(30) - 5;
        const result = lessor.grant(id, ttl, now);
        expect(result.ok).toBe(lease === undefined);
        const granted = Math.max(2, ttl);
        if (lease === undefined) {
          model.set(id, {
            ttl: granted,
            end: now + granted * 1_000,
            keys: new Set(),
            reported: -1,
          });
        }
      } else if (kind < 45) {
        const expected = !leads
          ? 'not-primary'
          : lease === undefined
            ? 'not-found'
            : lease.end <= now
              ? 'expired'
              : lease.ttl;
        expect(lessor.renew(id, now)).toBe(expected);
        if (typeof expected === 'number' && lease) lease.end = now + lease.ttl * 1_000;
      } else if (kind < 55) {
        const keys = lessor.revoke(id);
        expect(keys).toEqual(lease === undefined ? null : [...lease.keys].sort());
        for (const key of keys ?? []) {
          holder.delete(key);
          lessor.move(key, id, 0n);
        }
        model.delete(id);
      } else if (kind < 85) {
        const key = `k${random.below(30)}`;
        const from = holder.get(key) ?? 0n;
        const to = lease === undefined || random.chance(0.3) ? 0n : id;
        lessor.move(key, from, to);
        model.get(from)?.keys.delete(key);
        if (to === 0n) holder.delete(key);
        else {
          holder.set(key, to);
          lease?.keys.add(key);
        }
      } else if (kind < 98) {
        const due = [...model]
          .filter(
            ([, l]) => leads && l.end <= now && (l.reported < l.end || l.reported + 700 <= now),
          )
          .sort(
            (a, b) => a[1].end - b[1].end + (a[1].ttl - b[1].ttl) * 1_000 || Number(a[0] - b[0]),
          )
          .map(([i]) => i);
        const reported = lessor.expired(now, 3, 700);
        expect(reported).toEqual(due.slice(0, 3));
        for (const i of reported) (model.get(i) as { reported: number }).reported = now;
      } else if (leads) {
        lessor.demote();
        leads = false;
      } else {
        lessor.promote(now, 500);
        leads = true;
        for (const l of model.values()) {
          l.end = now + l.ttl * 1_000 + 500;
          l.reported = -1;
        }
      }
      expect(lessor.size).toBe(model.size);
    }
  });

  test('grants, renews, promotes and expires 100,000 leases', () => {
    const lessor = primary();
    const n = 100_000;
    for (let i = 1; i <= n; i++) lessor.grant(BigInt(i), 60, 0);
    for (let i = 1; i <= n; i++) lessor.renew(BigInt((i * 7_919) % n || n), i);
    lessor.promote(1_000_000, 1_000);
    let total = 0;
    for (let now = 1_000_000; total < n && now < 1_400_000; now += 500) {
      const ids = lessor.expired(now, 500, 60_000);
      for (const id of ids) lessor.revoke(id);
      total += ids.length;
    }
    expect(total).toBe(n);
  });
});
