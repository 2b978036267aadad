/** The checks themselves: a planted fault of each kind is found, and the tree as it is has none. */
const { execFileSync, spawnSync } = require('node:child_process');
const {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} = require('node:fs');
const { tmpdir } = require('node:os');
const { dirname, join } = require('node:path');

const ROOT = join(__dirname, '..');

function faults(check, root) {
  const name = check === 'boundaries' ? 'boundaryFaults' : 'tidyFaults';
  const script = `import { ${name} } from ${JSON.stringify(join(ROOT, `tools/${check}.mjs`))};
    console.log(JSON.stringify(${name}(${JSON.stringify(root)})));`;
  const args = ['--input-type=module', '-e', script];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' }));
}

describe('a small tree with planted faults', () => {
  let root;

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'conclave-checks-'));
    mkdirSync(join(root, 'tools'));
    mkdirSync(join(root, 'apps'));
    const layers = {
      layers: ['base', 'core', 'adapter', 'app'],
      rooms: {
        base: { layer: 'base', pure: true, imports: [], packages: {} },
        raft: { layer: 'core', pure: true, imports: ['base'], packages: {} },
        link: { layer: 'adapter', pure: false, imports: ['base'], packages: { ws: 'links' } },
      },
      apps: {},
    };
    writeFileSync(join(root, 'tools/layers.json'), JSON.stringify(layers));
    for (const [name, room] of Object.entries(layers.rooms)) {
      mkdirSync(join(root, 'libs', name, 'src'), { recursive: true });
      const dependencies = Object.fromEntries(room.imports.map((i) => [`@conclave/${i}`, '*']));
      writeFileSync(join(root, 'libs', name, 'package.json'), JSON.stringify({ dependencies }));
      const references = room.imports.map((i) => ({ path: `../${i}` }));
      writeFileSync(join(root, 'libs', name, 'tsconfig.json'), JSON.stringify({ references }));
      source(name, "import { assert } from '@conclave/base';\n", name === 'base' ? 'skip' : 'a.ts');
    }
  });
  afterEach(() => rmSync(root, { recursive: true }));

  function source(room, text, file = 'planted.ts') {
    if (file !== 'skip')
      writeFileSync(join(root, 'libs', room, 'src', file), `/** Planted. */\n${text}`);
  }

  test('the tree without them has no faults', () => {
    expect(faults('boundaries', root)).toEqual([]);
    expect(faults('tidy', root)).toEqual([]);
  });

  test.each([
    [
      'raft',
      "import { Link } from '@conclave/peer-links';\n",
      'raft may not import @conclave/peer-links',
    ],
    ['raft', "import { readFileSync } from 'node:fs';\n", 'raft is pure and imports node:fs'],
    ['link', "import express from 'express';\n", 'package express is not granted to link'],
    ['raft', "export { x } from '../../base/src/x.js';\n", 'outside its room'],
    [
      'raft',
      "const x = require('@conclave/peer-links');\n",
      'raft may not import @conclave/peer-links',
    ],
    ['raft', "const x = await import('ws');\n", 'package ws is not granted to raft'],
  ])('an import of %s that crosses a boundary is found: %s', (room, text, fault) => {
    source(room, text);
    expect(faults('boundaries', root).join('\n')).toContain(fault);
  });

  test.each([
    ['a replica', 'planted.ts', 'const r = new Replica(options, ports);\n', 1],
    ['a replica in a test', 'planted.spec.ts', 'const r = new Replica(options, ports);\n', 1],
    ['a log', 'planted.ts', 'const opened = openLog(disk, options, 1);\n', 1],
    ['a log in a test', 'planted.spec.ts', 'const opened = openLog(disk, options, 1);\n', 0],
  ])('%s that is made outside room member, in %s, is found if a member comes of it', (...row) => {
    const [, file, text, count] = row;
    source('link', text, file);
    const found = faults('boundaries', root);
    expect(found.filter((one) => one.includes('only room member wires a member'))).toHaveLength(
      count,
    );
  });

  test('a dependency, a reference and a cycle that the table does not grant are found', () => {
    writeFileSync(
      join(root, 'libs/core/raft/package.json'),
      JSON.stringify({ dependencies: { '@conclave/peer-links': '*', lodash: '1.0.0' } }),
    );
    writeFileSync(
      join(root, 'libs/base/tsconfig.json'),
      JSON.stringify({ references: [{ path: '../raft' }] }),
    );
    const found = faults('boundaries', root).join('\n');
    expect(found).toContain('depends on @conclave/peer-links');
    expect(found).toContain('depends on lodash');
    expect(found).toContain('libs/base/tsconfig.json: references ../raft');
  });

  test.each([
    ['a clock', 'raft', 'export const now = Date.now();\n', 'time is handed in'],
    ['chance', 'raft', 'export const x = Math.random();\n', 'chance is handed in'],
    ['a timer', 'raft', 'export const f = () => setTimeout(g, 1);\n', 'timers'],
    ['a promise', 'raft', 'export async function f() {}\n', 'promises'],
    ['a default export', 'link', 'export default 1;\n', 'default export'],
    ['a star export', 'link', "export * from './a.js';\n", 'list the names'],
    ['a long line', 'link', `// ${'x'.repeat(120)}\n`, 'columns'],
    ['a long file', 'link', '// a line\n'.repeat(501), 'the limit is 500'],
    [
      'a paper that is not here',
      'link',
      `// ${'reliability'} rule 45\n`,
      'cites what no reader has',
    ],
    ['a file that is not here', 'link', `// See ${'docs'}/NONE.md.\n`, 'there is no docs/NONE.md'],
    ['a loose end', 'link', `// ${'TO'}${'DO'}: later\n`, 'without an issue'],
  ])('%s breaks a house rule and is found', (_what, room, text, fault) => {
    source(room, text);
    expect(faults('tidy', root).join('\n')).toContain(fault);
  });

  test('a name that says nothing is found', () => {
    source('link', 'export const x = 1;\n', 'utils.ts');
    expect(faults('tidy', root).join('\n')).toContain('a name that says nothing');
  });
});

