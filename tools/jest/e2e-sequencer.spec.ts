import { ROOT, listFiles } from '../workspace/files.js';
import { LONGEST_FILES } from './e2e-sequencer.js';

test('the list of the longest files has only end-to-end test files', () => {
  const files = listFiles(ROOT, 'apps/e2e/src');
  expect(LONGEST_FILES.filter((name) => !files.includes(`apps/e2e/src/${name}`))).toEqual([]);
});
