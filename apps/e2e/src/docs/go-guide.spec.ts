/** Installs the Go package from a Git URL, which Git serves from a copy of this working tree, and runs its guide. */
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasProgram, requiring } from '@conclave/testkit/prerequisites';
import { codeBlocks } from '../testing/doc-blocks.js';
import { REPO_ROOT } from '../testing/paths.js';
import { TestProcess, bundle, run, startApp, until } from '../testing/process.js';

jest.setTimeout(600_000);

const GUIDE = 'docs/guides/developers/go.md';
const PACKAGE = 'git.example.com/conclave.git/libs/client/go/conclave';

const root = fs.mkdtempSync(join(tmpdir(), 'conclave-go-guide-'));
const directory = join(root, 'module');
/** Go also looks for a module at the host's root. This proxy keeps that request on the machine. */
const proxy = createServer((_request, response) => response.writeHead(404).end());
const [MAIN = '', ...OTHERS] = codeBlocks(GUIDE, 'go');
const [TEST = '', SIGNATURES = ''] = OTHERS.slice(-2);
const BODIES = OTHERS.slice(0, -2);

const processes: TestProcess[] = [];
let url: string;
let env: Record<string, string>;

afterAll(async () => {
  await Promise.all(processes.map((one) => one.stop('SIGTERM')));
  proxy.close();
  fs.rmSync(root, { recursive: true, force: true });
});

/** Returns the output of a script that must succeed. */
async function bash(script: string): Promise<string> {
  const result = await run('bash', ['-ec', script], { cwd: directory, env, timeoutMs: 500_000 });
  expect(result).toMatchObject({ code: 0 });
  return result.stdout;
}

async function install(): Promise<void> {
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  env = {
    HOME: root,
    HTTPS_PROXY: proxyUrl,
    HTTP_PROXY: proxyUrl,
    GOCACHE: (await run('go', ['env', 'GOCACHE'])).stdout.trim(),
    GOMODCACHE: join(root, 'modules'),
    GOFLAGS: '-modcacherw -buildvcs=false',
    PATH: `${root}:${process.env['PATH']}`,
  };
  fs.mkdirSync(directory);
  await bash(`git config --global protocol.allow never
    git config --global protocol.file.allow always
    git config --global url.file://${root}/.insteadOf https://git.example.com/
    export GIT_DIR=${root}/conclave.git
    git init -q --bare
    cd '${REPO_ROOT}'
    git --work-tree=. -c core.compression=0 add -A
    git --work-tree=. -c user.name=test -c user.email=test@example.com commit -qm test`);
  await bash(`go mod init service\n${codeBlocks(GUIDE, 'sh', 'Install')[0]}`);
}

/** Builds one program, whose argument selects the block that replaces the body of `run`. */
async function build(): Promise<void> {
  const cases = BODIES.map((body, i) => `case "${i}":\n${body}`).join('');
  const source = MAIN.replace('"log"', '"errors"; "fmt"; "log"; "strconv"; "time"').replace(
    /^func run.*\n/m,
    (line) => `${line}switch os.Args[len(os.Args)-1] {\n${cases}}\n`,
  );
  fs.writeFileSync(join(directory, 'main.go'), source);
  await bash('go build');
}

function start(heading?: string, index = 0): TestProcess {
  const block = heading ? BODIES.indexOf(codeBlocks(GUIDE, 'go', heading)[index]!) : 'main';
  const program = new TestProcess(join(directory, 'service'), [String(block)], { ENDPOINTS: url });
  processes.push(program);
  return program;
}

async function outputOf(program: TestProcess): Promise<string> {
  const { code } = await program.ended;
  expect({ code, output: program.output }).toMatchObject({ code: 0 });
  return program.output;
}

const prints = (program: TestProcess, text: string): Promise<void> =>
  until(`the program prints ${text}`, () => program.output.includes(text));

async function read(route: string): Promise<string | null> {
  const response = await fetch(`${url}/api/${route}`);
  return response.status === 404 ? null : response.text();
}

