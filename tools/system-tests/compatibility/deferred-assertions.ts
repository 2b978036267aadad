/**
 * A Jest setup file. If `expect` or `until` fails because of an expected difference, the test continues and
 * fails at the end. Otherwise, one difference would hide the remaining assertions, and break the later
 * tests that depend on this test's result.
 */
import { isExpectedError } from './compare.js';
import { EXPECTED_DIFFERENCES } from './expected-differences.js';

let original = expect;

function defer(error: Error): void {
  const { testPath = '', currentTestName = '', suppressedErrors } = original.getState();
  const isExpected = EXPECTED_DIFFERENCES.some((one) =>
    isExpectedError(one, testPath, currentTestName, error.message),
  );
  if (!isExpected) throw error;
  suppressedErrors.push(error);
}

/** Wraps the result of `expect`, including `not`, `resolves` and `rejects`. */
function deferring(matchers: object): object {
  return new Proxy(matchers, {
    get: (target, name) => deferring(Reflect.get(target, name)),
    apply: function match(matcher, self, args) {
      try {
        const result: unknown = Reflect.apply(matcher as () => unknown, self, args);
        return result instanceof Promise ? result.catch(defer) : result;
      } catch (error) {
        // Jest prints the source of the first frame, which should be the test's.
        Error.captureStackTrace(error as Error, match);
        return defer(error as Error);
      }
    },
  });
}

// This file runs once for each worker, but Jest assigns `expect` for each test file.
Object.defineProperty(globalThis, 'expect', {
  get: () => new Proxy(original, { apply: (_, __, [actual]) => deferring(original(actual)) }),
  set(next: jest.Expect) {
    original = next;
  },
});

// Jest runs in the release's checkout, whose loader makes the exports of a module writable.
const untilFile = require.resolve('@conclave/testkit/until', { paths: [process.cwd()] });
const polling: { until: (...args: unknown[]) => Promise<void> } = require(untilFile);
const { until } = polling;
polling.until = (...args) => until(...args).catch(defer);
