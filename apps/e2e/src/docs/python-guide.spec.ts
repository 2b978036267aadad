/**
 * Installs the Python package from a Git URL as its page says, and runs the page's blocks against a throwaway
 * server. Git serves the URL from a copy of the package, and the recipes' other packages come from CI's tools.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasPrerequisite, requiring } from '@conclave/testkit/prerequisites';
import { CLIENT_TOOLS, CLIENT_WHEELS } from '../testing/client-tools.js';
import { codeBlocks } from '../testing/doc-blocks.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, httpGet, run, until } from '../testing/process.js';

jest.setTimeout(600_000);

const PAGE = 'docs/guides/developers/python.md';
/** A recipe begins with the name of its file. */
const FILE_COMMENT = /^# (\S+\.py)\b/;
const CRON_HOSTS = 3;
/** Prints the signatures without their types. The argument is the prefix of the classes' names. */
const SIGNATURES = `import conclave, inspect, sys
def show(name, function):
    parameters = [one.replace(annotation=one.empty) for one in inspect.signature(function).parameters.values()]
    print(name + str(inspect.Signature(parameters[1:])))
show("Client", getattr(conclave, sys.argv[1] + "Client").__init__)
for kind in "Client", "Lock":
    for name, method in inspect.getmembers(getattr(conclave, sys.argv[1] + kind), inspect.isfunction):
        if not name.startswith("_"):
            show(f"{kind}.{name}", method)`;

const home = fs.mkdtempSync(join(tmpdir(), 'conclave-python-guide-'));
const env: Record<string, string> = {
  HOME: home,
  PATH: `${home}/.venv/bin:/usr/bin:${process.env['PATH']}`,
  PIP_NO_INDEX: '1',
  PIP_FIND_LINKS: CLIENT_WHEELS,
  no_proxy: '127.0.0.1',
};
let server: TestProcess | undefined;
let site: TestProcess | undefined;

afterEach(() => site?.stop());
afterAll(async () => {
  await server?.stop('SIGTERM');
  fs.rmSync(home, { recursive: true, force: true });
});

/** Returns the output of a command that must succeed. */
async function succeed(command: string, ...args: string[]): Promise<string> {
  const result = await run(command, args, { cwd: home, env, timeoutMs: 300_000 });
  expect(result).toMatchObject({ code: 0 });
  return result.stdout;
}

const python = (...args: string[]): Promise<string> => succeed('python3', ...args);
const api = async (path: string, init?: RequestInit): Promise<string> =>
  (await fetch(`${env['ENDPOINTS']}/api/${path}`, init)).text();
const keysOf = async (prefix: string): Promise<{ revision: number }[]> =>
  (JSON.parse(await api(`list?prefix=${prefix}`)) as { keys: { revision: number }[] }).keys;

async function install(): Promise<void> {
  const script = `git config --global protocol.allow never
    git config --global protocol.file.allow always
    git config --global url.file://${home}/.insteadOf https://git.example.com/
    git init -q --bare conclave.git
    (cd '${REPO_ROOT}' && export GIT_DIR=~/conclave.git
      git --work-tree=. add libs/client/python
      git --work-tree=. -c user.name=test -c user.email=test@example.com commit -qm test)
    ${codeBlocks(PAGE, 'sh', 'Install')[0]}
    python3 -c 'import conclave'
    cd .venv/lib/python*/site-packages
    test -e conclave/py.typed
    echo '${CLIENT_TOOLS}'/lib/python*/site-packages > recipes.pth`;
  await succeed('bash', '-ec', script);
  const node = `#!/bin/sh\nexec '${process.execPath}' '${bundle('node')}' "$@"\n`;
  fs.writeFileSync(join(home, '.venv/bin/conclave-node'), node, { mode: 0o755 });
  for (const block of codeBlocks(PAGE, 'python')) {
    const name = FILE_COMMENT.exec(block)?.[1];
    if (name !== undefined) fs.writeFileSync(join(home, name), block);
  }
}

