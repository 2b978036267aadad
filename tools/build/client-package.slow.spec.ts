/** Tests the published package: its browser bundle, its types, and each way to load it. */
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSync } from 'esbuild';

const ROOT = join(__dirname, '../..');
const PROGRAM = `
import { Client, ClientError, prefix, put, when } from '@conclave/client';
const client = new Client({ endpoints: ['https://a:2379', 'wss://b:2379'], tls: {} });
export async function main(): Promise<string> {
  const entry = await client.kv.get('a');
  const { revision } = await client.kv.put('a', entry?.text() ?? '');
  const done = await client.kv.txn({ if: [when('a').revision.is(revision)], do: [put('b', '1')] });
  for (const one of (await client.kv.list(prefix('a'))).entries) if (one.key === 'a') return one.key;
  // @ts-expect-error A revision is a number, not any.
  const wrong: string = revision;
  return done.succeeded ? new ClientError('closed', '').code : wrong;
}
`;

let home: string;
let folder: string;
let output: string;

beforeAll(() => {
  home = fs.mkdtempSync(join(tmpdir(), 'conclave-client-'));
  folder = join(home, 'node_modules/@conclave/client');
  const built = run(process.execPath, [
    join(ROOT, 'tools/run.cjs'),
    join(__dirname, 'client-package.ts'),
    '--out',
    folder,
    '--pack',
  ]);
  output = built.output;
  expect(built).toMatchObject({ status: 0 });
});

afterAll(() => fs.rmSync(home, { recursive: true, force: true }));

function run(command: string, args: string[]) {
  const done = spawnSync(command, args, { cwd: home, encoding: 'utf8' });
  return { status: done.status, output: `${done.stdout}${done.stderr}` };
}

test('the browser bundle is at most 50 kB and uses no Node API', () => {
  const [, bytes] = /: (\d+) bytes for browsers/.exec(output)!;
  expect(Number(bytes)).toBeLessThanOrEqual(50_000);
  const text = fs.readFileSync(join(folder, 'esm/browser.js'), 'utf8');
  expect(text).not.toMatch(/node:|\brequire\(|\bprocess\.|\bBuffer\./);
  expect(text).not.toMatch(/^import /m);
});

test.each([
  ['an ES module', 'main.mts', 'nodenext'],
  ['CommonJS', 'main.cts', 'nodenext'],
  ['bundler resolution', 'main.ts', 'bundler'],
])('the types compile in strict mode without @types/node: %s', (_, file, how) => {
  fs.writeFileSync(join(home, file), PROGRAM);
  const kind = how === 'bundler' ? 'esnext' : how;
  const options = {
    strict: true,
    noEmit: true,
    target: 'es2022',
    lib: ['es2022', 'dom'],
    types: [],
    module: kind,
    moduleResolution: how,
    exactOptionalPropertyTypes: true,
  };
  const config = join(home, 'tsconfig.json');
  fs.writeFileSync(config, JSON.stringify({ compilerOptions: options, files: [file] }));
  expect(run(join(ROOT, 'node_modules/.bin/tsc'), ['-p', config])).toEqual({
    status: 0,
    output: '',
  });
});

test.each([
  [
    'import',
    ['--input-type=module', '-e', "import { Client } from '@conclave/client'; new Client();"],
  ],
  ['require', ['-e', "const { Client } = require('@conclave/client'); new Client();"]],
])('Node loads it by %s', (_, args) => {
  expect(run(process.execPath, args)).toEqual({ status: 0, output: '' });
});

test.each([
  ['cjs', 'bundle.cjs'],
  ['esm', 'bundle.mjs'],
] as const)('an application that esbuild bundles as %s can use both transports', (format, file) => {
  // Each server drops the connection, so reaching it shows that the transport's code has loaded.
  const contents = `
    import { createServer } from 'node:net';
    import { Client } from '@conclave/client';
    for (const scheme of ['http', 'ws']) {
      const server = createServer((socket) => {
        console.log(scheme);
        client.close();
        socket.destroy();
        server.close();
      });
      let client;
      server.listen(0, '127.0.0.1', () => {
        client = new Client(scheme + '://127.0.0.1:' + server.address().port);
        client.kv.get('a').catch(() => server.close());
      });
    }`;
  const stdin = { contents, resolveDir: home };
  buildSync({ stdin, bundle: true, platform: 'node', format, outfile: join(home, file) });
  const { status, output: printed } = run(process.execPath, [file]);
  expect({ status, lines: printed.trim().split('\n').sort() }).toEqual({
    status: 0,
    lines: ['http', 'ws'],
  });
});

test('--pack writes a tarball that includes the license and the README', () => {
  const [, tarball] = /cp (.+\.tgz) \. /.exec(output)!;
  const names = run('tar', ['-tzf', tarball!]).output.split('\n');
  for (const wanted of ['LICENSE', 'README.md', 'THIRD-PARTY-NOTICES.txt', 'cjs/index.js']) {
    expect(names).toContain(`package/${wanted}`);
  }
});

test('after the printed command, `npm ci` works in a copy of the project', () => {
  const [command] = /cp .+$/m.exec(output)!;
  const [project, copy] = [join(home, 'web'), join(home, 'far/away/web')];
  fs.mkdirSync(project);
  fs.writeFileSync(join(project, 'package.json'), '{"name":"web"}');
  const offline = `--offline --no-audit --cache ${join(home, 'cache')}`;
  expect(run('sh', ['-c', `cd web && ${command} ${offline}`]).status).toBe(0);
  fs.cpSync(project, copy, { recursive: true, filter: (path) => !path.endsWith('node_modules') });
  fs.rmSync(join(home, 'cache'), { recursive: true });
  expect(run('sh', ['-c', `cd far/away/web && npm ci ${offline}`]).status).toBe(0);
});
