/** Runs Jest in a child process, and converts its report to test results. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import type { TestResults } from '../ci/test-results.js';
import { readJson } from '../workspace/files.js';

export interface JestRun {
  /** The Node.js executable. */
  readonly node: string;
  readonly args: readonly string[];
  /** Additional environment variables. */
  readonly env: Readonly<Record<string, string>>;
  readonly output?: 'inherit' | 'ignore';
}

/** The part of Jest's `--json` output for one test file. */
export interface JestFileReport {
  readonly name: string;
  readonly status: string;
  /** All errors of the file, as Jest prints them. */
  readonly message?: string;
  readonly startTime: number;
  readonly endTime: number;
  readonly assertionResults: readonly {
    readonly status: string;
    readonly fullName: string;
    readonly failureMessages?: readonly string[];
  }[];
}

/** Returns the reports with relative file names, or null if Jest failed for a reason other than a test. */
export function spawnJest(root: string, run: JestRun): JestFileReport[] | null {
  const { node, output = 'inherit' } = run;
  const reportFile = `.nx/jest.${process.pid}.json`;
  const args = ['--colors=false', '--passWithNoTests', '--json', `--outputFile=${reportFile}`];
  // Nx's variables would change the output of the programs under test, and of nested Nx commands.
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^(NX_|FORCE_COLOR$)/.test(name),
  );
  const env = { ...Object.fromEntries(inherited), ...run.env };
  // An end-to-end test that times out leaves handles open.
  if (env['CONCLAVE_E2E'] !== undefined) args.push('--forceExit');
  fs.mkdirSync(path.join(root, '.nx'), { recursive: true });
  // The workers inherit the larger young generation, which saves much of their garbage collection.
  const jest = ['--max-semi-space-size=64', path.join(root, 'node_modules/.bin/jest')];
  const { status } = spawnSync(node, [...jest, ...args, ...run.args], {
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

export function summarize(files: readonly JestFileReport[]): TestResults {
  const durations = files.map(({ name, startTime, endTime }) => ({
    file: name,
    seconds: (endTime - startTime) / 1000,
  }));
  const results: TestResults = { passed: 0, failed: [], skipped: [], durations };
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
