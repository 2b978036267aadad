/** `conclave-node --throwaway`, as an application's tests use it. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestProcess, runApp, startApp, until } from '../testing/process.js';

let folder: string;
const running: TestProcess[] = [];
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'conclave-throwaway-test-'));
});
afterEach(async () => {
  await Promise.all(running.splice(0).map((child) => child.stop('SIGKILL')));
  fs.rmSync(folder, { recursive: true });
});

async function start(flags: string[] = []): Promise<{ server: TestProcess; url: string }> {
  const env = { TMPDIR: folder, ETCD_DATA_DIR: join(folder, 'real'), ETCD_NAME: 'real' };
  const server = startApp('node', ['--throwaway', ...flags], env);
  running.push(server);
  await until('the URL', () => server.output.includes('\n') || server.exit !== null);
  expect(server.output).toMatch(/^http:\/\/127\.0\.0\.1:\d+\n$/);
  return { server, url: server.output.trim() };
}

test('each server has its own port and data, ignores the environment, and leaves nothing', async () => {
  const [one, two] = await Promise.all([start(), start(['--enable-v2'])]);
  expect((await fetch(`${one.url}/api/keys/a`, { method: 'PUT', body: '1' })).status).toBe(204);
  expect((await fetch(`${two.url}/api/keys/a`)).status).toBe(404);
  expect((await fetch(`${two.url}/v2/keys`)).status).toBe(200);
  const { stdout } = await runApp('cli', ['--endpoints', one.url, 'member', 'list']);
  expect(stdout).toMatch(new RegExp(`, default, .*, ${one.url}, `));
  expect(fs.readdirSync(folder)).toEqual(
    Array(2).fill(expect.stringMatching(/^conclave-throwaway-/)),
  );
  await Promise.all([one.server.stop('SIGTERM'), two.server.stop('SIGINT')]);
  expect(fs.readdirSync(folder)).toEqual([]);
});

test("it refuses a user's data directory, which it would remove", async () => {
  const { code, stderr } = await runApp('node', ['--throwaway', '--data-dir', folder]);
  expect(code).toBe(2);
  expect(stderr).toContain('cannot be used with --data-dir');
  expect(fs.existsSync(folder)).toBe(true);
});
