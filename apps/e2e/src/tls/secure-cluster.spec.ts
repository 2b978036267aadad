/**
 * Three members and a gateway with mutual TLS: accepted and rejected clients, and certificate
 * rotation.
 */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { connect, type ConnectionOptions } from 'node:tls';
import { encodeUtf8 } from '@conclave/base';
import { createCa } from '@conclave/certs';
import { Etcd3 } from 'etcd3';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, isReady, run, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { TestCluster } from '../testing/cluster/cluster.js';

const LOAD_PAUSE_MS = 100;

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1, tls: 'per-process' });
});
afterAll(() => cluster?.stop());

const urls = (): string[] => [
  ...cluster.members.map((member) => member.clientUrl),
  cluster.gatewayUrl,
];

const secrets = () => cluster.pki.credentials('client');

/** Returns the logged reasons for rejected connections. */
function reasons({ output }: TestProcess): string {
  const lines = output.split('\n').filter((line) => line.includes('"rejected connection"'));
  return lines.join('\n');
}

test('etcdctl writes and reads through every member and the gateway', async () => {
  for (const url of urls()) {
    expect(await cluster.etcdctlWithTls(url, ['put', 'a', url])).toMatchObject({ stdout: 'OK\n' });
    expect(await cluster.etcdctlWithTls(url, ['get', 'a'])).toMatchObject({
      stdout: `a\n${url}\n`,
    });
  }
  const listed = await cluster.etcdctlWithTls(cluster.gatewayUrl, ['member', 'list']);
  expect(listed.stdout.match(/started/g)).toHaveLength(3);
  for (const process of cluster.started) expect(reasons(process)).toBe('');
});

const PYTHON = `
import grpc, sys
ca, cert, key = [open(file, 'rb').read() for file in sys.argv[2:5]]
channel = grpc.secure_channel(sys.argv[1], grpc.ssl_channel_credentials(ca, key, cert))
raw = lambda x: x
ask = channel.unary_unary('/etcdserverpb.KV/Range', raw, raw)
for _ in range(100): assert b'python' in ask(b'\\x0a\\x06python', timeout=10)
print('answered')
`;

test('grpcio connects with a certificate', async () => {
  await cluster.etcdctlWithTls(cluster.gatewayUrl, ['put', 'python', '1']);
  const { certFile, keyFile } = cluster.pki.files('client');
  for (const url of urls()) {
    const args = ['-c', PYTHON, url.replace('https://', ''), cluster.pki.caFile, certFile, keyFile];
    expect(await run('/usr/bin/python3', args)).toMatchObject({ code: 0, stdout: 'answered\n' });
  }
});

test('npm etcd3 with a certificate puts, reads and watches', async () => {
  const { ca: rootCertificate, cert: certChain, key: privateKey } = secrets();
  for (const url of urls()) {
    const credentials = { rootCertificate, certChain, privateKey };
    const client = new Etcd3({ hosts: url, credentials });
    const seen: string[] = [];
    // A member that lags would also report the previous iteration's put of a shared key.
    const key = `node/${url}`;
    const watcher = await client.watch().key(key).create();
    watcher.on('put', (kv) => seen.push(kv.value.toString()));
    await client.put(key).value(url);
    expect(await client.get(key).string()).toBe(url);
    await until('the event comes', () => seen.length === 1);
    expect(seen).toEqual([url]);
    await watcher.cancel();
    client.close();
  }
});

test('curl negotiates HTTP/2, and gets the same response as over HTTP/1.1', async () => {
  const files = cluster.pki.clientFlags('client');
  const ask = async (...args: string[]): Promise<string> => {
    const result = await run('curl', ['-sS', '-w', ' %{http_version}', ...files, ...args]);
    expect(result).toMatchObject({ code: 0, stderr: '' });
    return result.stdout;
  };
  for (const url of urls()) {
    expect(await ask(`${url}/health`)).toBe('{"health":"true","reason":""} 2');
    expect(await ask('--http1.1', `${url}/health`)).toBe('{"health":"true","reason":""} 1.1');
    expect(await ask(`${url}/metrics`)).toContain('process_cpu_seconds_total');
    const put = ['-d', '{"key":"Y3VybA==","value":"MQ=="}'];
    expect(await ask(...put, `${url}/v3/kv/put`)).toContain('"revision"');
  }
});

test('a client without a certificate is rejected, and each process logs the reason', async () => {
  for (const [i, url] of urls().entries()) {
    const client = new RawClient(url, { tls: { ca: secrets().ca }, deadlineMs: 500 });
    // On a busy machine, an attempt can time out before the handshake completes.
    await until('the log has it', async () => {
      await expect(client.range({ key: encodeUtf8('a') })).rejects.toThrow('KV/Range');
      return reasons(cluster.started[i] as TestProcess).includes("didn't provide a certificate");
    });
    client.close();
  }
});

test('a gateway with a certificate from another CA cannot connect to any member', async () => {
  const other = await createCa({ commonName: 'other', organization: 'other' }, 2);
  await cluster.pki.certify('stranger', other);
  const [port] = await freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  const outsider = cluster.spawnGateway('stranger', url, cluster.pki.serverFlags('stranger'));
  await until('members refuse it', () => {
    return cluster.members.some(({ process }) => reasons(process).includes('unknown authority'));
  });
  await until('the gateway reports that it has no link', () =>
    outsider.output.includes('failed to connect to member'),
  );
  expect(isReady(outsider)).toBe(false);
});

test('all certificates are replaced under load, and no call fails', async () => {
  const [first = ''] = urls();
  const steady = urls().map((url) => new RawClient(url, { tls: secrets() }));
  let calls = 0;
  let isOver = false;
  const put = async (client: RawClient): Promise<void> => {
    await client.put({ key: encodeUtf8('load'), value: encodeUtf8(String(++calls)) });
    await pause(LOAD_PAUSE_MS);
  };
  const loads = [
    ...steady.map(async (client) => {
      while (!isOver) await put(client);
      client.close();
    }),
    // Also use clients that open a new connection for every call.
    ...urls().map(async (url) => {
      while (!isOver) {
        const client = new RawClient(url, { tls: secrets() });
        await put(client);
        client.close();
      }
    }),
  ];
  const before = await serialAt(first);
  for (const name of ['m1', 'm2', 'm3', 'g1', 'client']) await cluster.pki.certify(name);
  const own = new X509Certificate(readFileSync(cluster.pki.files('m1').certFile)).serialNumber;
  await until('the new one is shown', async () => (await serialAt(first)) === own);
  expect(own).not.toBe(before);
  const sofar = calls;
  await until('calls go on', () => calls > sofar + 100);
  isOver = true;
  await Promise.all(loads);
});

test('a member that restarts with its new certificate rejoins the cluster', async () => {
  const [member] = cluster.members;
  if (member === undefined) throw new Error('there are members');
  await member.process.stop('SIGTERM');
  cluster.startMember(member);
  await until('it serves', () => isReady(member.process));
  const put = await cluster.etcdctlWithTls(member.clientUrl, ['put', 'again', '1']);
  expect(put.stdout).toBe('OK\n');
});

function serialAt(url: string): Promise<string> {
  const { hostname: host, port } = new URL(url);
  const options: ConnectionOptions = { host, port: Number(port), ...secrets() };
  return new Promise((resolve, reject) => {
    const socket = connect(options, () => {
      resolve(socket.getPeerX509Certificate()?.serialNumber ?? '');
      socket.end();
    });
    socket.on('error', reject);
  });
}
