/**
 * With `--client-cert-auth`, the common name of a client certificate identifies the user. A gateway
 * forwards its client's identity and never uses its own.
 */
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { Client } from '@conclave/sdk';
import { TestCluster } from '../testing/cluster/cluster.js';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 3,
    gateways: 1,
    tls: 'per-process',
    flags: ['--client-cert-auth', '--bcrypt-cost=4'],
    gatewayFlags: () => ['--client-cert-auth'],
  });
  for (const name of ['root', 'ann', 'eve']) await cluster.pki.certify(name);
  const commands = [
    ['user', 'add', 'root', '--no-password'],
    ['user', 'add', 'ann', '--no-password'],
    ['user', 'add', 'eve:secret'],
    // The gateway has a certificate too. Its user must not lend its permissions to clients.
    ['user', 'add', 'g1', '--no-password'],
    ['role', 'add', 'a'],
    ['role', 'grant-permission', 'a', 'readwrite', '--prefix', 'a'],
    ['user', 'grant-role', 'root', 'root'],
    ['user', 'grant-role', 'g1', 'root'],
    ['user', 'grant-role', 'ann', 'a'],
    ['auth', 'enable'],
  ];
  for (const command of commands) await done(command, 'client');
});
afterAll(async () => {
  await cluster?.stop();
});

function fronts(): string[] {
  return [...cluster.members.map(({ clientUrl }) => clientUrl), cluster.gatewayUrl];
}

async function done(command: readonly string[], name: string): Promise<void> {
  const result = await cluster.etcdctlWithTls(cluster.gatewayUrl, command, name);
  expect({ command, code: result.code, err: result.stderr }).toEqual({ command, code: 0, err: '' });
}

async function refusal(url: string, command: readonly string[], name: string): Promise<string> {
  const { stderr } = await cluster.etcdctlWithTls(url, command, name);
  return /Error: (.*)/.exec(stderr)?.[1] ?? 'allowed';
}

test('the certificate identifies the user on every member and on a gateway', async () => {
  for (const url of fronts()) {
    expect(await refusal(url, ['put', 'a1', 'x'], 'ann')).toBe('allowed');
    expect(await refusal(url, ['put', 'b1', 'x'], 'ann')).toBe('etcdserver: permission denied');
    expect(await refusal(url, ['put', 'a1', 'x'], 'eve')).toBe('etcdserver: permission denied');
    expect(await refusal(url, ['user', 'list'], 'root')).toBe('allowed');
    // No user has this name.
    expect(await refusal(url, ['user', 'list'], 'client')).toBe('etcdserver: user name not found');
  }
});

test('a password takes precedence over the certificate', async () => {
  for (const url of fronts()) {
    const command = ['--user', 'eve:secret', 'get', 'a1'];
    expect(await refusal(url, command, 'root')).toBe('etcdserver: permission denied');
  }
});

test('the certificate identifies the user of a JSON request', async () => {
  const body = JSON.stringify({ key: Buffer.from('a1').toString('base64') });
  for (const url of fronts()) {
    expect(await json(`${url}/v3/kv/range`, body, 'ann')).toMatchObject({ count: '1' });
    const denied = { code: 7, message: 'etcdserver: permission denied' };
    expect(await json(`${url}/v3/kv/range`, body, 'eve')).toMatchObject(denied);
  }
});

test('a WebSocket requires a certificate, and a token takes precedence over it', async () => {
  const ca = readFileSync(cluster.pki.caFile);
  for (const url of fronts()) {
    const endpoints = url.replace('https:', 'wss:');
    const ask = async (
      name: string,
      user?: { name: string; password: string },
    ): Promise<string> => {
      const { certFile, keyFile } = cluster.pki.files(name);
      const tls = { ca, cert: readFileSync(certFile), key: readFileSync(keyFile) };
      const client = new Client({ endpoints, tls, ...(user === undefined ? {} : { user }) });
      const outcome = await client.kv.put('a1', 'x').then(
        () => 'allowed',
        (error: Error) => error.message,
      );
      client.close();
      return outcome;
    };
    expect(await ask('ann')).toBe('allowed');
    expect(await ask('eve')).toBe('etcdserver: permission denied');
    const eve = { name: 'eve', password: 'secret' };
    expect(await ask('ann', eve)).toBe('etcdserver: permission denied');
    const nobody = new Client({ endpoints, tls: { ca }, timeoutMs: 3_000 });
    await expect(nobody.kv.get('a1')).rejects.toThrow(/certificate/);
    nobody.close();
  }
});

function json(url: string, body: string, name: string): Promise<unknown> {
  const { certFile, keyFile } = cluster.pki.files(name);
  const [ca, cert, key] = [cluster.pki.caFile, certFile, keyFile].map((file) => readFileSync(file));
  return new Promise((resolve, reject) => {
    const asked = request(url, { method: 'POST', ca, cert, key, agent: false }, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => (text += chunk));
      response.on('end', () => resolve(JSON.parse(text)));
    });
    asked.on('error', reject);
    asked.end(body);
  });
}
