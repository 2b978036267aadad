import { spawnSync } from 'node:child_process';
import * as path from 'node:path';
import { linuxOnly } from '@conclave/testkit/prerequisites';
import { TestWorkspace } from '../testing/workspace.js';
import { ROOT, readText, writeAtomically } from '../workspace/files.js';
import { DURATIONS_FOLDER, Pipeline, inPairs } from './pipeline.js';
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
  const script = `#!/bin/sh\n[ $3 = test ] || exit 0\n${results === null ? '' : write}\nexit ${exitCode}\n`;
  writeAtomically(path.join(root, 'node_modules/.bin/nx'), script, 0o755);
  return new Pipeline(root, []);
}

// The static checks count as one passed test.
test.each([
  ['passing tests', PASSED, 0, '3 passed, 0 failed, 1 skipped', 0],
  ['failing tests', FAILED, 1, '3 passed, 2 failed, 0 skipped', 1],
  ['an Nx failure without a failing test', PASSED, 1, '3 passed, 1 failed, 1 skipped', 1],
  ['a run without tests', null, 0, '1 passed, 1 failed, 0 skipped', 1],
])('summarizes %s', (_name, results, nxExitCode, lastLine, expectedExitCode) => {
  const pipeline = createPipeline(results, nxExitCode);
  pipeline.checkAndTest();
  const { summary, exitCode } = pipeline.finish();
  expect([summary.split('\n').at(-1), exitCode]).toEqual([lastLine, expectedExitCode]);
});

test('a failed installation fails the run, and later stages still run', () => {
  const pipeline = createPipeline(PASSED, 0);
  pipeline.step('install', () => false);
  pipeline.checkAndTest();
  expect(pipeline.finish()).toEqual({
    summary: expect.stringMatching(/skipped: a\n\nfailed: install\n3 passed, 1 failed, 1 skipped$/),
    exitCode: 1,
  });
});

test('the summary lists the cases that a command skips', () => {
  const workspace = new TestWorkspace();
  workspace.write('skip.cjs', `require('${ROOT}/tools/ci/skipped.ts').reportSkipped('a', 'no b');`);
  const pipeline = new Pipeline(workspace.root, []);
  pipeline.command(`node "${ROOT}/tools/run.cjs" skip.cjs`, {});
  pipeline.command('false', {});
  expect(pipeline.finish().summary).toMatch(
    /skipped: a: no b\n[^]*\n1 passed, 1 failed, 1 skipped$/,
  );
});

test('commands that run in pairs count as one test each', async () => {
  const pipeline = new Pipeline(new TestWorkspace().root, []);
  const lines = ['true', 'exit 3', '[ "$A" = b ]'];
  await inPairs(lines, (line) => pipeline.concurrentCommand(line, { A: 'b' }));
  expect(pipeline.finish().summary).toMatch(/failed: exit 3\n2 passed, 1 failed, 0 skipped$/);
});

linuxOnly(test)('a concurrent command fails if there are no file descriptors for its pipes', () => {
  const script = `require(${JSON.stringify(path.join(__dirname, '../run.cjs'))});
    const { Pipeline } = require(${JSON.stringify(path.join(__dirname, 'pipeline.ts'))});
    const fs = require('node:fs');
    const pipeline = new Pipeline(process.cwd(), []);
    const open = [];
    console.log();
    console.error();
    try { for (;;) open.push(fs.openSync('/dev/null')); } catch { fs.closeSync(open.pop()); }
    pipeline.concurrentCommand('true', {}).then(() => console.log(pipeline.finish().summary));`;
  const args = ['-c', 'ulimit -n 200 && exec "$@"', 'sh', process.execPath, '-e', script];
  expect(spawnSync('sh', args, { cwd: new TestWorkspace().root, encoding: 'utf8' })).toMatchObject({
    stdout: expect.stringContaining('0 passed, 1 failed'),
    stderr: expect.stringContaining('EMFILE'),
  });
});

test('a concurrent command prints its output before it ends', async () => {
  const pipeline = new Pipeline(new TestWorkspace().root, []);
  pipeline.shell('mkfifo pipe');
  const write = jest.spyOn(process.stdout, 'write').mockImplementation((text) => {
    return text !== '[1] waiting\n' || pipeline.shell('echo resumed > pipe');
  });
  await pipeline.concurrentCommand('echo waiting >&2; cat pipe', {});
  expect(write).toHaveBeenCalledWith('[1] resumed\n');
});

test('parts that run at the same time keep their results apart', async () => {
  const pipeline = new Pipeline(new TestWorkspace().root, []);
  pipeline.shell('mkfifo pipe');
  const run = (line: string) => pipeline.part('part', () => pipeline.concurrentCommand(line, {}));
  const results = await Promise.all([run('cat pipe'), run('echo > pipe; false')]);
  expect(results).toMatchObject([{ hasPassed: true }, { hasPassed: false }]);
});

test('a part reports its own results, and records its files longest first', async () => {
  const { root } = new TestWorkspace();
  const file = (name: string, endTime: number) => ({
    name: path.join(root, name),
    startTime: 0,
    endTime,
    assertionResults: [{ status: 'passed' }],
  });
  const report = JSON.stringify({ testResults: [file('a', 500), file('b', 2_000)] });
  const jest = `require('fs').writeFileSync('.nx/jest.${process.pid}.json', '${report}')`;
  writeAtomically(path.join(root, 'node_modules/.bin/jest'), jest);
  const pipeline = new Pipeline(root, []);
  pipeline.step('install', () => true);
  await pipeline.part('one', () => {
    pipeline.jest('tests', { node: process.execPath, args: [], env: {} });
    pipeline.jest('no runtime', { node: path.join(root, 'missing'), args: [], env: {} });
  });
  expect(pipeline.finish().summary).toMatch(
    /\npart one \(\d+ s\): 2 passed, 1 failed, 0 skipped\nfailed: .*\n3 passed, 1 failed, 0 skipped$/,
  );
  expect(readText(root, `${DURATIONS_FOLDER}/one.tsv`)).toBe('2.0\tb\n0.5\ta\n');
});
