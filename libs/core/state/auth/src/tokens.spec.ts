import { Tokens } from './tokens.js';

const options = { ttlMs: 100, tokensMax: 3 };

describe('Tokens', () => {
  test('each use renews a token, and an unused token expires', () => {
    const tokens = new Tokens(options);
    tokens.add('t', 'ann', 0);
    expect(tokens.use('t', 99)).toBe('ann');
    expect(tokens.use('t', 198)).toBe('ann');
    expect(tokens.use('t', 298)).toBeNull();
    expect(tokens.size).toBe(0);
  });

  test("revokes only the given user's tokens", () => {
    const tokens = new Tokens(options);
    tokens.add('t1', 'ann', 0);
    tokens.add('t2', 'bob', 0);
    tokens.add('t3', 'ann', 0);
    tokens.revokeUser('ann');
    expect(['t1', 't2', 't3'].map((token) => tokens.use(token, 1))).toEqual([null, 'bob', null]);
  });

  test('evicts the oldest token at the limit', () => {
    const tokens = new Tokens(options);
    for (const token of ['t1', 't2', 't3', 't4']) tokens.add(token, 'ann', 0);
    expect(tokens.use('t1', 1)).toBeNull();
    expect(tokens.use('t4', 1)).toBe('ann');
    expect(tokens.size).toBe(3);
  });

  test('does not evict a token that is in use', () => {
    const tokens = new Tokens(options);
    for (const token of ['t1', 't2', 't3']) tokens.add(token, 'ann', 0);
    tokens.use('t1', 20);
    tokens.renew('t2', 20);
    tokens.add('t4', 'ann', 20);
    expect(tokens.list()).toEqual(['t4', 't2', 't1']);
  });

  test('local use is reported once per interval, and a remote renewal never', () => {
    const tokens = new Tokens(options);
    for (const token of ['local', 'remote']) tokens.add(token, 'ann', 0);
    const reported = [5, 10, 15, 20].map((nowMs) => {
      tokens.use('local', nowMs);
      tokens.renew('remote', nowMs);
      return tokens.takeUsed(10);
    });
    expect(reported).toEqual([[], ['local'], [], ['local']]);
  });

  test('adding a known token can extend its lifetime up to the TTL, and evicts nothing', () => {
    const tokens = new Tokens({ ...options, tokensMax: 1 });
    const remaining = [30, 10, 60, 500].map((remainingMs) => {
      tokens.add('t', 'ann', 0, remainingMs);
      return tokens.peek('t', 5)?.remainingMs;
    });
    expect(remaining).toEqual([25, 25, 55, 95]);
  });

  test('a remote renewal extends only a valid token', () => {
    const tokens = new Tokens(options);
    tokens.add('t', 'ann', 0);
    expect([tokens.renew('t', 99), tokens.renew('other', 99)]).toEqual([true, false]);
    expect(tokens.peek('t', 100)).toEqual({ token: 't', username: 'ann', remainingMs: 99 });
    expect(tokens.renew('t', 199)).toBe(false);
  });

  test('reports uses in batches of a limited size', () => {
    const tokens = new Tokens(options);
    for (const token of ['t1', 't2', 't3']) {
      tokens.add(token, 'ann', 0);
      tokens.use(token, 50);
    }
    expect([tokens.takeUsed(2), tokens.takeUsed(2)]).toEqual([['t1', 't2'], ['t3']]);
  });

  test('counts revocations and clears', () => {
    const tokens = new Tokens(options);
    tokens.revokeUser('ann');
    tokens.clear();
    expect([tokens.revocations, tokens.clears]).toEqual([2, 1]);
  });

  test('removes only expired tokens, and only each time the size has doubled', () => {
    const tokens = new Tokens({ ttlMs: 10, tokensMax: 100_000 });
    const add = (count: number, nowMs: number): number => {
      for (let i = 0; i < count; i++) tokens.add(`${nowMs}.${i}`, 'ann', nowMs);
      return tokens.size;
    };
    expect(add(1_025, 0)).toBe(1_025);
    expect(add(1_023, 5)).toBe(2_048);
    expect(add(1, 10)).toBe(1_024);
    expect(add(1_022, 15)).toBe(2_046);
  });

  test('expired tokens do not accumulate', () => {
    const tokens = new Tokens({ ttlMs: 10, tokensMax: 100_000 });
    for (let i = 0; i < 10_000; i++) tokens.add(`t${i}`, 'ann', i);
    expect(tokens.size).toBeLessThan(2_000);
  });
});
