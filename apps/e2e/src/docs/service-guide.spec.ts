/** Follows the README to a server with TLS and a password from an empty directory, with only the ports replaced. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { runInThisContext } from 'node:vm';
import { Client } from '@conclave/sdk';
import { codeBlocks } from '../testing/doc-blocks.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, isReady, run, until } from '../testing/process.js';

const SDK_GUIDE = 'docs/guides/developers/sdk.md';

const home = fs.mkdtempSync(join(tmpdir(), 'conclave-service-guide-'));
let member: TestProcess | undefined;

afterAll(async () => {
  if (member?.exit === null) process.kill(-member.pid, 'SIGKILL');
  await member?.ended;
  fs.rmSync(home, { recursive: true, force: true });
});

test("the README's user has access with its password, also through the SDK, and not without", async () => {
  const [port, peerPort] = await freePorts(2);
  const env = {
    ETCD_LISTEN_PEER_URLS: `http://127.0.0.1:${peerPort}`,
    HOME: home,
    no_proxy: '127.0.0.1',
    PATH: `${dirname(process.execPath)}:${process.env['PATH']}`,
  };
  fs.symlinkSync(dirname(bundle('node')), join(home, 'dist'));
  const [server = '', access = ''] = codeBlocks('README.md', 'sh', 'Use TLS and a password').map(
    (block) => block.replaceAll(':2379', `:${port}`),
  );
  const started = (member = new TestProcess('setsid', ['bash', '-ec', `cd ~\n${server}`], env));
  await until('the member is ready', () => isReady(started));
  const anonymous = 'curl --cacert "$CA_FILE" "$ENDPOINTS/api/keys/app/config/color"';
  const script = [access, anonymous].join('\n');
  const { code, stdout } = await run('bash', ['-ec', script], { cwd: home, env });
  expect(code).toBe(0);
  expect(stdout).toMatch(/\nblue\{"code":"unauthenticated"/);
  expect(fs.readdirSync(home)).toEqual(['conclave-trial', 'dist']);

  const trial = join(home, 'conclave-trial');
  const variables = {
    ENDPOINTS: `https://127.0.0.1:${port}`,
    CA_FILE: join(trial, 'pki/ca.crt'),
    LOGIN: `app:${fs.readFileSync(join(trial, 'app.password'), 'utf8').trim()}`,
  };
  const source = codeBlocks(SDK_GUIDE, 'ts', 'TLS and a password')[0]!.replace(/^import .*/gm, '');
  const connect = runInThisContext(
    `(Client, readFileSync, process) => { ${source} return client; }`,
  ) as (...values: unknown[]) => Client;
  const client = connect(Client, fs.readFileSync, { env: variables });
  const entry = await client.kv.get('app/config/color').finally(() => client.close());
  expect(entry?.text()).toBe('blue');
});
