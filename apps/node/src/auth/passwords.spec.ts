import { NO_PROBE, type PasswordRefusal } from '@conclave/base';
import { BcryptPasswords, type PasswordOptions } from './passwords.js';

/** A hash that says its password; each check ends when the test says so. */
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
  const verify = (password: string, hash: string): Promise<PasswordRefusal | boolean> =>
    new Promise((resolve) => {
      passwords.verify(password, hash, (refusal, isRight) => resolve(refusal ?? isRight));
    });
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  /** Lets every check end, and those that wait behind it. */
  const finish = async (): Promise<void> => {
    for (let i = 0; i < 10; i++) {
      for (const end of running.splice(0)) end();
      await turn();
    }
  };
  return { passwords, verify, turn, finish, running, checks: () => checks };
}

test('few are checked at a time, few wait, and the rest is refused at once', async () => {
  const { verify, turn, finish, running } = setUp();
  const first = [1, 2].map((n) => verify(`wrong ${n}`, 'x'));
  await turn();
  expect(running).toHaveLength(2);
  const waiting = [3, 4, 5].map((n) => verify(`wrong ${n}`, 'x'));
  expect(await verify('wrong 6', 'x')).toBe('busy');
  expect(running).toHaveLength(2);
  await finish();
  expect(await Promise.all([...first, ...waiting])).toEqual([false, false, false, false, false]);
});

test('a password that was right is known again, wrong ones cost their price (CVE-2020-15115)', async () => {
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

test('what nobody waits for any more is not checked', async () => {
  const { passwords, verify, turn, finish, checks } = setUp({ parallel: 1 });
  const first = verify('wrong', 'x');
  await turn();
  const drop = passwords.verify('dropped', 'x', () => {
    throw new Error('nobody waits for it');
  });
  drop();
  await finish();
  expect(await first).toBe(false);
  expect(checks()).toBe(1);
});

test('more than 72 bytes are no password: bcrypt would not look at the rest', async () => {
  const { passwords } = setUp();
  const hash = (password: string): Promise<string> =>
    new Promise((resolve) => {
      passwords.hash(password, (refusal, text) => resolve(refusal ?? text));
    });
  expect(await hash('é'.repeat(37))).toBe('too-long');
  expect(await hash('é'.repeat(36))).toBe(`10:${'é'.repeat(36)}`);
});

test('a machine without the addon refuses, and goes on', async () => {
  const missing = (): never => {
    throw new Error('no such addon');
  };
  const passwords = new BcryptPasswords({ cost: 10 }, NO_PROBE, missing);
  const answer = new Promise((resolve) => {
    passwords.verify('a', 'x', (refusal) => resolve(refusal));
  });
  expect(await answer).toBe('broken');
});

test('the hashes are those of etcd, both ways', async () => {
  const passwords = new BcryptPasswords({ cost: 4 }, NO_PROBE);
  const isRight = (password: string, hash: string): Promise<unknown> =>
    new Promise((resolve) => {
      passwords.verify(password, hash, (refusal, right) => resolve(refusal ?? right));
    });
  // Made by Go's bcrypt for the password "pw".
  const ofEtcd = '$2a$04$fxu4y6yKXHHR/hzweiSJIOvQKX6NkzY5UnIq0pFGnLQi5ZTGqEZQy';
  expect(await isRight('pw', ofEtcd)).toBe(true);
  expect(await isRight('PW', ofEtcd)).toBe(false);
});
