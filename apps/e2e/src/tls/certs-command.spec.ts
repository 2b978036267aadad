/**
 * Checks that the files from `conclavectl certs` work with etcd, by starting a cluster with mutual
 * TLS from the flags that the command prints.
 */
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { type CommandResult, TestProcess, run, runApp, until } from '../testing/process.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-certs-'));
const certificates = join(directory, 'certificates');
const members: TestProcess[] = [];

const certs = (...args: string[]): Promise<CommandResult> => runApp('cli', ['certs', ...args]);

/** Returns the flags below the report line that starts with `title`. */
function flagsBelow(report: string, title: string): string[] {
  const part = report.split('\n\n').find((text) => text.startsWith(title)) ?? '';
  return part.split(/\s+/).filter((word) => word.startsWith('--'));
}

afterAll(async () => {
  for (const member of members) await member.stop('SIGKILL');
  rmSync(directory, { recursive: true, force: true });
});

test('an etcd cluster forms with the certificates, identifies clients by them, and accepts new ones', async () => {
  const made = await certs('init', certificates, '--hosts', 'm.example.org', '--users', 'ann');
  expect(made).toMatchObject({ code: 0, stderr: '' });
  expect(statSync(join(certificates, 'member.key')).mode & 0o777).toBe(0o600);
  const ports = await freePorts(4);
  const urls = ports.map((port) => `https://127.0.0.1:${port}`) as [string, string, string, string];
  const places = [
    { name: 'a', dataDir: join(directory, 'a'), clientUrl: urls[0], peerUrl: urls[1] },
    { name: 'b', dataDir: join(directory, 'b'), clientUrl: urls[2], peerUrl: urls[3] },
  ];
  for (const place of places) {
    const cluster = ['--initial-cluster', `a=${urls[1]},b=${urls[3]}`];
    const secured = flagsBelow(made.stdout, 'conclave-node');
    members.push(new TestProcess('etcd', [...memberAddressFlags(place), ...cluster, ...secured]));
  }
  const ann = flagsBelow(made.stdout, 'etcdctl and conclavectl as ann');
  const etcdctl = (...args: string[]): Promise<CommandResult> =>
    run('etcdctl', ['--endpoints', urls[0], ...args], { env: { ETCDCTL_API: '3' } });
  await until('it takes a write', async () => {
    return (await etcdctl('put', 'a', '1', ...ann)).stdout === 'OK\n';
  });
  const nobody = ann.filter((flag) => flag.startsWith('--cacert'));
  expect((await etcdctl('get', 'a', '--command-timeout=1s', ...nobody)).code).not.toBe(0);

  const before = readFileSync(join(certificates, 'member.crt'), 'utf8');
  const authority = readFileSync(join(certificates, 'ca.crt'), 'utf8');
  const renewed = await certs('renew', certificates, '--users', 'bob');
  expect(renewed).toMatchObject({ code: 0, stderr: '' });
  expect(readFileSync(join(certificates, 'member.crt'), 'utf8')).not.toBe(before);
  expect(readFileSync(join(certificates, 'ca.crt'), 'utf8')).toBe(authority);
  for (const user of ['ann', 'bob']) {
    const flags = flagsBelow(renewed.stdout, `etcdctl and conclavectl as ${user}`);
    expect(await etcdctl('get', 'a', ...flags)).toMatchObject({ code: 0, stdout: 'a\n1\n' });
  }
});

test('init never overwrites existing files', async () => {
  const before = readFileSync(join(certificates, 'ca.key'), 'utf8');
  const again = await certs('init', certificates, '--hosts', 'm.example.org');
  expect(again).toMatchObject({ code: 1, stdout: '' });
  expect(again.stderr).toContain('already exists');
  expect(readFileSync(join(certificates, 'ca.key'), 'utf8')).toBe(before);
});
