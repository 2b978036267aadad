import { codeBlocks } from '../../../apps/e2e/src/testing/doc-blocks.js';
import { ROOT, readText } from '../../workspace/files.js';

test('the Compose guide starts with the standalone file, which has at most 50 lines', () => {
  const file = readText(ROOT, 'deploy/compose/standalone.yml');
  expect(
    codeBlocks('docs/getting-started/docker-compose.md', 'yaml', 'Add Conclave to your project')[0],
  ).toBe(file);
  expect(file.trimEnd().split('\n').length).toBeLessThanOrEqual(50);
});
