import { COMMANDS } from '../../commands/command-table.js';
import { CONNECTION } from './flag-table.js';
import { mayHoldPassword } from './password-arguments.js';

const flags = [...CONNECTION, ...COMMANDS.flatMap((command) => command.flags ?? [])];
const secret = flags.filter(({ name, value }) => /PASSWORD/.test(value) || name.includes('jwt'));

test('detects every flag that takes a password, in every syntax', () => {
  expect(secret.map(({ name }) => name)).toContain('dest-password');
  for (const { name } of secret) {
    for (const words of [[`--${name}`, 'x'], [`--${name}=x`], [`-${name}=x`]]) {
      expect([words, mayHoldPassword(['get', 'a', ...words])]).toEqual([words, true]);
    }
  }
  expect(mayHoldPassword(['user', 'add', 'ann:x'])).toBe(true);
});

test('does not match a command line without a password', () => {
  expect(mayHoldPassword(['get', 'user/1', '--prefix', '--endpoints=passwords:2379'])).toBe(false);
});
