/** Compares the results of a release's tests with the expected differences. */
import { stripVTControlCharacters } from 'node:util';
import type { TestResults } from '../../ci/test-results.js';
import { type JestFileReport, summarize } from '../../jest/spawn-jest.js';
import type { ExpectedDifference } from './expected-differences.js';

export const E2E = 'apps/e2e/src/';
/** Jest's heading for an error outside of any test, such as in `afterAll`. */
const FILE_ERROR = 'Test suite failed to run';

export function isExpectedError(
  { file, test, failure }: ExpectedDifference,
  testPath: string,
  testName: string,
  error: string,
): boolean {
  return (
    testPath.endsWith(E2E + file) &&
    testName === test &&
    failure.test(stripVTControlCharacters(error))
  );
}

/** A test passes if all of its errors are expected. A difference that did not occur is a failure. */
export function compareResults(
  files: readonly JestFileReport[],
  expected: readonly ExpectedDifference[],
): TestResults {
  const absent = new Set(expected);
  const withoutExpectedErrors = (file: JestFileReport): JestFileReport => {
    let { status } = file;
    const assertionResults = file.assertionResults.map((test) => {
      if (test.status !== 'failed' || !test.failureMessages?.length) return test;
      const failureMessages = test.failureMessages.filter((error) => {
        const found = expected.find((one) => isExpectedError(one, file.name, test.fullName, error));
        if (found !== undefined) absent.delete(found);
        return found === undefined;
      });
      if (failureMessages.length > 0) return { ...test, failureMessages };
      if (!file.message?.includes(FILE_ERROR)) status = 'passed';
      return { ...test, status: 'passed' };
    });
    return { ...file, status, assertionResults };
  };
  const results = summarize(files.map(withoutExpectedErrors));
  for (const { file, test } of absent) {
    results.failed.push(`${E2E}${file}: ${test}\n    the expected difference did not occur`);
  }
  if (results.passed + results.failed.length === 0) results.failed.push('no test ran');
  return results;
}
