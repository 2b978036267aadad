/** Follows the guide to a server with TLS and a password from an empty directory, with only the ports replaced. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { codeBlocks } from '../testing/doc-blocks.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, isReady, run, until } from '../testing/process.js';

const GUIDE = 'docs/guides/developers/http.md';

const home = fs.mkdtempSync(join(tmpdir(), 'conclave-service-guide-'));
let member: TestProcess | undefined;

afterAll(async () => {
  if (member?.exit === null) process.kill(-member.pid, 'SIGKILL');
  await member?.ended;
  fs.rmSync(home, { recursive: true, force: true });
});

test("the guide's user can write with its password, and not without", async () => {
  const [port, peerPort] = await freePorts(2);
  const blocks = (heading: string): string[] =>
    codeBlocks(GUIDE, 'sh', heading).map((block) => block.replaceAll(':2379', `:${port}`));
  const env = {
    ETCD_LISTEN_PEER_URLS: `http://127.0.0.1:${peerPort}`,
    HOME: home,
    no_proxy: '127.0.0.1',
    PATH: `${dirname(process.execPath)}:${process.env['PATH']}`,
  };
  fs.symlinkSync(dirname(bundle('node')), join(home, 'dist'));
  const [server = '', access = ''] = blocks('Start a server with TLS and a password');
  const started = (member = new TestProcess('setsid', ['bash', '-ec', `cd ~\n${server}`], env));
  await until('the member is ready', () => isReady(started));
  const anonymous = 'curl --cacert "$CA_FILE" "$ENDPOINTS/api/keys/app/config/color"';
  const script = [access, ...blocks('Connect a service'), anonymous].join('\n');
  const { code, stdout } = await run('bash', ['-ec', script], { cwd: home, env });
  expect(code).toBe(0);
  expect(stdout).toMatch(/\nblue\{"code":"unauthenticated"/);
  expect(fs.readdirSync(home)).toEqual(['conclave-trial', 'dist']);
});