requiring(
  describe,
  'Go',
  hasProgram('go'),
)('with the installed package', () => {
  beforeAll(async () => {
    const server = startApp('node', ['--throwaway']);
    processes.push(server);
    await install();
    await build();
    await until('the server prints its URL', () => /^http:.*\n/m.test(server.output));
    url = /^http:.*/m.exec(server.output)![0];
  });

  test('a follower receives the first write', async () => {
    const follower = start('Follow a prefix');
    await prints(follower, 'color \n');
    await outputOf(start());
    await prints(follower, 'color blue\n');
    follower.kill('SIGTERM');
    expect(await outputOf(follower)).toBe('color \ncolor blue\n');
  });

  test('a condition creates a key, and a transaction moves it', async () => {
    await outputOf(start('Read and write keys'));
    expect(await read('keys/app/owner')).toBe('ann');
    await outputOf(start('Transactions'));
    expect(await read('keys/app/owner')).toBeNull();
    expect(await read('keys/app/previous-owner')).toBe('ann');
  });

  test('concurrent updates lose no increment', async () => {
    const programs = Array.from({ length: 8 }, () => start('Read and write keys', 1));
    const outputs = await Promise.all(programs.map(outputOf));
    expect(outputs.sort()).toEqual(programs.map((_, i) => `count ${i + 1}\n`));
  });

  test('an update leaves a key with a TTL alone', async () => {
    await fetch(`${url}/api/keys/app/counter?ttl=600`, { method: 'PUT', body: '1' });
    const program = start('Read and write keys', 1);
    expect(await program.ended).toMatchObject({ code: 1 });
    expect(program.output).toContain('has a TTL');
    expect(await read('keys/app/counter')).toBe('1');
  });

  test('each holder of a lock has a higher token', async () => {
    const token = async (): Promise<number> => Number((await outputOf(start('Locks'))).slice(6));
    expect(await token()).toBeLessThan(await token());
    expect(await read('keys/app/job/state')).toBe('done');
  });

  test('one of several hosts runs the cron job, even if another starts late', async () => {
    const hosts = Array.from({ length: 5 }, () => start('Run a cron job once'));
    const outputs = await Promise.all(hosts.map(outputOf));
    const day = await read('keys/app/report/last-run');
    const late = await outputOf(start('Run a cron job once'));
    const hasDayEnded = day !== (await read('keys/app/report/last-run'));
    expect(outputs.join('') + (hasDayEnded ? '' : late)).toBe('writing the report\n');
  });

  test('a leader campaigns again after a loss, and resigns when it stops', async () => {
    const leader = start('Elections');
    await prints(leader, 'leading');
    const body = JSON.stringify({ delete: [{ prefix: 'app/leader/' }] });
    expect((await fetch(`${url}/api/txn`, { method: 'POST', body })).status).toBe(204);
    await until('a second term begins', () =>
      /leading.*lock was lost.*leading/s.test(leader.output),
    );
    expect(await read('locks/app/leader')).toBe('10.0.0.5:8080');
    leader.kill('SIGTERM');
    await outputOf(leader);
    expect(await read('locks/app/leader')).toBeNull();
  });

  test('a registration exists exactly while its function runs', async () => {
    const service = start('Register a service');
    await prints(service, 'registered');
    expect(await read('keys/app/services/web-1')).toBe('10.0.0.5:8080');
    service.kill('SIGTERM');
    await outputOf(service);
    expect(await read('keys/app/services/web-1')).toBeNull();
  });

  test('the test helper starts its own server', async () => {
    const command = `#!/bin/sh\nexec '${process.execPath}' '${bundle('node')}' "$@"\n`;
    fs.writeFileSync(join(root, 'conclave-node'), command, { mode: 0o755 });
    fs.writeFileSync(join(directory, 'main_test.go'), TEST);
    expect(await bash('go test -count=1 -vet=off -v')).toContain('--- PASS: TestRun');
  });

  test('the page has every signature and every error', async () => {
    const manual = await bash(`go doc -all ${PACKAGE}`);
    const functions = (text: string): string[] =>
      text.match(/^func (?!\(e \*Error\)|.* String\(\)).*/gm)!.sort();
    expect(functions(SIGNATURES)).toEqual(functions(manual));
    const errors = (text: string): Set<string> => new Set(text.match(/\bErr[A-Z]\w+/g));
    expect(errors(fs.readFileSync(join(REPO_ROOT, GUIDE), 'utf8'))).toEqual(errors(manual));
  });
});
