/** `--auth-token`: signed tokens survive a restart of the issuing member; simple tokens do not. */
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { etcdctl, memberAddressFlags } from '../testing/cluster/cluster.js';
import { sendHttp } from '../testing/clients/json-client.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, bundle, healthy, run, startApp } from '../testing/process.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-tokens-'));
let member: TestProcess | undefined;

afterAll(async () => {
  await member?.stop('SIGKILL');
  rmSync(directory, { recursive: true, force: true });
});

test('a signed token is valid after a restart, and a simple token is not', async () => {
  const [clientPort, peerPort] = await freePorts(2);
  const endpoint = `127.0.0.1:${clientPort}`;
  const clientUrl = `http://${endpoint}`;
  const place = { name: 'm', dataDir: join(directory, 'm'), clientUrl };
  const flags = memberAddressFlags({ ...place, peerUrl: `http://127.0.0.1:${peerPort}` });
  const restart = async (...more: string[]): Promise<void> => {
    await member?.stop('SIGTERM');
    const cluster = `--initial-cluster=m=http://127.0.0.1:${peerPort}`;
    member = startApp('node', [...flags, cluster, ...more]);
    await healthy({ name: 'm', clientUrl, process: member });
  };
  const login = async (): Promise<string> => {
    const body = JSON.stringify({ name: 'root', password: 'pw' });
    const { body: response } = await sendHttp(endpoint, { path: '/v3/auth/authenticate', body });
    return (JSON.parse(response) as { token: string }).token;
  };
  const statusWith = async (token: string): Promise<number> => {
    const headers = { Authorization: token };
    return (await sendHttp(endpoint, { path: '/v3/kv/range', body: '{"key":"YQ=="}', headers }))
      .status;
  };

  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = join(directory, 'key.pem');
  writeFileSync(key, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const signed = `--auth-token=jwt,sign-method=ES256,priv-key=${key}`;
  await restart(signed);
  for (const command of ['user add root:pw', 'user grant-role root root', 'auth enable']) {
    expect(await etcdctl(endpoint, command.split(' '))).toMatchObject({ code: 0 });
  }
  const token = await login();
  expect(token.split('.')).toHaveLength(3);
  await restart(signed);
  expect([await statusWith(token), await statusWith(`${token}x`)]).toEqual([200, 401]);

  await restart('--bcrypt-cost=4');
  const simple = await login();
  expect([await statusWith(simple), await statusWith(token)]).toEqual([200, 401]);
  await restart();
  expect(await statusWith(simple)).toBe(401);
});

test('a key for another algorithm fails start-up before a member is created', async () => {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const key = join(directory, 'rsa.pem');
  writeFileSync(key, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const dataDir = join(directory, 'unborn');
  const flags = ['--data-dir', dataDir, `--auth-token=jwt,sign-method=ES256,priv-key=${key}`];
  const result = await run(process.execPath, [bundle('node'), ...flags]);
  expect(result.code).toBe(1);
  expect(result.stderr).toContain(`the key in ${key} cannot be used with ES256`);
  expect(existsSync(dataDir)).toBe(false);
});
