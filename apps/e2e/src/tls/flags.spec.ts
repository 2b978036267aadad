/** TLS flags: self-signed certificates, and files that are not valid certificates. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { etcdctl, memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, bundle, run, startApp, until } from '../testing/process.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-tls-flags-'));
const started: TestProcess[] = [];

afterAll(async () => {
  for (const process of started) await process.stop('SIGKILL');
  rmSync(directory, { recursive: true, force: true });
});

test('members with --auto-tls and --peer-auto-tls form a cluster, and keep their certificates', async () => {
  const ports = await freePorts(5);
  const urls = ports.map((port) => `https://127.0.0.1:${port}`);
  const [client = '', peer = '', otherClient = '', otherPeer = '', front = ''] = urls;
  const places = [
    { name: 'a', dataDir: join(directory, 'a'), clientUrl: client, peerUrl: peer },
    { name: 'b', dataDir: join(directory, 'b'), clientUrl: otherClient, peerUrl: otherPeer },
  ];
  const auto = ['--auto-tls', '--peer-auto-tls', `--initial-cluster=a=${peer},b=${otherPeer}`];
  const members = places.map((place) => startApp('node', [...memberAddressFlags(place), ...auto]));
  started.push(...members);
  const any = '--insecure-skip-tls-verify';
  await until('it takes a write', async () => {
    return (await etcdctl(client, ['put', 'a', '1', any, '--insecure-transport=false'])).code === 0;
  });
  const files = ['--cert-file', '--key-file'].flatMap((flag, i) => [
    flag,
    join(directory, 'a/fixtures/client', ['cert.pem', 'key.pem'][i] as string),
  ]);
  const gateway = ['--listen-client-urls', front, '--endpoints', peer, any, ...files];
  started.push(startApp('gateway', gateway));
  await until('a gateway that skips verification responds', async () => {
    const got = await etcdctl(front, ['get', 'a', any, '--insecure-transport=false']);
    return got.stdout === 'a\n1\n';
  });
  const certificate = join(directory, 'b/fixtures/client/cert.pem');
  const before = readFileSync(certificate, 'utf8');
  await members[1]?.stop('SIGTERM');
  const again = startApp('node', [...memberAddressFlags(places[1] as (typeof places)[0]), ...auto]);
  started.push(again);
  await until('it serves again', () => again.output.includes('ready to serve client requests'));
  expect(readFileSync(certificate, 'utf8')).toBe(before);
});

test.each(['node', 'gateway', 'discovery'] as const)(
  '%s exits with one line that names the invalid certificate file',
  async (app) => {
    const [port = 0] = await freePorts(1);
    const file = join(directory, 'text');
    writeFileSync(file, 'no certificate\n');
    const url = `https://127.0.0.1:${port}`;
    const args = [
      `--listen-client-urls=${url}`,
      `--cert-file=${file}`,
      `--key-file=${file}`,
      ...(app === 'node' ? ['--advertise-client-urls', url] : []),
      ...(app === 'gateway' ? [] : ['--data-dir', join(directory, app)]),
    ];
    const result = await run(process.execPath, [bundle(app), ...args]);
    expect(result.code).toBe(1);
    // The fatal line is written synchronously, so it can overtake a line in the thread pool.
    const fatal = result.stderr.split('\n').filter((line) => line.includes('"level":"fatal"'));
    expect(fatal).toEqual([expect.stringContaining(file)]);
    // An uncaught error would add a stack trace.
    expect(result.stderr).not.toMatch(/^[^{\n]/m);
  },
);
