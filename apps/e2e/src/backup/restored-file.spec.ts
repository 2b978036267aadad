/** What a lock holder and a watcher see after `snapshot restore` has discarded their writes. */
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { encodeUtf8 } from '@conclave/base';
import { Client } from '@conclave/sdk';
import type { WatchResponse } from '@conclave/wire';
import { RawClient } from '../testing/clients/raw-client.js';
import { wipe } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { bundle, run, runApp } from '../testing/process.js';

jest.setTimeout(200_000);

let cluster: TestCluster;

afterEach(() => cluster.stop());

function withClient<T>(use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  return use(client).finally(() => client.close());
}

const put = (value: string): Promise<number> =>
  withClient(async ({ kv }) => (await kv.put('config', value)).revision);
const nextToken = (): Promise<number> =>
  withClient((client) => client.lock('job', async ({ token }) => token));

/** Restores the members one after the other, and returns what clients saw after the backup was taken. */
async function loseWrites(program: string, members: number) {
  cluster = await TestCluster.start({ members });
  const [file, link] = [join(cluster.directory, 'backup'), join(cluster.directory, program)];
  const saved = await put('saved');
  const save = ['snapshot', 'save', file, '--endpoints', cluster.endpoints];
  expect(await revisions()).toEqual(cluster.members.map(() => saved));
  expect(await runApp('cli', save)).toMatchObject({ code: 0 });
  await put('lost');
  const lost = { token: await nextToken(), revision: await put('lost') };
  await Promise.all(cluster.members.map(wipe));
  symlinkSync(bundle('cli'), link);
  const all = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  let stderr = '';
  for (const { name, dataDir, peerUrl } of cluster.members) {
    const own = [
      `--name=${name}`,
      `--data-dir=${dataDir}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ];
    const args = [link, 'snapshot', 'restore', file, `--initial-cluster=${all}`, ...own];
    const result = await run(process.execPath, args);
    expect(result).toMatchObject({ code: 0 });
    stderr += result.stderr;
  }
  for (const member of cluster.members) cluster.startMember(member);
  await cluster.ready();
  return { saved, lost, stderr };
}

function revisions(): Promise<number[]> {
  return Promise.all(
    cluster.members.map(async ({ clientUrl }) => {
      const client = new RawClient(clientUrl);
      const { header } = await client
        .range({ key: encodeUtf8('config') })
        .finally(() => client.close());
      return header?.revision ?? 0;
    }),
  );
}

test('a token rises, a watcher is canceled as compacted, and all members agree', async () => {
  const { lost, stderr } = await loseWrites('conclavectl', 3);
  expect(stderr).toBe('');
  const client = new RawClient((cluster.members[2] as MemberSlot).clientUrl);
  try {
    const canceled = await new Promise<WatchResponse>((resolve, reject) => {
      const response = (one: WatchResponse): void => void (one.canceled && resolve(one));
      client
        .watch({ response, end: reject })
        .create({ key: encodeUtf8('config'), startRevision: lost.revision + 1 });
    });
    expect(canceled.compactRevision).toBeGreaterThan(lost.revision);
  } finally {
    client.close();
  }
  expect(await nextToken()).toBeGreaterThan(lost.token);
  const revision = await put('new');
  expect(await revisions()).toEqual([revision, revision, revision]);
});

test.each(['etcdctl', 'etcdutl'])('as %s, revisions continue as in etcd', async (program) => {
  const { saved, lost, stderr } = await loseWrites(program, 1);
  expect(stderr).toContain('--revision-gap=on');
  const token = await nextToken();
  expect(token).toBe(saved + 1);
  expect(token).toBeLessThan(lost.token);
});
