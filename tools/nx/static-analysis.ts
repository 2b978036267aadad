/** Runs the compiler or the linter once for a batch of projects. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import * as path from 'node:path';
import type { TaskResult } from 'nx/src/config/misc-interfaces';
import { formatJson, writeAtomically } from '../workspace/files.js';
import type { BatchTask } from './batch.js';

interface ToolRun {
  readonly ok: boolean;
  readonly output: string;
}

/** Each additional checker repeats much of the work, and the linter already uses the other cores. */
const TSC_FLAGS = ['--pretty', 'false', '--checkers', '1'];

/**
 * Builds each package with its own settings. Then checks the tests and the tools as one program, against
 * the declarations of those packages.
 */
export function runTypecheck(root: string, tasks: readonly BatchTask[]): TaskResult[] {
  const folders = tasks.flatMap(({ paths }) => paths);
  const packages = folders.filter((folder) => folder !== 'tools');
  const runs = packages.length > 0 ? [run(root, 'tsc', ['-b', ...TSC_FLAGS, ...packages])] : [];
  const config = path.join(root, `.nx/tsconfig.${process.pid}.json`);
  const include = folders.flatMap((folder) =>
    (folder === 'tools' ? ['*.ts'] : ['*.spec.ts']).map((f) => `../${folder}/**/${f}`),
  );
  const references = packages.map((folder) => ({ path: `../${folder}` }));
  writeAtomically(config, formatJson({ extends: '../tsconfig.spec.json', include, references }));
  runs.push(run(root, 'tsc', ['-p', config, ...TSC_FLAGS]));
  fs.rmSync(config);
  return assignResults(tasks, {
    ok: runs.every(({ ok }) => ok),
    output: runs.map(({ output }) => output).join(''),
  });
}

export function runLint(root: string, tasks: readonly BatchTask[]): TaskResult[] {
  const flags = ['--type-aware', '--report-unused-disable-directives-severity=error', '-f', 'unix'];
  return assignResults(tasks, run(root, 'oxlint', [...flags, ...tasks.flatMap((t) => t.paths)]));
}

function run(root: string, tool: string, args: string[]): ToolRun {
  const { status, stdout, stderr, error } = spawnSync(
    path.join(root, 'node_modules/.bin', tool),
    args,
    { cwd: root, encoding: 'utf8', maxBuffer: 64 << 20 },
  );
  return { ok: status === 0, output: error?.message ?? stdout + stderr };
}

/**
 * After a failure, the tasks whose files have diagnostics fail, and the first of them gets the output. The
 * others are skipped and not cached, because one error can stop a tool before it has checked every file.
 */
function assignResults(tasks: readonly BatchTask[], { ok, output }: ToolRun): TaskResult[] {
  if (ok) return tasks.map(() => ({ success: true, terminalOutput: '' }));
  const named = tasks.filter(({ paths }) => paths.some((f) => `\n${output}`.includes(`\n${f}/`)));
  const failed = named.length > 0 ? named : tasks;
  return tasks.map((task) => ({
    success: false,
    status: failed.includes(task) ? 'failure' : 'skipped',
    terminalOutput: task === failed[0] ? output : '',
  }));
}
