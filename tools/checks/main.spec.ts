import { spawnSync } from 'node:child_process';
import { TestWorkspace } from '../testing/workspace.js';
import { ROOT } from '../workspace/files.js';

function check({ root }: TestWorkspace): { status: number | null; stdout: string } {
  const args = ['tools/run.cjs', 'tools/checks/main.ts', root];
  return spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' });
}

test('passes on a valid workspace', () => {
  const { status, stdout } = check(new TestWorkspace());
  expect(stdout).toMatch(/^(ok .*\n){8}$/);
  expect(status).toBe(0);
});

test('runs every check and reports every problem', () => {
  // Some texts are split, so that the checks do not reject this file.
  const violations = [
    ['boundary.ts', "import 'ws';", 'imports ws'],
    ['a.ts', "import type { B } from './b.js';", 'import cycle: libs/core/raft/src/a.ts -> '],
    ['b.tsx', "export { a } from './a.js';", 'b.tsx -> libs/core/raft/src/a.ts'],
    ['clock.ts', 'export const now = Date.now();', 'Date in a pure package'],
    ['random.ts', 'export const x = Math.random();', 'Math.random in a pure package'],
    ['timer.ts', 'export const f = () => setTimeout(g, 1);', 'timer in a pure package'],
    ['promise.ts', 'export async function f() {}', 'promise in a pure package'],
    ['default.ts', 'export default 1;', 'default export'],
    ['star.ts', "export * from './clock.js';", 'list the names'],
    ['wide.ts', `// ${'x'.repeat(120)}`, '123 columns'],
    ['long.ts', '// A line.\n'.repeat(601), '601 lines'],
    ['read.ts', 'export const key = readFileSync(file);', 'unbounded read'],
    ['note.ts', `// ${'TO'}${'DO'}: later`, 'to-do note'],
    ['utils.ts', 'export const x = 1;', 'generic name'],
    ['camelCase.ts', 'export const x = 1;', 'kebab-case'],
    ['citation.ts', `// See ${'spec'} 2.8.`, 'cites a private document'],
    ['path.ts', `// See ${'docs'}/none.md.`, 'docs/none.md does not exist'],
    ['hint.ts', "export const x = 'see docs/internals/a.md';", 'refers to docs/internals'],
    ['README.md', '[page](none.md)', 'none.md: no such file'],
  ] as const;
  const workspace = new TestWorkspace();
  for (const [file, source] of violations) workspace.write(`libs/core/raft/src/${file}`, source);
  workspace.write('package.json', { version: '2.0.0' });
  const { status, stdout } = check(workspace);
  for (const [, , problem] of violations) expect(stdout).toContain(problem);
  expect(stdout.match(/^FAIL/gm)).toHaveLength(8);
  expect(status).toBe(1);
});
