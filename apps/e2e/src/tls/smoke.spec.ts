/**
 * Members, a gateway, conclavectl and the SDK communicate over mutual TLS. CI runs this file on every
 * supported Node.js version. It avoids grpc-js, which cannot dial an IP address with TLS on Node.js 26.
 */
import { join } from 'node:path';
import { Client } from '@conclave/sdk';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { httpGet, runApp } from '../testing/process.js';

const TIMEOUT_MS = 60_000;

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 2, gateways: 1, tls: true });
});
afterAll(() => cluster?.stop());

function conclavectl(...args: string[]) {
  const file = (name: string): string => join(cluster.directory, name);
  const tls = [
    '--cacert',
    file('ca.crt'),
    '--cert',
    file('shared.crt'),
    '--key',
    file('shared.key'),
  ];
  const connection = ['--endpoints', cluster.endpoints, '--command-timeout=30s'];
  return runApp('cli', [...args, ...connection, ...tls]);
}

test('conclavectl writes through the gateway, and the SDK reads from each member', async () => {
  expect(await conclavectl('put', 'a', '1')).toEqual({ code: 0, stdout: 'OK\n', stderr: '' });
  for (const { clientUrl } of cluster.members) {
    const secure = cluster.tls && { tls: cluster.tls };
    const client = new Client({ endpoints: clientUrl, timeoutMs: TIMEOUT_MS, ...secure });
    expect((await client.kv.get('a').finally(() => client.close()))?.text()).toBe('1');
  }
});

test('a client without a certificate is rejected', async () => {
  const ca = cluster.tls?.ca as Buffer;
  for (const { clientUrl } of [...cluster.members, ...cluster.gateways]) {
    expect((await httpGet(`${clientUrl}/version`, { ca })).status).toBe(0);
    expect((await httpGet(`${clientUrl}/version`, cluster.tls)).status).toBe(200);
  }
});

test('a killed member reopens its data and rejoins', async () => {
  const member = cluster.members[0] as MemberSlot;
  await member.process.stop('SIGKILL');
  cluster.startMember(member);
  await cluster.ready();
  expect(await conclavectl('get', 'a')).toEqual({ code: 0, stdout: 'a\n1\n', stderr: '' });
});
