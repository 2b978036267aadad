import { JoinChecker } from './join-checker.js';

const FIRST = { clusterId: 7n, memberId: 1n, incarnation: 100n };

function running(): JoinChecker {
  const checker = new JoinChecker();
  // The first start is interrupted by a crash.
  for (let i = 0; i < 2; i++) checker.creating('m1', FIRST, true);
  checker.running(1n);
  checker.elected('m1', 2, 9, true);
  return checker;
}

test('accepts the replacement of a damaged member', () => {
  const checker = running();
  checker.damaged(1n);
  expect(() => {
    checker.abandoning('m1', 1n, 'corrupt');
    checker.removed(1n);
    checker.creating('m1', { ...FIRST, memberId: 101n, incarnation: 101n }, false);
    checker.elected('m2', 1, 9, false);
  }).not.toThrow();
});

test.each<[string, string, (checker: JoinChecker) => void]>([
  ['I30', 'a second bootstrap', (c) => c.creating('m1', { ...FIRST, incarnation: 101n }, true)],
  ['I30', 'another cluster', (c) => c.creating('m4', { ...FIRST, clusterId: 8n }, true)],
  ['I31', 'the removal of an intact member', (c) => c.removed(1n)],
  ['I31', 'abandoning intact data', (c) => c.abandoning('m1', 1n, 'corrupt')],
  ['I32', 'a reused ID', (c) => c.creating('m1', { ...FIRST, incarnation: 101n }, false)],
  ['I32', 'a reused incarnation', (c) => c.creating('m1', FIRST, true)],
  ['I12', 'a leader without a committed entry', (c) => c.elected('m2', 3, 9, false)],
])('reports %s for %s', (rule, _what, act) => {
  expect(() => act(running())).toThrow(rule);
});
