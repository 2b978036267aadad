/**
 * Follows the guide to a service from an empty directory, with only the ports replaced. Git serves the guide's
 * URL from a copy of this working tree.
 */
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { hasPrerequisite, hasProgram, requiring } from '@conclave/testkit/prerequisites';
import { CLIENT_WHEELS } from '../testing/client-tools.js';
import { codeBlocks } from '../testing/doc-blocks.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, run, until } from '../testing/process.js';

jest.setTimeout(600_000);

const GUIDE = 'docs/guides/developers/http.md';

const SERVICE = [
  'Create a client',
  'Follow the configuration',
  'Take a lock',
  'Register the service',
];
const hasTools = hasPrerequisite(CLIENT_WHEELS, fs.existsSync(CLIENT_WHEELS)) && hasProgram('go');

const root = fs.mkdtempSync(join(tmpdir(), 'conclave-service-guide-'));
const directory = join(root, 'home');
const terminals: TestProcess[] = [];
/** Go also looks for a module at the host's root. This proxy keeps that request on the machine. */
const proxy = createServer((_request, response) => response.writeHead(404).end());
let port: number;
let env: Record<string, string>;

afterAll(async () => {
  for (const one of terminals) if (one.exit === null) process.kill(-one.pid, 'SIGKILL');
  await Promise.all(terminals.map(({ ended }) => ended));
  proxy.close();
  fs.rmSync(root, { recursive: true, force: true });
});

const blocks = (language: string, heading: string): string[] =>
  codeBlocks(GUIDE, language, heading).map((block) => block.replaceAll(':2379', `:${port}`));

/** Returns the output of a script that must succeed. */
async function bash(script: string, cwd = directory): Promise<string> {
  const result = await run('bash', ['-ec', script], { cwd, env, timeoutMs: 500_000 });
  expect(result).toMatchObject({ code: 0 });
  return result.stdout;
}

/** Runs a script in its own process group, so that the test can stop its background jobs. */
function terminal(script: string): TestProcess {
  const shell = new TestProcess('setsid', ['bash', '-ec', `cd '${directory}'\n${script}`], env);
  terminals.push(shell);
  return shell;
}

async function setUp(): Promise<void> {
  const [clientPort = 0, peerPort] = await freePorts(2);
  port = clientPort;
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const proxyUrl = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  env = {
    ETCD_LISTEN_PEER_URLS: `http://127.0.0.1:${peerPort}`,
    HOME: directory,
    HTTPS_PROXY: proxyUrl,
    HTTP_PROXY: proxyUrl,
    NO_PROXY: '127.0.0.1',
    no_proxy: '127.0.0.1',
    GOCACHE: (await run('go', ['env', 'GOCACHE'])).stdout.trim(),
    GOMODCACHE: join(root, 'modules'),
    GOFLAGS: '-modcacherw -buildvcs=false',
    PIP_NO_INDEX: '1',
    PIP_FIND_LINKS: CLIENT_WHEELS,
    PATH: `${dirname(process.execPath)}:/usr/bin:${process.env['PATH']}`,
  };
  fs.mkdirSync(join(root, 'module'));
  fs.mkdirSync(directory);
  await bash(`git config --global protocol.allow never
    git config --global protocol.file.allow always
    git config --global url.file://${root}/.insteadOf https://git.example.com/
    export GIT_DIR=${root}/conclave.git
    git init -q --bare
    cd '${REPO_ROOT}'
    git --work-tree=. -c core.compression=0 add -A
    git --work-tree=. -c user.name=test -c user.email=test@example.com commit -qm test`);
  const [python = '', go = ''] = blocks('sh', 'Install the client');
  await bash(`${python}cd ../module\ngo mod init service\n${go}`);
  fs.symlinkSync(dirname(bundle('node')), join(directory, 'dist'));
  const [server = '', access = ''] = blocks('sh', 'Start a server with TLS and a password');
  const member = terminal(server);
  await until('the member is ready', () => member.output.includes('ready to serve client'));
  await bash(access);
}

