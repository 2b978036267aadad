import { TestWorkspace } from '../testing/workspace.js';
import { checkDocLinks } from './doc-links.js';

test('reports links to a missing file or heading, and accepts valid links', () => {
  const workspace = new TestWorkspace();
  workspace.write('docs/A.md', '# A `b` c\n\n[up](../README.md) [me](#a-b-c)\n');
  workspace.write(
    'README.md',
    '[a](docs/A.md#a-b-c) [b](docs/B.md) [c](docs/A.md#c) [d](https://example.org/x)\n',
  );
  expect(checkDocLinks(workspace.root)).toEqual([
    'README.md: docs/B.md: no such file',
    'README.md: docs/A.md#c: no such heading',
  ]);
});
