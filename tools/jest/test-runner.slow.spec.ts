import { spawnSync } from 'node:child_process';
import * as path from 'node:path';
import { TestWorkspace } from '../testing/workspace.js';
import { ROOT } from '../workspace/files.js';

/** Node.js 20 and 22 add one symbol to each promise for each enabled `AsyncLocalStorage`. */
const PROBE = `
test('leaves nothing behind', () => {
  const symbols = (object) => Object.getOwnPropertySymbols(object).length;
  const state = [process.cwd(), symbols(globalThis), symbols(Promise.resolve())];
  expect(state).toEqual((globalThis.firstState ??= state));
  process.chdir(require('node:os').tmpdir());
});`;

test('each file of a worker starts with the same global state', () => {
  const workspace = new TestWorkspace();
  for (const name of ['a', 'b']) workspace.write(`${name}.spec.js`, PROBE);
  const flags = ['-i', '--roots', workspace.root, '--testMatch', '**/*.spec.js'];
  const jest = path.join(ROOT, 'node_modules/.bin/jest');
  const result = spawnSync(process.execPath, [jest, ...flags], { cwd: ROOT, encoding: 'utf8' });
  expect(result).toMatchObject({ status: 0, stderr: expect.stringContaining('2 passed, 2 total') });
});
