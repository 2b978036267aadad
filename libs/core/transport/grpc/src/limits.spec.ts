import { TokenBucket } from '@conclave/sockets';

import { DeadlineWheel, type Timer } from './deadlines.js';
import { grpcLimits } from './limits.js';
import { PingPolicy } from './server/floods.js';

describe('deadlines', () => {
  class Call implements Timer {
    timerBucket = -1;
    expiredAt = -1;
    constructor(private readonly now: () => number) {}
    timerFired(): void {
      this.expiredAt = this.now();
    }
  }

  test('expire on time or slightly late, and not after removal', () => {
    let now = 1000;
    const wheel = new DeadlineWheel(() => now);
    const [a, b, c] = [new Call(() => now), new Call(() => now), new Call(() => now)];
    wheel.add(a, 5);
    wheel.add(b, 25);
    wheel.add(c, 25);
    wheel.remove(c);
    for (now = 1001; now <= 1040; now++) wheel.expire();
    expect(a.expiredAt).toBeGreaterThanOrEqual(1005);
    expect(a.expiredAt).toBeLessThanOrEqual(1015);
    expect(b.expiredAt).toBeGreaterThanOrEqual(1025);
    expect(b.expiredAt).toBeLessThanOrEqual(1035);
    expect(c.expiredAt).toBe(-1);
  });

  test('tolerate a one-hour pause and a very large timeout', () => {
    let now = 0;
    const wheel = new DeadlineWheel(() => now);
    const [soon, late] = [new Call(() => now), new Call(() => now)];
    wheel.add(soon, 50);
    wheel.add(late, 99_999_999 * 3_600_000);
    now = 3_600_000;
    wheel.expire();
    expect([soon.expiredAt, late.expiredAt]).toEqual([3_600_000, -1]);
    wheel.remove(late);
  });
});

describe('rate limits', () => {
  test('a token bucket allows its burst and then its rate', () => {
    const bucket = new TokenBucket(3, 1, 0);
    expect([0, 0, 0, 0].map((now) => bucket.take(now))).toEqual([true, true, true, false]);
    expect(bucket.take(999)).toBe(false);
    expect(bucket.take(2100)).toBe(true);
    expect(bucket.take(1e9)).toBe(true);
  });

  test('rejects the third early ping unless the server has sent data', () => {
    const policy = new PingPolicy(5000);
    expect([0, 1000, 2000, 3000].map((now) => policy.allows(now, 1))).toEqual([
      true,
      true,
      true,
      false,
    ]);
    const served = new PingPolicy(5000);
    for (let now = 0; now < 10_000; now += 10) {
      served.onFrameSent();
      expect(served.allows(now, 1)).toBe(true);
    }
  });

  test('counts infrequent pings as strikes if no call is open', () => {
    const policy = new PingPolicy(5000);
    expect([0, 6000, 12_000, 18_000].map((now) => policy.allows(now, 0)).at(-1)).toBe(false);
    const busy = new PingPolicy(5000);
    expect([0, 6000, 12_000, 18_000].map((now) => busy.allows(now, 1)).at(-1)).toBe(true);
  });
});

test('grpcLimits rejects inconsistent limits', () => {
  expect(() => grpcLimits({ messageBytesMax: 0 })).toThrow('messageBytesMax is positive');
  expect(() => grpcLimits({ callCreditBytes: 1024 })).toThrow('not below the protocol default');
  expect(() => grpcLimits({ connectionWindowBytes: 100_000 })).toThrow('holds one call');
});
