/** Tests the history checker on small histories, each with one violation. */
import { HistoryChecker, PAIR, type ObservedKey } from '../testing/chaos/history-checker.js';

const kv = (key: string, value: string, mod: number, version = 1, create = mod): ObservedKey => ({
  key,
  value,
  version,
  createRevision: create,
  modRevision: mod,
});
const put = (key: string, value: string, version = 1, createRevision = 0) => ({
  key,
  value,
  version,
  createRevision,
});

/** Records two acknowledged writes of a key, at revisions 2 and 3, and their events. */
function twoWrites(): HistoryChecker {
  const checker = new HistoryChecker(1);
  for (const revision of [2, 3]) {
    const asked = checker.begin('put k');
    const tag = checker.tag(asked);
    checker.wrote(asked, tag, revision);
    checker.events('w', revision, [put('k', `v#${tag}`, revision - 1, 2)], 0);
  }
  return checker;
}

function violationsOf(checker: HistoryChecker): string {
  checker.settle(true);
  return checker.violations.join('\n');
}

test('accepts a correct history', () => {
  const checker = twoWrites();
  const read = checker.begin('get k');
  checker.read(read, ['k', 'none'], { header: 3, at: 3, found: [kv('k', 'v#1', 3, 2, 2)] }, false);
  checker.read(read, ['k'], { header: 2, at: 2, found: [kv('k', 'v#0', 2)] }, true);
  const gone = checker.begin('delete k');
  checker.deleted(gone, 'k', 4, kv('k', 'v#1', 3, 2, 2));
  checker.events('w', 4, [{ key: 'k', value: null, version: 0, createRevision: 0 }], 0);
  checker.events('other', 4, [{ key: 'k', value: null, version: 0, createRevision: 0 }], 0);
  expect(violationsOf(checker)).toBe('');
});

test('detects a lost write', () => {
  const checker = twoWrites();
  const asked = checker.begin('put lost');
  checker.wrote(asked, checker.tag(asked), 3);
  expect(violationsOf(checker)).toContain('put lost (#2) was acknowledged at 3, but is lost');
});

test('detects a response that is ahead of all watches', () => {
  const checker = twoWrites();
  const asked = checker.begin('put ahead');
  checker.wrote(asked, checker.tag(asked), 9);
  expect(violationsOf(checker)).toContain('put ahead answers revision 9; the watches end at 3');
});

test('detects a write that was applied twice, whether or not it was acknowledged', () => {
  const checker = twoWrites();
  const tag = checker.tag(checker.begin('put twice'));
  checker.events('w', 4, [put('a', `v#${tag}`, 1, 4)], 0);
  checker.events('w', 5, [put('a', `v#${tag}`, 2, 4)], 0);
  expect(violationsOf(checker)).toContain('was applied at 4 and again at 5');
});

test('detects a stale read', () => {
  const checker = twoWrites();
  const read = checker.begin('get k');
  checker.read(read, ['k'], { header: 2, at: 2, found: [kv('k', 'v#0', 2)] }, false);
  expect(violationsOf(checker)).toBe('stale: get k answers revision 2, seen before 3');
});

test('detects a wrong value, even in a serializable read', () => {
  const checker = twoWrites();
  const read = checker.begin('get k');
  checker.read(read, ['k'], { header: 2, at: 2, found: [kv('k', 'v#1', 3, 2, 2)] }, true);
  checker.read(read, ['k'], { header: 3, at: 3, found: [] }, false);
  expect(violationsOf(checker)).toMatch(/found v#1 of 3 for k at 2.*\n.*found nothing for k at 3/);
});

test('detects a write that violates real-time order', () => {
  const checker = new HistoryChecker(1);
  const early = checker.tag(checker.begin('put a'));
  checker.read(checker.begin('get'), [], { header: 7, at: 7, found: [] }, false);
  const late = checker.tag(checker.begin('put b'));
  checker.events('w', 2, [put('a', `v#${early}`, 1, 2)], 0);
  checker.events('w', 3, [put('b', `v#${late}`, 1, 3)], 0);
  expect(checker.violations).toEqual([
    `write #${late} of b is at 3; 7 was seen before it was asked`,
  ]);
});

test('detects watches that disagree, skip a revision or are inconsistent', () => {
  const checker = twoWrites();
  checker.events('other', 3, [put('k', 'x#1', 2, 2)], 0);
  checker.events('w', 5, [put('k', 'v#0', 9, 2)], 0);
  expect(checker.violations).toEqual([
    'the watch other shows other events at 3 than another watch',
    'the watch w shows 5 after 3',
    'k at 5: version 9 of 2, not 3',
    'write #0 of k was applied at 2 and again at 5',
  ]);
});

test('detects a skipped increment, a torn transaction and an early expiry', () => {
  const checker = new HistoryChecker(1);
  const tag = (): number => checker.tag(checker.begin('write'));
  checker.events('w', 2, [put('counter/0', `1#${tag()}`, 1, 2)], 0);
  checker.events('w', 3, [put('counter/0', `3#${tag()}`, 2, 2)], 0);
  checker.events('w', 4, [put(PAIR[0] as string, `p#${tag()}`, 1, 4)], 0);
  checker.events('w', 5, [put('lease/1', `l#${tag()}`, 1, 5)], 0);
  checker.renewed('lease/1', 1_000, 5);
  checker.events('w', 6, [{ key: 'lease/1', value: null, version: 0, createRevision: 0 }], 5_900);
  expect(checker.violations).toEqual([
    'counter/0 at 3: 1#0 -> 3#1',
    'a transaction is torn at 4: p#2 and ',
    'lease/1 expired 100 ms before its last acknowledged keepalive allows',
  ]);
});
