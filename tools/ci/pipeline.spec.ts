import * as path from 'node:path';
import { TestWorkspace } from '../testing/workspace.js';
import { writeAtomically } from '../workspace/files.js';
import { Pipeline } from './pipeline.js';
import { RESULTS_FOLDER, writeResults } from './test-results.js';

const PASSED = { passed: 2, failed: [], skipped: ['a'] };
const FAILED = { passed: 2, failed: ['a', 'b'], skipped: [] };

beforeEach(() => void jest.spyOn(process.stdout, 'write').mockReturnValue(true));
afterEach(() => jest.restoreAllMocks());

/** Returns a pipeline whose `nx` command writes `results` and exits with `exitCode`. */
function createPipeline(results: object | null, exitCode: number): Pipeline {
  const { root } = new TestWorkspace();
  writeResults(root, 'left-by-an-earlier-run', PASSED);
  const write = `mkdir -p ${RESULTS_FOLDER}; echo '${JSON.stringify(results)}' >${RESULTS_FOLDER}/a`;
  const script = `#!/bin/sh\n${results === null ? '' : write}\nexit ${exitCode}\n`;
  writeAtomically(path.join(root, 'node_modules/.bin/nx'), script, 0o755);
  return new Pipeline(root, []);
}

test.each([
  ['passing tests', PASSED, 0, '2 passed, 0 failed, 1 skipped', 0],
  ['failing tests', FAILED, 1, '2 passed, 2 failed, 0 skipped', 1],
  ['an Nx failure without a failing test', PASSED, 1, '2 passed, 1 failed, 1 skipped', 1],
  ['a run without tests', null, 0, '0 passed, 1 failed, 0 skipped', 1],
])('summarizes %s', (_name, results, nxExitCode, lastLine, expectedExitCode) => {
  const pipeline = createPipeline(results, nxExitCode);
  pipeline.tests('tests', 'e2e');
  const { summary, exitCode } = pipeline.finish();
  expect([summary.split('\n').at(-1), exitCode]).toEqual([lastLine, expectedExitCode]);
});

test('a failed installation fails the run, and later stages still run', () => {
  const pipeline = createPipeline(PASSED, 0);
  pipeline.step('install', () => false);
  pipeline.tests('tests', 'test');
  expect(pipeline.finish()).toEqual({
    summary: expect.stringMatching(
      /failed: install[^]*skipped: a\n\n2 passed, 1 failed, 1 skipped$/,
    ),
    exitCode: 1,
  });
});
