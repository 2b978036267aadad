/** Runs the tests of a batch of projects in one Jest worker pool, and writes each project's results. */
import type { TaskResult } from 'nx/src/config/misc-interfaces';
import { formatCounts, writeResults } from '../ci/test-results.js';
import { type JestRun, spawnJest, summarize } from '../jest/spawn-jest.js';
import { listFiles } from '../workspace/files.js';
import type { BatchTask } from './batch.js';

const WITHOUT_SLOW_TESTS = ['--testPathIgnorePatterns=/node_modules/|\\.slow\\.spec\\.', '--'];

function slowFiles(root: string, folders: readonly string[]): string[] {
  return folders
    .flatMap((folder) => listFiles(root, folder))
    .filter((file) => file.endsWith('.slow.spec.ts'))
    .map((file) => `${file}: runs with SLOW=1`);
}

export function runJest(
  root: string,
  tasks: readonly BatchTask[],
  output: JestRun['output'] = 'inherit',
): TaskResult[] {
  const isEndToEnd = tasks.some(({ target }) => target === 'e2e');
  const omitsSlowTests = !isEndToEnd && process.env['SLOW'] === undefined;
  const flags = omitsSlowTests ? WITHOUT_SLOW_TESTS : [];
  const folders = tasks.flatMap(({ paths }) => paths.map((folder) => `./${folder}/`));
  const files = spawnJest(root, {
    node: process.execPath,
    args: [...flags, ...folders],
    env: isEndToEnd ? { CONCLAVE_E2E: '1' } : {},
    output,
  });
  return tasks.map(({ project, target, paths }) => {
    const own = files?.filter(({ name }) => paths.some((folder) => name.startsWith(`${folder}/`)));
    const results = summarize(own ?? []);
    if (omitsSlowTests) results.skipped.push(...slowFiles(root, paths));
    if (own === undefined) results.failed.push(`${project}: Jest exited without valid results`);
    else if (target === 'e2e' && results.passed + results.failed.length === 0) {
      results.failed.push(`${project}: no end-to-end test ran`);
    }
    writeResults(root, project, results);
    const lines = [...results.failed, formatCounts(results)];
    return { success: results.failed.length === 0, terminalOutput: `${lines.join('\n')}\n` };
  });
}
