import { readFlags } from '../../shared/flags/parse-flags.js';
import { orUsageError } from '../../shared/subcommand/errors.js';
import { ROLLBACK } from './flags.js';
import { readRollbackOptions } from './rollback-options.js';

const read = (...args: string[]) => readRollbackOptions(orUsageError(readFlags(args, ROLLBACK)));

test('reads a revision or a time', () => {
  expect(read('a/', '--to-revision', '7').point).toEqual({ type: 'revision', revision: 7 });
  expect(read('--all-keys', '--to-time', '1m').point.type).toBe('time');
});

test.each([
  [['', '--to-revision=7'], 'either a PREFIX that is not empty or --all-keys'],
  [['a/', '--all-keys', '--to-revision=7'], 'either a PREFIX'],
  [['a/', 'b/', '--to-revision=7'], 'unexpected argument: b/'],
  [['a/'], 'requires --to-revision or --to-time'],
  [['a/', '--to-revision=7', '--to-time=1m'], 'cannot be used together'],
  [['a/', '--to-revision=7', '--delete-leased=1f,x'], 'lease IDs in hexadecimal, got "x"'],
  [['a/', '--to-revision=0'], '--to-revision must be a positive integer'],
  [['a/', '--to-revision=7', '--timeline=1'], '--timeline requires --from'],
])('rejects %j', (args, message) => {
  expect(() => read(...args)).toThrow(message);
});
