import type { JestFileReport } from '../../jest/spawn-jest.js';
import { E2E, compareResults } from './compare.js';

const LISTED = { releases: [], file: 'a.spec.ts', test: 'one', failure: /old text/, corrects: '' };
const ABSENT = 'the expected difference did not occur';

function report(file: string, fullName: string, ...failureMessages: string[]): JestFileReport {
  const status = failureMessages.length > 0 ? 'failed' : 'passed';
  const assertionResults = [{ status, fullName, failureMessages }];
  return { name: E2E + file, status, startTime: 0, endTime: 0, assertionResults };
}

const listed = report('a.spec.ts', 'one', 'old text');

test.each<[string, JestFileReport, string[]]>([
  ['accepts a listed failure', listed, []],
  ['rejects a listed test that passes', report('a.spec.ts', 'one'), [ABSENT]],
  ['rejects another error', report('a.spec.ts', 'one', 'crash'), ['crash', ABSENT]],
  ['rejects an additional error', report('a.spec.ts', 'one', 'old text', 'crash'), ['crash']],
  ['rejects another test', report('a.spec.ts', 'two', 'old text'), ['two', ABSENT]],
  ['rejects another file', report('b.spec.ts', 'one', 'old text'), ['b.spec.ts', ABSENT]],
  ['rejects a broken file', { ...listed, assertionResults: [] }, ['failed to run', ABSENT]],
  ['rejects a failed hook', { ...listed, message: 'Test suite failed to run' }, ['failed to run']],
])('%s', (_name, file, failures) => {
  const { failed } = compareResults([file], [LISTED]);
  expect(failed).toEqual(failures.map((text) => expect.stringContaining(text)));
});

test('rejects a run without tests', () => {
  expect(compareResults([], []).failed).toEqual(['no test ran']);
});
