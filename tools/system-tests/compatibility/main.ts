/** `npm run compatibility`: runs the unchanged end-to-end tests of recent releases against dist/. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { RECENT_RELEASES } from '../../../apps/e2e/src/testing/process.js';
import { chooseSeed } from '../../ci/seeds.js';
import { reportSkipped } from '../../ci/skipped.js';
import { type TestResults, formatCounts, mergeResults } from '../../ci/test-results.js';
import { type Options, UsageError, defineCommand, exitAfter, selection } from '../../command.js';
import { spawnJest } from '../../jest/spawn-jest.js';
import { ROOT, listFiles } from '../../workspace/files.js';
import { checkOutWithCurrentBuild } from './checkout.js';
import { E2E, compareResults } from './compare.js';
import { EXPECTED_DIFFERENCES } from './expected-differences.js';

/** Prefixes of the paths of test files. A release need not have all of them. */
const SUITES = {
  cli: ['cli/', 'docs/tutorial.', 'tls/certs-command'],
  sdk: ['sdk/', 'docs/examples', 'docs/sdk-snippets'],
  plainHttp: [
    'api/openapi',
    'api/outside-clients',
    'docs/http-',
    'docs/service-guide',
    'gateway/contract',
  ],
};

const FLAGS = {
  release: ['', `Comma-separated commits, among ${RECENT_RELEASES.join(', ')}`],
  file: [[], `The start of a path in ${E2E}, such as cli/apply; can be repeated`],
  workers: [2, 'Test files that run at the same time'],
} as const;

/** Returns null if the release has none of the selected files. */
function testRelease(release: string, flags: Options<typeof FLAGS>): TestResults | null {
  const prefixes = flags.file.length > 0 ? flags.file : Object.values(SUITES).flat();
  const isSelected = (file: string): boolean => prefixes.some((one) => file.startsWith(E2E + one));
  const tree = checkOutWithCurrentBuild(release);
  const files = listFiles(tree, 'apps/e2e').filter(
    (file) => file.endsWith('.spec.ts') && isSelected(file),
  );
  console.log(`== ${files.length} test files of ${release}`);
  if (files.length === 0) return null;
  const config: { setupFilesAfterEnv: string[] } = require(path.join(tree, 'jest.config.cjs'));
  const setup = [...config.setupFilesAfterEnv, path.join(__dirname, 'deferred-assertions.ts')];
  const reports = spawnJest(tree, {
    node: process.execPath,
    args: [
      '--setupFilesAfterEnv',
      ...setup,
      `--maxWorkers=${flags.workers}`,
      '--runTestsByPath',
      ...files,
    ],
    env: { CONCLAVE_E2E: '1' },
  });
  if (reports === null) throw new Error(`Jest failed to run the tests of ${release}`);

  const expected = EXPECTED_DIFFERENCES.filter(
    ({ releases, file }) => releases.some((one) => one === release) && isSelected(E2E + file),
  );
  for (const { file, test, corrects } of expected) {
    console.log(`expected to fail: ${file}: ${test}\n    ${corrects}`);
  }
  const results = compareResults(reports, expected);
  for (const test of results.skipped) reportSkipped(release, test);
  return { ...results, failed: results.failed.map((test) => `${release}: ${test}`) };
}

const command = defineCommand(
  'Runs the tests of recent releases for the CLI, the SDK and plain HTTP against the build in dist/',
  FLAGS,
  async (flags) => {
    const releases = selection('release', flags.release, RECENT_RELEASES);
    if (!fs.existsSync(path.join(ROOT, 'dist/built'))) {
      throw new UsageError('dist/ has no build; run npm run build');
    }
    // A released test is known to pass only with its fixed seed.
    chooseSeed(false, process.env);
    const results = releases.flatMap((release) => testRelease(release, flags) ?? []);
    if (results.length === 0) throw new UsageError(`no test file matches ${flags.file.join(', ')}`);
    const total = mergeResults(results);
    for (const test of total.failed) console.log(`failed: ${test}`);
    console.log(formatCounts(total));
    if (total.failed.length > 0) process.exitCode = 1;
  },
);

exitAfter(command.run('npm run compatibility --', process.argv.slice(2)));
