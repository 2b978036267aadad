import { type Outcome, findProblems } from './verdict.js';

const OUTCOMES: Outcome[] = [
  { file: 'a.ts', line: 1, key: 'killed', killer: 'a test' },
  { file: 'a.ts', line: 2, key: 'survived', killer: null },
];

test.each([
  [['survived'], []],
  [[], ['unexplained survivor: a.ts:2 survived']],
  [['survived', 'killed'], ['stale explanation: a.ts killed']],
  [['survived', 'deleted'], ['stale explanation: a.ts deleted']],
])('explanations for %j cause the problems %j', (keys, problems) => {
  expect(findProblems({ name: 'x' }, OUTCOMES, { 'a.ts': { reason: keys } })).toEqual(problems);
});

test('an area with a recorded score needs no explanations, but must reach that score', () => {
  const problemsAt = (scoreMin: number) => findProblems({ name: 'x', scoreMin }, OUTCOMES, {});
  expect(problemsAt(50)).toEqual([]);
  expect(problemsAt(50.1)).toEqual(['the score of x fell from 50.1% to 50%']);
});

test('an area without mutants fails', () => {
  expect(findProblems({ name: 'x' }, [], {})).toEqual(['x has no mutants']);
});
