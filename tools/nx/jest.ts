/** Runs the tests of a batch of projects in one Jest worker pool, and writes each project's results. */
import type { TaskResult } from 'nx/src/config/misc-interfaces';
import { GATE_FILES } from '../ci/gate-files.js';
import { formatCounts, writeResults } from '../ci/test-results.js';
import { type JestRun, spawnJest, summarize } from '../jest/spawn-jest.js';
import { listFiles } from '../workspace/files.js';
import type { BatchTask } from './batch.js';

/** Returns the slow unit test files that do not run: none with `SLOW=1`, and the gate's with `SLOW=ci`. */
export function omittedFiles(root: string, folders: readonly string[]): string[] {
  const slow = process.env['SLOW'];
  return folders
    .flatMap((folder) => listFiles(root, folder))
    .filter((file) => file.endsWith('.slow.spec.ts'))
    .filter((file) => slow === undefined || (slow === 'ci' && GATE_FILES.includes(file)));
}

export function runJest(
  root: string,
  tasks: readonly BatchTask[],
  output: JestRun['output'] = 'inherit',
): TaskResult[] {
  const isEndToEnd = tasks.some(({ target }) => target === 'e2e');
  const omitted = tasks.map(({ paths }) => (isEndToEnd ? [] : omittedFiles(root, paths)));
  const ignored = ['/node_modules/', ...omitted.flat()].join('|');
  const flags = isEndToEnd ? [] : [`--testPathIgnorePatterns=${ignored}`, '--'];
  const folders = tasks.flatMap(({ paths }) => paths.map((folder) => `./${folder}/`));
  const files = spawnJest(root, {
    node: process.execPath,
    args: [...flags, ...folders],
    env: isEndToEnd ? { CONCLAVE_E2E: '1' } : {},
    output,
  });
  return tasks.map(({ project, target, paths }, i) => {
    const own = files?.filter(({ name }) => paths.some((folder) => name.startsWith(`${folder}/`)));
    const results = summarize(own ?? []);
    results.skipped.push(...(omitted[i] ?? []).map((file) => `${file}: runs with SLOW=1`));
    if (own === undefined) results.failed.push(`${project}: Jest exited without valid results`);
    else if (target === 'e2e' && results.passed + results.failed.length === 0) {
      results.failed.push(`${project}: no end-to-end test ran`);
    }
    writeResults(root, project, results);
    const lines = [...results.failed, formatCounts(results)];
    return { success: results.failed.length === 0, terminalOutput: `${lines.join('\n')}\n` };
  });
}