describe('npm run check, on a small tree', () => {
  let root;
  const put = (file, text) => {
    mkdirSync(dirname(join(root, file)), { recursive: true });
    writeFileSync(join(root, file), text);
  };
  const check = () => {
    const run = spawnSync(process.execPath, [join(ROOT, 'tools/check.mjs'), '--root', root], {
      encoding: 'utf8',
    });
    return { status: run.status, output: run.stdout };
  };

  beforeAll(() => {
    root = mkdtempSync(join(tmpdir(), 'conclave-check-'));
    const own = ['tsconfig.base.json', 'tsconfig.spec.json', '.oxlintrc.json', '.oxfmtrc.json'];
    for (const file of [
      ...own,
      'examples/tsconfig.json',
      'tools/codegen',
      'libs/protocol/wire/proto',
    ]) {
      cpSync(join(ROOT, file), join(root, file), { recursive: true });
    }
    cpSync(
      join(ROOT, 'libs/protocol/wire/src/generated'),
      join(root, 'libs/protocol/wire/src/generated'),
      {
        recursive: true,
      },
    );
    symlinkSync(join(ROOT, 'node_modules'), join(root, 'node_modules'));
    put(
      'tools/layers.json',
      `{
  "layers": ["base"],
  "rooms": { "base": { "layer": "base", "pure": false, "imports": [], "packages": {} } },
  "apps": {}
}
`,
    );
    put('tsconfig.json', '{ "files": [], "references": [{ "path": "./libs/base" }] }\n');
    const version = '{\n  "version": "1.0.0"\n}\n';
    put('package.json', version);
    put('package-lock.json', '{ "packages": {} }\n');
    put('libs/base/package.json', version);
    put('libs/platform/process/src/version.ts', "export const CONCLAVE_VERSION = '1.0.0';\n");
    put(
      'libs/base/tsconfig.json',
      `{
  "extends": "../../tsconfig.base.json",
  "compilerOptions": { "rootDir": "src", "outDir": "dist" },
  "include": ["src"],
  "exclude": ["src/**/*.spec.ts"]
}
`,
    );
    put('libs/base/src/ready.ts', 'export async function ready(): Promise<void> {}\n');
    put('libs/base/src/ready.spec.ts', "test('it is', () => expect(1).toBe(1));\n");
    put('examples/ready.js', 'export const isReady = true;\n');
    for (const folder of ['apps', 'deploy', 'docs']) mkdirSync(join(root, folder));
  });
  afterAll(() => rmSync(root, { recursive: true }));

  test('all is well without a fault', () => {
    const { status, output } = check();
    expect(output.split('\n').filter((line) => !line.startsWith('ok '))).toEqual(['']);
    expect(status).toBe(0);
  });

  test('one fault of each kind fails each check, and is named', () => {
    put('libs/base/src/boundary.ts', "export { link } from '@conclave/peer-links';\n");
    put('libs/base/src/untidy.ts', `// As ${'spec'} 2.8 has it.\nexport const a = 1;\n`);
    put('README.md', '[a page](NONE.md)\n');
    put('package.json', '{\n  "version": "2.0.0"\n}\n');
    put('libs/base/src/untyped.ts', "export const n: number = 'text';\n");
    put('libs/base/src/untyped.spec.ts', "export const m: number = 'text';\n");
    put('examples/untyped.js', "/** @type {number} */\nexport const k = 'text';\n");
    put(
      'libs/base/src/lint.ts',
      `import { ready } from './ready.js';

export function begin(): object {
  ready();
  debugger;
  return { a: 1, a: 2 };
}
`,
    );
    put('libs/base/src/format.ts', 'export const  spaced = 1;\n');
    put('libs/protocol/wire/src/generated/by-hand.ts', '// Not from a .proto file.\n');
    const { status, output } = check();
    expect(status).toBe(1);
    expect(output.match(/^(ok|FAIL) .*/gm)).toEqual([
      'FAIL  boundaries',
      'FAIL  tidy',
      'FAIL  links in the docs',
      'FAIL  versions',
      'FAIL  types',
      'FAIL  types of tests',
      'FAIL  types of examples',
      'FAIL  lint',
      'FAIL  format',
      'FAIL  generated code',
    ]);
    for (const fault of [
      'base may not import @conclave/peer-links',
      'untidy.ts:1: cites what no reader has',
      'NONE.md leads nowhere',
      'libs/base/package.json: 1.0.0',
      'untyped.ts(1,14)',
      'untyped.spec.ts(1,14)',
      'untyped.js(2,14)',
      'no-floating-promises',
      'no-debugger',
      'no-dupe-keys',
      'format.ts',
      'by-hand.ts',
    ]) {
      expect(output).toContain(fault);
    }
  });
});

test('the lock file names no download address', () => {
  const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8'));
  const addresses = Object.values(packages).map((entry) => entry.resolved ?? '');
  expect(addresses.filter((address) => address.includes(':'))).toEqual([]);
});

test('every planted bug of the simulator has its place in the sources', () => {
  const script = `import fs from 'node:fs';
    import { patched } from './tools/sim/build.mjs';
    import { MUTANTS } from './tools/sim/mutant-list.mjs';
    import { MUTANTS_TWO } from './tools/sim/mutant-list-two.mjs';
    for (const { patches } of [...MUTANTS, ...MUTANTS_TWO]) {
      for (const file of new Set(patches.map((patch) => patch.file))) {
        patched(fs.readFileSync(file, 'utf8'), patches.filter((patch) => patch.file === file));
      }
    }`;
  const run = spawnSync(process.execPath, ['--input-type=module', '-e', script], { cwd: ROOT });
  expect(run.stderr.toString()).toBe('');
});
