import { TestWorkspace } from '../testing/workspace.js';
import { describeCoreSize } from './core-size.js';

test("counts only the code of the core and of the member's program", () => {
  const workspace = new TestWorkspace();
  workspace.addPackage('apps/node');
  workspace.addPackage('libs/optional/feed');
  const source = '/**\n * A comment.\n */\na();\n\n  // Another.\n/** A third. */\nb();\n';
  const counted = ['libs/core/raft/src/a.ts', 'apps/node/src/a.ts'];
  const ignored = ['a.spec.ts', 'testing/a.ts', 'generated/a.ts'].map(
    (file) => `libs/core/raft/src/${file}`,
  );
  for (const file of [...counted, ...ignored, 'libs/optional/feed/src/a.ts', 'apps/cli/src/a.ts'])
    workspace.write(file, source);
  // The workspace's version file has the fifth line.
  expect(describeCoreSize(workspace.root)).toBe('The core has 5 lines of code in 4 packages.');
});
