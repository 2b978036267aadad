/** `npm test` runs on other systems than CI's, and its summary must explain each test that it skips. */
import { ROOT, listFiles, readText } from '../workspace/files.js';

const LINUX_ONLY = /['`]\/(proc|sys)\/|\/dev\/(full|shm)\b|new DatagramSocket\(|'127\.0\.0\.[2-9]'/;
/** Every POSIX system has the four exceptions. */
const OTHER_PROGRAM = /\b(spawn|execFile)(Sync)?\('(?!(sh|tar|true|mkfifo)')|new TestAuthority\(/;
const RULES: [problem: string, applies: (text: string) => boolean][] = [
  ['uses Linux without linuxOnly', (text) => LINUX_ONLY.test(text) && !text.includes('linuxOnly(')],
  ['checks the platform instead of using linuxOnly', (text) => /process\.platform [!=]/.test(text)],
  ['skips without a reason', (text) => /[?:] (test|describe)\.skip\b/.test(text)],
  [
    'runs a program that may be missing',
    (text) => OTHER_PROGRAM.test(text) && !text.includes('@conclave/testkit/prerequisites'),
  ],
];

const TESTS = ['libs', 'apps', 'tools']
  .flatMap((folder) => listFiles(ROOT, folder))
  .filter(
    (file) => /(?<!\.slow|portability)\.spec\.ts$/.test(file) && !file.startsWith('apps/e2e/'),
  )
  .map((file) => ({ file, text: readText(ROOT, file) }));

test.each(RULES)('no unit test %s', (_problem, applies) => {
  expect(TESTS.filter(({ text }) => applies(text)).map(({ file }) => file)).toEqual([]);
});
