import { linuxOnly, testWithCommits, testWithPrograms } from './prerequisites.js';

const MISSING_COMMIT = 'f'.repeat(40);

afterEach(() => jest.restoreAllMocks());

function setRequired(value: string): void {
  jest.replaceProperty(process, 'env', { ...process.env, REQUIRE_PREREQUISITES: value });
}

test('skips a test if a prerequisite is missing, and names the prerequisite', () => {
  setRequired('');
  const skipped: string[] = [];
  const define = (name: string): void => void skipped.push(name);
  jest.spyOn(test, 'skip').mockImplementation(define);
  Object.assign(test.skip, { each: () => define });
  expect(testWithPrograms('sh')).toBe(test);
  testWithPrograms('sh', 'no-such-program')('a');
  testWithCommits(MISSING_COMMIT)('b');
  const platform = Object.getOwnPropertyDescriptor(process, 'platform') as PropertyDescriptor;
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  const testOnLinux = linuxOnly(test);
  Object.defineProperty(process, 'platform', platform);
  testOnLinux.each([1])('c %i', () => undefined);
  expect(skipped).toEqual([
    'a (requires sh, no-such-program)',
    'b (requires the Git history)',
    'c %i (requires Linux)',
  ]);
});

test('throws if a prerequisite is missing and REQUIRE_PREREQUISITES=1', () => {
  setRequired('1');
  expect(testWithPrograms('sh')).toBe(test);
  expect(() => testWithPrograms('sh', 'no-such-program')).toThrow('no-such-program on PATH');
  expect(() => testWithCommits(MISSING_COMMIT)).toThrow(`commit ${MISSING_COMMIT}`);
});
