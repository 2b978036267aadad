/** Installs the tarballs of the test server and the client in a new project, and runs tests with them. */
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { REPO_ROOT } from '../testing/paths.js';
import { run, tool } from '../testing/process.js';

jest.setTimeout(400_000);

const VITEST = 'vitest@3.2.7';
const project = mkdtempSync(join(tmpdir(), 'conclave-test-server-'));
const bin = (folder: string, name: string): string => join(folder, 'node_modules/.bin', name);

/** One test that uses every control, over both transports. `open` declares `server`. */
const scenario = (open: string, close = ''): string => `
for (const scheme of ['http', 'ws']) test(scheme, async () => {
  ${open} server = await startTestServer();
  const client = new Client(server.endpoint.replace('http', scheme));
  assert.equal(await client.kv.count(prefix('')), 0);
  const values = client.key('a').values({ absent: 'absent' });
  const { revision } = await client.kv.put('a', '1', { ttl: 600 });
  assert.equal((await values.next()).value, '1');
  await server.dropConnections();
  await server.advanceClock(600_000);
  assert.equal((await values.next()).value, 'absent');
  await server.compact();
  await assert.rejects(client.kv.get('a', { revision }), { code: 'compacted' });
  client.close();
  ${close}
});`;

const IMPORTS = `
import assert from 'node:assert/strict';
import { Client, prefix } from '@conclave/client';
import { startTestServer } from '@conclave/test-server';`;
const REQUIRES = IMPORTS.replace(/import (.*) from (.*);/g, 'const $1 = require($2);');

async function succeeds(command: string, ...args: string[]): Promise<string> {
  // The package registry may need the machine's CA configuration; see tools/jest/environment.ts.
  const env = { NO_COLOR: '1', NODE_EXTRA_CA_CERTS: process.env['HOST_EXTRA_CA_CERTS'] ?? '' };
  const options = { cwd: project, timeoutMs: 200_000, env };
  const { code, stdout, stderr } = await run(command, args, options);
  if (code !== 0) throw new Error(`${command} exited with code ${code}:\n${stdout}${stderr}`);
  return stdout + stderr;
}

function install(...packages: string[]): Promise<string> {
  // Without the cache, npm revalidates the metadata of every platform's optional packages.
  const flags = ['--ignore-scripts', '--no-audit', '--prefer-offline'];
  return succeeds('npm', 'install', ...flags, ...packages);
}

function write(file: string, text: string): string {
  writeFileSync(join(project, file), text);
  return file;
}

beforeAll(async () => {
  const packages = join(project, 'packages');
  for (const name of ['client', 'test-server']) {
    const script = tool(`build/${name}-package.ts`);
    await succeeds(process.execPath, ...script, '--out', join(packages, name), '--pack');
    rmSync(join(packages, name), { recursive: true });
  }
  write('package.json', '{ "private": true }');
  const tarballs = readdirSync(packages).map((file) => join(packages, file));
  await install(...tarballs);
});
afterAll(() => rmSync(project, { recursive: true, force: true }));

test('node:test, without native modules, including the example in the guide', async () => {
  const guide = readFileSync(join(REPO_ROOT, 'docs/guides/developers/sdk.md'), 'utf8');
  const source = `import { test } from 'node:test';${IMPORTS}${scenario('const', 'await server.close();')}`;
  const files = [
    write('node.mjs', source),
    write('guide.mjs', /```mjs\n(.*?)```/s.exec(guide)![1]!),
  ];
  const output = await succeeds(process.execPath, '--test', '--test-reporter=tap', ...files);
  expect(output).toContain('# pass 3');
  const worker = readFileSync(
    join(project, 'node_modules/@conclave/test-server/worker.js'),
    'utf8',
  );
  const required = [...worker.matchAll(/\brequire\("([^"]+)"\)/g)].map(([, name]) => name!);
  expect(required.filter((name) => !isBuiltin(name))).toEqual([]);
});

test('Jest', async () => {
  write('jest.test.js', `${REQUIRES}${scenario('const', 'await server.close();')}`);
  const output = await succeeds(bin(REPO_ROOT, 'jest'), '--testTimeout=60000', 'jest.test.js');
  expect(output).toContain('2 passed, 2 total');
});

// Installing Vitest takes longer than all other tests.
exhaustiveOnly(test)('Vitest, with `await using`', async () => {
  await install(VITEST);
  write('vitest.test.mts', `import { test } from 'vitest';${IMPORTS}${scenario('await using')}`);
  const output = await succeeds(
    bin(project, 'vitest'),
    'run',
    '--testTimeout=60000',
    'vitest.test',
  );
  expect(output).toContain('2 passed (2)');
});

test('the types compile in strict mode without @types/node', async () => {
  const source = `
    import { type TestServer, startTestServer } from '@conclave/test-server';
    export async function main(): Promise<string> {
      await using server: TestServer = await startTestServer();
      // @ts-expect-error The revision is a number, not any.
      return await server.compact();
    }`;
  const files = [write('types.mts', source), write('types.cts', source)];
  const compilerOptions = {
    strict: true,
    noEmit: true,
    module: 'nodenext',
    lib: ['es2022'],
    types: [],
  };
  write('tsconfig.json', JSON.stringify({ compilerOptions, files }));
  expect(await succeeds(bin(REPO_ROOT, 'tsc'), '-p', '.')).toBe('');
});
