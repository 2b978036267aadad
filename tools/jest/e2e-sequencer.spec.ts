import * as path from 'node:path';
import { ROOT, listFiles } from '../workspace/files.js';
import { LONGEST_FILES } from './e2e-sequencer.js';

test.each(LONGEST_FILES)('%s is an end-to-end test file', (name) => {
  expect(listFiles(ROOT, 'apps/e2e/src').map((file) => path.basename(file))).toContain(name);
});
