/** Follows the guide to a Python service from an empty directory, with only the ports replaced. */
import { mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { codeBlocks } from '../testing/doc-blocks.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, run, until } from '../testing/process.js';

const GUIDE = 'docs/guides/developers/http.md';

const directory = mkdtempSync(join(tmpdir(), 'conclave-service-guide-'));
const terminals: TestProcess[] = [];

afterAll(async () => {
  for (const one of terminals) if (one.exit === null) process.kill(-one.pid, 'SIGKILL');
  await Promise.all(terminals.map(({ ended }) => ended));
  rmSync(directory, { recursive: true, force: true });
});

/** Runs a script in its own process group, so that the test can stop its background jobs. */
function terminal(script: string, env: Record<string, string>): TestProcess {
  const shell = new TestProcess('setsid', ['bash', '-ec', `cd '${directory}'\n${script}`], env);
  terminals.push(shell);
  return shell;
}

test('two instances register, follow the configuration and take turns under the lock', async () => {
  const [port, peerPort] = await freePorts(2);
  const env = {
    ETCD_LISTEN_PEER_URLS: `http://127.0.0.1:${peerPort}`,
    no_proxy: '127.0.0.1',
    HOME: directory,
  };
  const [server = '', access = '', services = ''] = codeBlocks(GUIDE, 'sh').map((block) =>
    block.replaceAll(':2379', `:${port}`),
  );
  symlinkSync(dirname(bundle('node')), join(directory, 'dist'));
  symlinkSync(join(REPO_ROOT, 'examples'), join(directory, 'examples'));
  writeFileSync(join(directory, 'service.py'), codeBlocks(GUIDE, 'python').join('\n\n'));

  const member = terminal(server, env);
  await until('the member is ready', () => member.output.includes('ready to serve client'));
  const shell = terminal(`${access}${services}wait`, env);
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
  const files = readdirSync(directory).filter((name) => !name.startsWith('.'));
  expect(files).toEqual(['conclave-trial', 'dist', 'examples', 'service.py']);
});
