/** The `@conclave/client` package keeps the exports, types and behaviour that commit 8a0dfd4 released. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { run, startApp, tool } from '../testing/process.js';
import {
  TIMEOUT_MS,
  extractRelease,
  memberFlags,
  missingLines,
  readExpected,
  surfaceLines,
  waitUntilServing,
} from '../testing/release/releases.js';

const PACKAGE = '@conclave/client';

/** Type arguments for the generic types whose members the surface lists. */
const TYPE_ARGUMENTS: Readonly<Record<string, string>> = {
  Codec: '<string>',
  Comparable: '<number>',
  FollowOptions: '<null>',
  StandardSchema: '<string>',
  Transaction: '<[], []>',
  TypedKey: '<string>',
};

/** A project that has the package installed. */
const project = mkdtempSync(join(tmpdir(), 'conclave-release-client-'));

beforeAll(() =>
  node(...tool('build/client-package.ts'), '--out', join(project, 'node_modules', PACKAGE)),
);

afterAll(() => rmSync(project, { recursive: true, force: true }));

/** Runs a script and returns the lines that it printed. */
async function node(...args: string[]): Promise<string[]> {
  const { code, stdout, stderr } = await run(process.execPath, args, { timeoutMs: TIMEOUT_MS });
  if (code !== 0) throw new Error(`exit code ${code}:\n${stdout}${stderr}`);
  return stdout.trimEnd().split('\n');
}

/** Returns a statement that compiles only if a line of `client-types.txt` is true. */
function typeAssertion(line: string, index: number): string {
  const id = `line${index + 1}`;
  if (line.startsWith(PACKAGE)) return `import type * as ${id} from '${line}';`;
  const [, name = '', separator, rest = ''] = /^(\w+)([. ]?)(.*)$/.exec(line) ?? [];
  if (separator === '') return `import type { ${name} } from '${PACKAGE}';`;
  if (separator === ' ') return `const ${id}: ${name} = ${rest};`;
  if (rest === 'constructor') return `type ${id} = ConstructorParameters<typeof ${name}>;`;
  // A member is an identifier, a quoted name or `[Symbol.name]`. `keyof` omits private members.
  const key = /^\w/.test(rest) ? `'${rest}'` : rest.replace(/^\[(.*)\]$/, '$1');
  return `const ${id}: keyof ${name}${TYPE_ARGUMENTS[name] ?? ''} = ${key};`;
}

test.each([
  ['import', 'exports.mjs', `import * as client from '${PACKAGE}';`],
  ['require', 'exports.cjs', `const client = require('${PACKAGE}');`],
  ['the browser entry point', 'browser.mjs', `import * as client from '${PACKAGE}/browser';`],
])('%s provides every released export', async (_, file, load) => {
  const script = `${load}
    for (const [name, value] of Object.entries(client)) {
      console.log(name, typeof value);
      for (const [method, rpc] of Object.entries(value)) console.log(name + '.' + method, rpc?.path);
    }`;
  writeFileSync(join(project, file), script);
  expect(missingLines('client-exports', await node(join(project, file)))).toEqual([]);
});

test('the declarations have every released entry point, name, member and literal', async () => {
  const lines = surfaceLines('client-types');
  const files = ['types.mts', 'types.cts'];
  const source = lines.map(typeAssertion).join('\n');
  for (const file of files) writeFileSync(join(project, file), source);
  const compilerOptions = {
    strict: true,
    noEmit: true,
    module: 'nodenext',
    resolveJsonModule: true,
    lib: ['es2022', 'esnext.disposable', 'dom'],
    types: [],
  };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  const compiler = join(REPO_ROOT, 'node_modules/.bin/tsc');
  const { code, stdout } = await run(compiler, ['-p', project], { timeoutMs: TIMEOUT_MS });
  // Each error is labeled with the line of the surface that caused it.
  const errors = stdout.replace(/^\S*types\.[cm]ts\((\d+),\d+\)/gm, (_, n) => `${lines[n - 1]}`);
  expect({ code, errors }).toEqual({ code: 0, errors: '' });
});

test('8a0dfd4/l-program: a program written for the release prints the same output', async () => {
  extractRelease('8a0dfd4', project, 'l-program');
  const directory = join(project, '8a0dfd4/l-program');
  const [client = '', peer = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const member = startApp('node', memberFlags(join(directory, 'data'), client, peer));
  try {
    await waitUntilServing(member, client);
    const { prints } = readExpected<{ prints: string[] }>(directory);
    expect(await node(join(directory, 'program.mjs'), client)).toEqual(prints);
  } finally {
    await member.stop();
  }
});
