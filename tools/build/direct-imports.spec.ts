import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { runInNewContext } from 'node:vm';
import { build } from 'esbuild';
import { directImports } from './direct-imports.js';

const FILES = {
  'main.ts': `void import('./command.js');\nglobalThis.other = () => import('./other.js');`,
  'command.ts': `import {\n  type T,\n  a as first,\n  renamed,\n  own,\n} from '@conclave/p';\nreport(first + renamed + own);`,
  'other.ts': `import { unused } from '@conclave/p';\nreport(unused);`,
  'p/index.ts': `export * from './a.js';\nexport { type T, b as renamed } from './b.js';\nexport { unused } from './unused.js';\nexport { own } from './a.js';`,
  'p/a.ts': `export const a = 'a';\nconst own = 'c';\nexport { own };`,
  'p/b.ts': `export type T = string;\nexport const b = 'b';`,
  'p/unused.ts': `export const unused = report('unused');`,
};

let folder: string;
beforeEach(() => (folder = fs.mkdtempSync(path.join(os.tmpdir(), 'direct-imports-'))));
afterEach(() => fs.rmSync(folder, { recursive: true }));

test.each([
  [false, ['abc']],
  [true, ['unused', 'abc']],
])('with "sideEffects": %s, a command evaluates %j', async (sideEffects, expected) => {
  const manifest = JSON.stringify({ main: 'index.ts', sideEffects });
  for (const [name, text] of Object.entries({ ...FILES, 'p/package.json': manifest })) {
    const file = path.join(folder, name.replace(/^p\//, 'node_modules/@conclave/p/'));
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, text);
  }
  const { outputFiles } = await build({
    entryPoints: [path.join(folder, 'main.ts')],
    bundle: true,
    write: false,
    plugins: [directImports()],
  });
  const reported: string[] = [];
  const globals = { report: (text: string) => reported.push(text) };
  runInNewContext(outputFiles[0]!.text, globals, { microtaskMode: 'afterEvaluate' });
  expect(reported).toEqual(expected);
});