/** Starts a web server of a recipe, and returns a function that reads a path. */
async function startSite(
  command: (port: number) => string,
): Promise<(path: string) => Promise<string>> {
  const [port = 0] = await freePorts(1);
  const script = `cd && exec python3 -m ${command(port)}`;
  site = new TestProcess('sh', ['-c', script], { ...env, ADDRESS: `127.0.0.1:${port}` });
  await until('the site is registered', async () => (await keysOf('app/services/')).length === 1);
  return (path) =>
    httpGet(`http://127.0.0.1:${port}${path}`).then(
      ({ body }) => body,
      (error: Error) => error.message,
    );
}

async function expectCleanStop(): Promise<void> {
  site!.kill('SIGTERM');
  await site!.ended;
  expect(site!.output).not.toContain('Traceback');
  expect(await keysOf('app/services/')).toEqual([]);
}

requiring(
  describe,
  'the tools that .ci/run installs',
  hasPrerequisite(CLIENT_WHEELS, fs.existsSync(CLIENT_WHEELS)),
)('with the installed package', () => {
  beforeAll(async () => {
    server = new TestProcess(process.execPath, [bundle('node'), '--throwaway'], {});
    await install();
    const url = (): string | undefined => /^http:\S+(?=\n)/m.exec(server!.output)?.[0];
    await until('the server prints its URL', () => url() !== undefined);
    env['ENDPOINTS'] = url()!;
  });
  beforeEach(() => api('txn', { method: 'POST', body: '{"delete":[{"prefix":"app/"}]}' }));

  test('the examples work as one program', async () => {
    const blocks = codeBlocks(PAGE, 'python').filter((block) => !FILE_COMMENT.test(block));
    expect(await python('-c', blocks.join('\n'))).toBe("{'app/config/color': 'blue'}\n");
    expect(await api('keys/app/schedule')).toBe('2');
    expect(await api('keys/app/report/state')).toBe('done');
    expect(await keysOf('app/l')).toEqual([]);
  });

  test('an update leaves a key with a TTL alone', async () => {
    await api('keys/app/session?ttl=600', { method: 'PUT', body: 'old' });
    const script = `import conclave, pytest
with conclave.Client() as client, pytest.raises(conclave.KeyHasTTL):
    client.update("app/session", lambda _: "new")`;
    await python('-c', script);
    expect(await api('keys/app/session')).toBe('old');
  });

  test.each(['', 'Async'])('the page has the signatures of %sClient', async (prefix) => {
    const lines = (text: string): string[] => text.trim().split('\n').toSorted();
    const documented = codeBlocks(PAGE, 'text', 'Signatures')[0]!.replaceAll(/ +# .*/g, '');
    expect(lines(await python('-c', SIGNATURES, prefix))).toEqual(lines(documented));
  });

  test('FastAPI follows the configuration, leads, and leaves nothing behind', async () => {
    const get = await startSite((port) => `uvicorn api:app --port ${port}`);
    await until('the site serves', async () => (await get('/color')) === 'null');
    await api('keys/app/config/color', { method: 'PUT', body: 'grün' });
    await until('the change arrives', async () => (await get('/color')) === '"grün"');
    await until('the site leads', async () => (await api('keys/app/ticks')) === '1');
    await expectCleanStop();
    expect(await keysOf('app/leader/')).toEqual([]);
  });

  test.each(['sync', 'gevent'])('gunicorn stays registered as %s workers end', async (kind) => {
    // A worker that is still starting misses the signal to stop, and the master would wait 30 seconds.
    const flags = `--preload --workers 2 --max-requests 2 --graceful-timeout 3 -k ${kind}`;
    const get = await startSite((port) => `gunicorn web:app --bind 127.0.0.1:${port} ${flags}`);
    const registered = await keysOf('app/services/');
    const visits = [];
    while (visits.length < 6) visits.push(await get('/'));
    expect(visits).toEqual(['1', '2', '3', '4', '5', '6']);
    await until('a worker is replaced', () => site!.output.split('Booting worker').length > 3);
    expect(await keysOf('app/services/')).toEqual(registered);
    await expectCleanStop();
  });

  test('the cron job runs once, although its hosts start together or late', async () => {
    const together = Array.from({ length: CRON_HOSTS }, () => python('nightly.py'));
    const outputs = [...(await Promise.all(together)), await python('nightly.py')];
    expect(outputs.join('')).toBe('running the job\n');
  });

  test('the pytest fixture starts a server', async () => {
    expect(await python('-m', 'pytest', 'test_visits.py')).toContain('1 passed');
  });
});
