import { spawnSync } from 'node:child_process';
import * as path from 'node:path';
import { TestWorkspace } from '../testing/workspace.js';
import { ROOT, readText } from '../workspace/files.js';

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

test('--coverage reports the lines of the TypeScript source', () => {
  const workspace = new TestWorkspace();
  const source = path.join(ROOT, 'libs/core/base/src/text/shell-word.ts');
  workspace.write(
    'a.spec.js',
    `test('a', () => void require(${JSON.stringify(source)}).shellWord('a'));`,
  );
  const flags = ['-i', '--roots', workspace.root, '--testMatch', '**/*.spec.js', '--coverage'];
  const output = ['--coverageReporters=lcovonly', '--coverageDirectory', workspace.root];
  spawnSync(process.execPath, [path.join(ROOT, 'node_modules/.bin/jest'), ...flags, ...output], {
    cwd: ROOT,
  });
  const line =
    readText(source, '')
      .split('\n')
      .findIndex((text) => text.includes('function shellWord')) + 1;
  expect(readText(workspace.root, 'lcov.info')).toMatch(
    new RegExp(`shell-word.ts\\n[^]*FN:${line},shellWord\\n[^]*FNDA:1,shellWord`),
  );
});
