import { execFileSync } from 'node:child_process';
import * as path from 'node:path';
import { ROOT } from '../workspace/files.js';

test("the declarations of a library do not bring Node.js's types into a pure package", () => {
  const tsc = path.join(ROOT, 'node_modules/.bin/tsc');
  const options = { cwd: ROOT, encoding: 'utf8' } as const;
  const files = execFileSync(tsc, ['-p', 'libs/core/base', '--listFilesOnly'], options);
  expect(files).toContain('@exodus/bytes');
  expect(files).not.toContain('@types/node');
});
