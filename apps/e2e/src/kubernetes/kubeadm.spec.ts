/**
 * Starts a member with the command line, probes and certificates that kubeadm generates for etcd.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KubeStore } from '../testing/kubernetes/kube-store.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, httpGet, runApp, startApp, until } from '../testing/process.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-kubeadm-'));
const certs = join(directory, 'pki');
const pem = (name: string): string => join(certs, name);
let member: TestProcess | null = null;

beforeAll(async () => {
  const hosts = ['--hosts', '127.0.0.1,127.0.0.2', '--users', 'kube-apiserver'];
  const made = await runApp('cli', ['certs', 'init', certs, ...hosts]);
  expect(made).toMatchObject({ code: 0, stderr: '' });
});

afterAll(async () => {
  await member?.stop('SIGKILL');
  rmSync(directory, { recursive: true, force: true });
});

test.each([
  ['for etcd 3.6', '--feature-gates=InitialCorruptCheck=true', ''],
  ['for etcd 3.5', '--experimental-initial-corrupt-check=true', 'experimental-'],
])("starts with kubeadm's command %s, and restarts after a kill", async (_, check, old) => {
  const [client, peer, metrics] = await freePorts(3);
  const peerUrl = `https://127.0.0.2:${peer}`;
  const command = [
    `--advertise-client-urls=https://127.0.0.2:${client}`,
    `--cert-file=${pem('member.crt')}`,
    '--client-cert-auth=true',
    `--data-dir=${join(directory, `data-${old}`)}`,
    check,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=node-1=${peerUrl}`,
    `--key-file=${pem('member.key')}`,
    `--listen-client-urls=https://127.0.0.1:${client},https://127.0.0.2:${client}`,
    `--listen-metrics-urls=http://127.0.0.1:${metrics}`,
    `--listen-peer-urls=${peerUrl}`,
    '--name=node-1',
    `--peer-cert-file=${pem('member.crt')}`,
    '--peer-client-cert-auth=true',
    `--peer-key-file=${pem('member.key')}`,
    `--peer-trusted-ca-file=${pem('ca.crt')}`,
    '--snapshot-count=10000',
    `--trusted-ca-file=${pem('ca.crt')}`,
    `--${old}watch-progress-notify-interval=5s`,
  ];
  const probe = async (path: string): Promise<number> =>
    (await httpGet(`http://127.0.0.1:${metrics}${path}`).catch(() => ({ status: 0 }))).status;
  const start = async (): Promise<void> => {
    member = startApp('node', command);
    await until('it is ready', async () => (await probe('/readyz')) === 200);
    expect(await probe('/livez')).toBe(200);
  };
  const ca = readFileSync(pem('ca.crt'));
  const user = 'user-kube-apiserver';
  const [cert, key] = [readFileSync(pem(`${user}.crt`)), readFileSync(pem(`${user}.key`))];
  const server = new KubeStore(`127.0.0.1:${client}`, { tls: { ca, cert, key } });
  const outsider = new KubeStore(`127.0.0.1:${client}`, { tls: { ca }, deadlineMs: 5_000 });

  await start();
  const made = await server.create('/registry/namespaces/default', 'it');
  expect(made.succeeded).toBe(true);
  await expect(outsider.healthy()).rejects.toThrow(/UNAVAILABLE|DEADLINE_EXCEEDED/);
  await member?.stop('SIGKILL');
  await start();
  await until('the member responds', async () => {
    const found = await server.get('/registry/namespaces/default').catch(() => null);
    return found?.found?.revision === made.revision;
  });
  server.close();
  outsider.close();
  await member?.stop('SIGTERM');
});
