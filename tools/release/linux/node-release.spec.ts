import { nodeVersionProblem } from './node-release.js';

const RELEASES = [
  { version: 'v26.1.0', date: '2030-03-02', security: true },
  { version: 'v24.3.0', date: '2030-03-01', security: false },
  { version: 'v24.2.1', date: '2030-02-01', security: true },
  { version: 'v24.2.0', date: '2030-01-01', security: false },
];

test.each([
  ['24.3.0', '2030-03-03', null],
  ['24.2.1', '2030-03-03', null],
  ['24.2.0', '2030-03-03', 'Node.js 24.2.0 lacks the security fixes of v24.2.1'],
  ['24.3.0', '2030-08-28', null],
  ['24.3.0', '2030-08-29', 'Node.js 24.3.0 is 181 days old, and the limit is 180'],
  ['24.4.0', '2030-03-03', 'Node.js 24.4.0 is not in the list of releases'],
])('Node.js %s in a release on %s: %s', (version, today, problem) => {
  expect(nodeVersionProblem(version, RELEASES, Date.parse(today))).toBe(problem);
});