/** The variables that the earlier blocks have left in the reader's terminal. */
const SESSION = 'trial=~/conclave-trial\n. ~/.venv/bin/activate\n';

async function runService(): Promise<void> {
  const source = SERVICE.flatMap((heading) => blocks('python', heading)).join('\n\n');
  fs.writeFileSync(join(directory, 'service.py'), source);
  const shell = terminal(`${SESSION}${blocks('sh', 'Run the service')[0]}wait`);
  const steps = (): string[] => shell.output.match(/step \d with token \d+(?=\n)/g) ?? [];
  const isDone = (): boolean =>
    steps().length >= 4 && shell.output.match(/'app\/config\/color': 'blue'/g)?.length === 2;
  await until('two jobs have run', isDone).catch((error: Error) => {
    throw new Error(`${error.message}: ${shell.output}`);
  });
  const tokens = steps().map((line) => Number(line.split(' ').at(-1)));
  const [first = 0, , second = 0] = tokens;
  expect(tokens.slice(0, 4)).toEqual([first, first, second, second]);
  expect(second).toBeGreaterThan(first);

  const list = async (login: string): Promise<string> => {
    const url = `https://127.0.0.1:${port}/api/list?prefix=app/services/`;
    const command = `curl --cacert pki/ca.crt -u "${login}" '${url}'`;
    return (await run('sh', ['-c', command], { cwd: join(directory, 'conclave-trial'), env }))
      .stdout;
  };
  await until('both are registered', async () =>
    /10\.0\.0\.5:8080.*10\.0\.0\.6:8080/.test(await list('app:$(cat app.password)')),
  );
  expect(await list('app:wrong')).toContain('unauthenticated');

  process.kill(-shell.pid, 'SIGTERM');
  await shell.ended;
  expect(await list('app:$(cat app.password)')).toContain('"keys":[]');
  const files = fs.readdirSync(directory).filter((name) => !name.startsWith('.'));
  expect(files).toEqual(['conclave-trial', 'dist', 'service.py']);
}

/** Returns the commands that run the lock and the election. */
function programs(language: string): string[] {
  const write = (name: string, text: string): void =>
    fs.writeFileSync(join(root, 'module', name), text);
  if (language === 'Shell') {
    fs.copyFileSync(join(REPO_ROOT, 'examples/http/conclave.sh'), join(root, 'module/conclave.sh'));
    return blocks('sh', language);
  }
  if (language === 'Python') {
    return blocks('python', language).map((block, i) => {
      write(`${i}.py`, `import conclave\nclient = conclave.Client()\n${block}`);
      return `python3 ${i}.py`;
    });
  }
  const [lock = '', election = '', program = ''] = blocks('go', language);
  return [lock, election].map((block, i) => {
    write(`${i}.go`, program.replace('// Take the lock, or campaign.', block));
    return `go run ${i}.go`;
  });
}

requiring(
  describe,
  'Go, and the tools that .ci/run installs',
  hasTools,
)('with the installed packages', () => {
  beforeAll(setUp);

  test(
    'two instances register, follow the configuration and take turns under the lock',
    runService,
  );

  test('the Python package has type information', async () => {
    await bash('test -e .venv/lib/python*/site-packages/conclave/py.typed');
  });

  test.each(['Python', 'Go', 'Shell'])('a lock and an election work in %s', async (language) => {
    const [variables] = blocks('sh', 'Run the service')[0]!.split('\n');
    const commands = programs(language).map((command) => `(${command})`);
    const script = `${SESSION}${variables}
      api() { curl -s --cacert "$CA_FILE" -u "$LOGIN" "$ENDPOINTS/api/$@"; }
      ${commands.join('\n')}
      for key in app/job/state app/schedule; do api keys/$key; api keys/$key -X DELETE; echo; done
      api 'list?prefix=app/l'`;
    const leader = language === 'Go' ? '' : '10.0.0.5:8080\n';
    expect(await bash(script, join(root, 'module'))).toMatch(
      new RegExp(`^${leader}done\nnightly\n.*"keys":\\[\\]`),
    );
  });
});
