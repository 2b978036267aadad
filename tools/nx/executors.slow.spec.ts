/** Runs the real compiler, linter and Jest on a small workspace. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { formatCounts, readAllResults } from '../ci/test-results.js';
import { workspaceFiles } from '../generate/workspace-files.js';
import { TestWorkspace } from '../testing/workspace.js';
import { ROOT, readText } from '../workspace/files.js';
import type { BatchTask } from './batch.js';
import { runJest } from './jest.js';
import { runLint, runTypecheck } from './static-analysis.js';

let workspace: TestWorkspace;

beforeEach(() => {
  workspace = new TestWorkspace();
  fs.symlinkSync(path.join(ROOT, 'node_modules'), path.join(workspace.root, 'node_modules'));
  for (const file of fs.readdirSync(ROOT).filter((name) => /^(tsconfig\.|\.oxlintrc)/.test(name))) {
    workspace.write(file, readText(ROOT, file));
  }
  for (const [file, text] of workspaceFiles(workspace.root)) workspace.write(file, text);
  workspace.write('jest.config.cjs', 'module.exports = { transform: {}, maxWorkers: 1 };');
  workspace.write('libs/core/base/src/a.ts', 'export async function start(): Promise<void> {}');
  workspace.write('libs/core/raft/src/a.ts', 'export const a = 1;');
});

function tasks(target: string): BatchTask[] {
  return ['libs/core/base', 'libs/core/raft'].map((project) => ({
    project,
    target,
    paths: [project],
  }));
}

test('typecheck passes on valid packages that have no tests', () => {
  const results = runTypecheck(workspace.root, tasks('typecheck'));
  expect(results).toEqual(Array(2).fill({ success: true, terminalOutput: '' }));
});

test('typecheck reports errors in tests and Node.js APIs in a pure package', () => {
  workspace.write('libs/core/raft/src/a.ts', 'export const a = process.pid;');
  workspace.write('libs/core/raft/src/a.spec.ts', "export const b: number = 'text';");
  const [base, raft] = runTypecheck(workspace.root, tasks('typecheck'));
  expect(base).toMatchObject({ success: false, status: 'skipped' });
  expect(raft).toMatchObject({ success: false, status: 'failure' });
  expect(raft?.terminalOutput).toMatch(/a\.ts\(1,18\)[^]*a\.spec\.ts\(1,14\)/);
});

test('lint reports rules that need type information', () => {
  workspace.write('libs/core/base/src/b.ts', "import { start } from './a.js';\nstart();");
  expect(runLint(workspace.root, tasks('lint'))).toMatchObject([
    { status: 'failure', terminalOutput: expect.stringContaining('no-floating-promises') },
    { status: 'skipped' },
  ]);
});

test('runJest counts the results of each project, and a broken file as one failure', () => {
  workspace.write('libs/core/base/a.spec.js', "test('a', () => {}); test.skip('b', () => {});");
  workspace.write('libs/core/raft/a.spec.js', "test('c', () => expect(1).toBe(2));");
  workspace.write('libs/core/raft/b.spec.js', "throw new Error('missing prerequisite');");
  const results = runJest(workspace.root, tasks('test'), 'ignore');
  expect(results.map(({ success }) => success)).toEqual([true, false]);
  expect(formatCounts(readAllResults(workspace.root))).toBe('1 passed, 2 failed, 1 skipped');
});

test('runJest fails if Jest cannot start', () => {
  workspace.write('jest.config.cjs', 'throw new Error();');
  const results = runJest(workspace.root, tasks('test'), 'ignore');
  expect(results.map(({ success }) => success)).toEqual([false, false]);
});

test('e2e fails if there are no tests, or if all are skipped', () => {
  workspace.write('libs/core/base/a.spec.js', "test.skip('a', () => {});");
  const failure = { success: false, terminalOutput: expect.stringContaining('no end-to-end test') };
  expect(runJest(workspace.root, tasks('e2e'), 'ignore')).toMatchObject([failure, failure]);
});
