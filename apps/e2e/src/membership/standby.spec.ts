/** The procedure of docs/guides/operators/membership.md, with TLS and authentication. */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@conclave/sdk';
import { AUTO_JOIN, PROMOTED, logged } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { runApp, until } from '../testing/process.js';

const READY = 'ready to serve client requests';
const user = { name: 'root', password: 'secret' };

let cluster: TestCluster;
afterAll(() => cluster.stop());

function withClient<T>({ clientUrl }: MemberSlot, use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client({
    endpoints: clientUrl,
    timeoutMs: 60_000,
    user,
    ...(cluster.tls && { tls: cluster.tls }),
  });
  return use(client).finally(() => client.close());
}

async function doctor({ clientUrl }: MemberSlot, ...flags: string[]): Promise<string> {
  const files = Object.entries({ cacert: 'ca', cert: 'cert', key: 'key' } as const).map(
    ([flag, name]) => {
      writeFileSync(join(cluster.directory, flag), cluster.tls?.[name] ?? '');
      return `--${flag}=${join(cluster.directory, flag)}`;
    },
  );
  const login = `--user=${user.name}:${user.password}`;
  const args = ['doctor', `--endpoints=${clientUrl}`, login, ...files, ...flags];
  const { stdout, stderr } = await runApp('cli', args);
  return stdout + stderr;
}

test('a standby takes over, and the first site returns as its standby', async () => {
  const before = async ({ directory, members }: TestCluster): Promise<void> => {
    writeFileSync(join(directory, 'password'), user.password);
    for (const member of members) member.flags = [`--root-password-file=${directory}/password`];
  };
  cluster = await TestCluster.start({
    members: 1,
    tls: true,
    flags: [...AUTO_JOIN, '--bcrypt-cost=4'],
    before,
  });
  const [east] = cluster.members as [MemberSlot];
  const west = await cluster.newMember('west');
  await withClient(east, ({ kv }) => kv.put('replicated', ''));
  cluster.startMember(west, ['--standby']);
  await logged(west, READY);
  await until('no lag', async () =>
    /note standby: standby west is 0 entries/.test(await doctor(east)),
  );
  const peerFlag = `--peer-urls=${west.peerUrl}`;
  expect(await doctor(west)).toContain('the endpoint is a learner');
  expect(await doctor(west, peerFlag)).toContain('note standby');
  const both = { ...west, clientUrl: `${west.clientUrl},${east.clientUrl}` };
  expect(await doctor(both)).toContain('note standby');

  await west.process.stop('SIGKILL');
  const lost = await withClient(east, ({ kv }) => kv.put('lost', ''));
  expect(await doctor(east)).toMatch(/standby west is [1-9]\d* entr/);
  await east.process.stop('SIGKILL');

  cluster.startMember(west, ['--standby', '--force-new-cluster']);
  await logged(west, READY);
  await west.process.stop('SIGTERM');
  cluster.startMember(west);
  await logged(west, READY);
  await withClient(west, async ({ kv }) => {
    expect([(await kv.get('replicated')) !== null, await kv.get('lost')]).toEqual([true, null]);
    expect((await kv.put('after', '')).revision).toBeGreaterThan(lost.revision);
  });

  renameSync(east.dataDir, `${east.dataDir}.saved`);
  cluster.startMember(east, ['--standby']);
  await logged(east, READY);
  await until('no lag', async () => /standby m1 is 0 entries/.test(await doctor(west)));
  const second = await cluster.newMember('west2');
  cluster.startMember(second);
  await logged(second, PROMOTED);

  // This time, the standby keeps running.
  await Promise.all([west, second].map(({ process }) => process.stop('SIGKILL')));
  await until('a plan', async () =>
    /continue from m1[^]*recover continue[^]*without --standby/i.test(await doctor(east)),
  );
});
