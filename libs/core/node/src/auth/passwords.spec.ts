import { NO_PROBE, type PasswordError } from '@conclave/base';
import { BcryptPasswords, type PasswordOptions } from './passwords.js';

/**
 * Uses a fake bcrypt whose hashes contain the password. The test decides when each check completes.
 */
function setUp(options: Partial<PasswordOptions> = {}) {
  const running: (() => void)[] = [];
  let checks = 0;
  const bcrypt = {
    hash: async (password: string, cost: number) => `${cost}:${password}`,
    compare: async (password: string, hash: string) => {
      checks++;
      await new Promise<void>((resolve) => running.push(resolve));
      return hash.endsWith(`:${password}`);
    },
  };
  const settings = { cost: 10, parallel: 2, waitingMax: 3, ...options };
  const passwords = new BcryptPasswords(settings, NO_PROBE, () => bcrypt);
  const verify = (password: string, hash: string): Promise<PasswordError | boolean> =>
    new Promise((resolve) => {
      passwords.verify(password, hash, (refusal, matches) => resolve(refusal ?? matches));
    });
  const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  /** Completes all running and queued checks. */
  const finish = async (): Promise<void> => {
    for (let i = 0; i < 10; i++) {
      for (const end of running.splice(0)) end();
      await nextIteration();
    }
  };
  return { passwords, verify, nextIteration, finish, running, checks: () => checks };
}

test('limits concurrent and queued checks, and rejects the rest immediately', async () => {
  const { verify, nextIteration, finish, running } = setUp();
  const first = [1, 2].map((n) => verify(`wrong ${n}`, 'x'));
  await nextIteration();
  expect(running).toHaveLength(2);
  const waiting = [3, 4, 5].map((n) => verify(`wrong ${n}`, 'x'));
  expect(await verify('wrong 6', 'x')).toBe('busy');
  expect(running).toHaveLength(2);
  await finish();
  expect(await Promise.all([...first, ...waiting])).toEqual([false, false, false, false, false]);
});

test('caches a correct password but never a wrong one (CVE-2020-15115)', async () => {
  const { verify, finish, checks } = setUp({ parallel: 1 });
  const together = Promise.all([1, 2, 3].map(() => verify('right', '10:right')));
  await finish();
  expect(await together).toEqual([true, true, true]);
  expect(await verify('right', '10:right')).toBe(true);
  expect(checks()).toBe(1);
  const wrong = verify('wrong', '10:right');
  await finish();
  expect(await wrong).toBe(false);
  const other = verify('right', '10:changed');
  await finish();
  expect(await other).toBe(false);
  expect(checks()).toBe(3);
});

test('checks the password of 15,000 simultaneous logins once, even if the queue is full', async () => {
  const { verify, finish, checks } = setUp({ parallel: 1 });
  const wrong = [1, 2].map((n) => verify(`wrong ${n}`, '10:right'));
  const logins = Promise.all(Array.from({ length: 15_000 }, () => verify('right', '10:right')));
  await finish();
  expect(new Set(await logins)).toEqual(new Set([true]));
  expect(await Promise.all(wrong)).toEqual([false, false]);
  expect(checks()).toBe(3);
});

test('completes a shared check for the callers that did not cancel it', async () => {
  const { passwords, verify, finish } = setUp();
  const cancelled = jest.fn();
  const cancel = passwords.verify('right', '10:right', cancelled);
  const remaining = verify('right', '10:right');
  cancel();
  await finish();
  expect(await remaining).toBe(true);
  expect(cancelled).not.toHaveBeenCalled();
});

test('limits the memory of waiting callers, and releases it', async () => {
  const { passwords, verify, finish } = setUp();
  const cancel = passwords.verify('right', '10:right', () => undefined, 64 * 1024 * 1024 - 1024);
  expect(await verify('right', '10:right')).toBe('busy');
  cancel();
  const login = verify('right', '10:right');
  await finish();
  expect(await login).toBe(true);
});

test('skips a check that was cancelled', async () => {
  const { passwords, verify, nextIteration, finish, checks } = setUp({ parallel: 1 });
  const first = verify('wrong', 'x');
  await nextIteration();
  const drop = passwords.verify('dropped', 'x', () => {
    throw new Error('the cancelled check was run');
  });
  drop();
  await finish();
  expect(await first).toBe(false);
  expect(checks()).toBe(1);
});

test('rejects a password longer than the 72 bytes that bcrypt reads', async () => {
  const { passwords } = setUp();
  const hash = (password: string): Promise<string> =>
    new Promise((resolve) => {
      passwords.hash(password, (refusal, text) => resolve(refusal ?? text));
    });
  expect(await hash('é'.repeat(37))).toBe('too-long');
  expect(await hash('é'.repeat(36))).toBe(`10:${'é'.repeat(36)}`);
});

test('reports an error if the native addon is missing', async () => {
  const missing = (): never => {
    throw new Error('no such addon');
  };
  const passwords = new BcryptPasswords({ cost: 10 }, NO_PROBE, missing);
  const result = new Promise((resolve) => {
    passwords.verify('a', 'x', (refusal) => resolve(refusal));
  });
  expect(await result).toBe('broken');
});

test('verifies a hash that etcd created', async () => {
  const passwords = new BcryptPasswords({ cost: 4 }, NO_PROBE);
  const matches = (password: string, hash: string): Promise<unknown> =>
    new Promise((resolve) => {
      passwords.verify(password, hash, (refusal, right) => resolve(refusal ?? right));
    });
  // Generated by Go's bcrypt for the password "pw".
  const etcdHash = '$2a$04$fxu4y6yKXHHR/hzweiSJIOvQKX6NkzY5UnIq0pFGnLQi5ZTGqEZQy';
  expect(await matches('pw', etcdHash)).toBe(true);
  expect(await matches('PW', etcdHash)).toBe(false);
});
