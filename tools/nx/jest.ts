/** Runs the tests of a batch of projects in one Jest worker pool, and writes each project's results. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { TaskResult } from 'nx/src/config/misc-interfaces';
import { type TestResults, formatCounts, writeResults } from '../ci/test-results.js';
import { readJson } from '../workspace/files.js';
import type { BatchTask } from './batch.js';

/** The part of Jest's `--json` output for one test file. */
interface JestFileReport {
  readonly name: string;
  readonly status: string;
  readonly assertionResults: readonly {
    readonly status: string;
    readonly fullName: string;
    readonly failureMessages?: readonly string[];
  }[];
}

type Output = 'inherit' | 'ignore';

export function runJest(
  root: string,
  tasks: readonly BatchTask[],
  output: Output = 'inherit',
): TaskResult[] {
  const files = spawnJest(root, tasks, output);
  return tasks.map(({ project, target, paths }) => {
    const own = files?.filter(({ name }) => paths.some((folder) => name.startsWith(`${folder}/`)));
    const results = summarize(own ?? []);
    if (own === undefined) results.failed.push(`${project}: Jest exited without valid results`);
    else if (target === 'e2e' && results.passed + results.failed.length === 0) {
      results.failed.push(`${project}: no end-to-end test ran`);
    }
    writeResults(root, project, results);
    const lines = [...results.failed, formatCounts(results)];
    return { success: results.failed.length === 0, terminalOutput: `${lines.join('\n')}\n` };
  });
}

/** Returns the reports with relative file names, or null if Jest failed for a reason other than a test. */
function spawnJest(
  root: string,
  tasks: readonly BatchTask[],
  output: Output,
): JestFileReport[] | null {
  const reportFile = `.nx/jest.${process.pid}.json`;
  const args = ['--colors=false', '--passWithNoTests', '--json', `--outputFile=${reportFile}`];
  // Nx's variables would change the output of the programs under test, and of nested Nx commands.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(NX_|FORCE_COLOR$)/.test(name)),
  );
  if (tasks.some(({ target }) => target === 'e2e')) {
    env['CONCLAVE_E2E'] = '1';
    // A test that times out leaves handles open.
    args.push('--forceExit');
  } else if (env['SLOW'] === undefined) {
    args.push('--testPathIgnorePatterns=/node_modules/|\\.slow\\.spec\\.', '--');
  }
  args.push(...tasks.flatMap(({ paths }) => paths.map((folder) => `./${folder}/`)));
  fs.mkdirSync(path.join(root, '.nx'), { recursive: true });
  // The workers inherit the larger young generation, which saves much of their garbage collection.
  const jest = ['--max-semi-space-size=64', path.join(root, 'node_modules/.bin/jest'), ...args];
  const { status } = spawnSync(process.execPath, jest, {
    cwd: root,
    env,
    stdio: ['ignore', output, output],
  });
  if (!fs.existsSync(path.join(root, reportFile))) return null;
  const { testResults } = readJson<{ testResults: JestFileReport[] }>(root, reportFile);
  fs.rmSync(path.join(root, reportFile));
  if (status !== 0 && !testResults.some((file) => file.status === 'failed')) return null;
  return testResults.map((file) => ({ ...file, name: path.relative(root, file.name) }));
}

const EXCERPT_CHARS = 400;

/** The summary includes the reason for a failure, because a long log may be truncated. */
function excerpt([message = '']: readonly string[]): string {
  const text = stripVTControlCharacters(message).replace(/\s+/g, ' ').slice(0, EXCERPT_CHARS);
  return text === '' ? '' : `\n    ${text}`;
}

function summarize(files: readonly JestFileReport[]): TestResults {
  const results: TestResults = { passed: 0, failed: [], skipped: [] };
  for (const file of files) {
    for (const { status, fullName, failureMessages = [] } of file.assertionResults) {
      const name = `${file.name}: ${fullName}`;
      if (status === 'passed') results.passed++;
      else if (status === 'failed') results.failed.push(name + excerpt(failureMessages));
      else results.skipped.push(name);
    }
    const hasFailedTest = file.assertionResults.some(({ status }) => status === 'failed');
    if (file.status === 'failed' && !hasFailedTest) {
      results.failed.push(`${file.name}: the test file failed to run`);
    }
  }
  return results;
}
