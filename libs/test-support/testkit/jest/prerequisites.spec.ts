import { testWithCommits, testWithPrograms } from './prerequisites.js';

const MISSING_COMMIT = 'f'.repeat(40);

afterEach(() => jest.restoreAllMocks());

function setRequired(value: string): void {
  jest.replaceProperty(process, 'env', { ...process.env, REQUIRE_PREREQUISITES: value });
}

test('skips a test if a prerequisite is missing', () => {
  setRequired('');
  expect(testWithPrograms('sh')).toBe(test);
  expect(testWithPrograms('sh', 'no-such-program')).toBe(test.skip);
  expect(testWithCommits(MISSING_COMMIT)).toBe(test.skip);
});

test('throws if a prerequisite is missing and REQUIRE_PREREQUISITES=1', () => {
  setRequired('1');
  expect(testWithPrograms('sh')).toBe(test);
  expect(() => testWithPrograms('sh', 'no-such-program')).toThrow('no-such-program on PATH');
  expect(() => testWithCommits(MISSING_COMMIT)).toThrow(`commit ${MISSING_COMMIT}`);
});
