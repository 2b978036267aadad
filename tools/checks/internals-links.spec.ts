import { TestWorkspace } from '../testing/workspace.js';
import { checkInternalsLinks } from './internals-links.js';

function check(file: string, line: string): string[] {
  const workspace = new TestWorkspace();
  workspace.write(file, `\n${line}\n`);
  return checkInternalsLinks(workspace.root);
}

test.each([
  ['docs/getting-started/a.md', '[a](../internals/a.md)'],
  ['docs/guides/operators/a.md', '**Note:** [a](../../internals/a.md#b)'],
  ['docs/reference/a.md', 'See ADR 7.'],
  ['deploy/observe/alerts.yml', 'description: See docs/internals/a.md'],
  ['libs/core/raft/src/a.ts', "log('see docs/internals/a.md');"],
  ['apps/console/src/a.tsx', '<p>See docs/internals/a.md</p>'],
])('reports a reference in %s', (file, line) => {
  expect(check(file, line)).toEqual([expect.stringContaining(`${file}:2: refers to`)]);
});

test.each([
  ['docs/README.md', '[a](internals/a.md)'],
  ['libs/core/raft/README.md', 'See ADR 7.'],
  ['libs/core/raft/src/a.ts', '  // See ADR 7.'],
  ['libs/core/raft/src/a.spec.ts', "read('docs/internals/a.md');"],
])('accepts a reference for contributors in %s', (file, line) => {
  expect(check(file, line)).toEqual([]);
});
