import { chooseStartSource } from './start-rule.js';

const USED = { url: 'file:///used', isUsed: true };
const UNUSED = { url: 'file:///unused', isUsed: false };
const OLD = { url: 'file:///old', isUsed: true };

test.each([
  [null, null, 'empty'],
  [UNUSED, null, 'empty'],
  [UNUSED, UNUSED, 'empty'],
  [USED, USED, 'restore'],
  [UNUSED, OLD, 'restore'],
  [null, OLD, 'restore'],
  [USED, null, 'file:///used holds the backup of an existing cluster'],
  [USED, OLD, 'file:///used holds the backup of an existing cluster'],
  [null, UNUSED, 'there is no backup at file:///unused'],
])('--backup-url %j and --restore-from %j: %s', (backup, restore, expected) => {
  const source = chooseStartSource(backup, restore);
  expect(source.type === 'wait' ? source.reason : source.type).toContain(expected);
});
