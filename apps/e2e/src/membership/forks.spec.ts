/** Forked members keep their data, report the fork, and serve only with a quorum. */
import { cpSync, renameSync, rmSync } from 'node:fs';
import { decodeUtf8 } from '@conclave/base';
import { Client } from '@conclave/sdk';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import type { RangeResponse } from '@conclave/wire';
import { RawClient } from '../testing/clients/raw-client.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { conclavectl, haveEpochs } from '../testing/cluster/membership.js';
import { healthy, httpGet, until } from '../testing/process.js';

const exhaustiveTest = exhaustiveOnly(test);

const FORKED = 'the timeline of this member has forked from that of a peer';

let cluster: TestCluster;
afterEach(async () => cluster?.stop());

async function start(members: readonly MemberSlot[], flags: string[] = []): Promise<void> {
  for (const member of members) cluster.startMember(member, flags);
  for (const member of members) await healthy(member);
}

async function stop(members: readonly MemberSlot[]): Promise<void> {
  await Promise.all(members.map(({ process }) => process.stop('SIGTERM')));
}

/** Resolves when each of `members` has applied the write. */
async function put(members: readonly MemberSlot[], key: string): Promise<void> {
  for (const [i, { clientUrl }] of members.entries()) {
    const client = new Client(clientUrl);
    // The leader may change at any time, and both requests are idempotent.
    const send = () => (i === 0 ? client.kv.put(key, 'v') : client.kv.get(key));
    await until(`${key} is written`, () =>
      send().then(
        () => true,
        () => false,
      ),
    );
    client.close();
  }
}

/** Returns the keys of the first read that succeeds. */
async function keysAt(url: string): Promise<string> {
  const client = new RawClient(url);
  let response = null as RangeResponse | null;
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
  await until(
    'a read',
    async () => (response = await client.range(all).catch(() => null)) !== null,
  );
  client.close();
  return (response?.kvs ?? []).map(({ key }) => decodeUtf8(key)).join(' ');
}

function forkedPeers({ clientUrl }: MemberSlot, count: number): Promise<void> {
  return until(`${count} forked peers`, async () => {
    const { body } = await httpGet(`${clientUrl}/metrics`);
    return body.includes(`\nconclave_server_forked_peers ${count}\n`);
  });
}

function logged({ process }: MemberSlot, text: string): Promise<void> {
  return until(`"${text}" is logged`, () => process.output.includes(text));
}

function putBack({ dataDir }: MemberSlot): void {
  rmSync(dataDir, { recursive: true });
  renameSync(`${dataDir}.old`, dataDir);
}

test('a reverted majority reports the intact member, whose writes can be recovered', async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1, failover: true });
  const [a, b, c] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  const gateway = cluster.gateways[0]?.clientUrl ?? '';
  await haveEpochs([a, b, c]);
  await stop([a, b, c]);
  for (const { dataDir } of [a, b]) cpSync(dataDir, `${dataDir}.old`, { recursive: true });
  await start([a, b, c]);
  await put([a, b, c], 'lost');
  expect(await keysAt(gateway)).toBe('lost');
  await stop([a, b, c]);
  [a, b].forEach(putBack);
  await start([a, b]);
  for (const key of ['new1', 'new2']) await put([a], key);
  cluster.startMember(c);
  await logged(c, FORKED);
  await forkedPeers(a, 1);
  const raw = new RawClient(a.clientUrl);
  expect((await raw.status()).errors.join()).toMatch(/the history has forked from that of member/);
  raw.close();
  expect(await keysAt(a.clientUrl)).toBe('new1 new2');
  await until('the gateway refuses the older timeline', () =>
    Boolean(cluster.gateways[0]?.process.output.includes('on another timeline')),
  );
  await until('doctor explains both choices', async () => {
    const { stdout } = await conclavectl(a.clientUrl, ['doctor']);
    return /^critical forked: m3 has forked [^]*Keep the timeline of m[12][^]*Continue from m3/m.test(
      stdout,
    );
  });
  const report = (await conclavectl(a.clientUrl, ['doctor'])).stdout;
  expect(report).toContain('gateway-forked');
  expect(report).not.toContain('restart the gateway');

  await stop([a, b, c]);
  await start([c], ['--force-new-cluster']);
  expect(await keysAt(gateway)).toBe('lost');
  // The old majority must not form a second cluster, although it has a quorum of the old members.
  for (const member of [a, b]) cluster.startMember(member);
  for (const member of [a, b]) await logged(member, 'elections are suspended');
  await forkedPeers(c, 2);
  expect([a.process.exit, b.process.exit]).toEqual([null, null]);
});

test('doctor reports a gateway that ignores a cluster whose disks were all reverted', async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1 });
  const [member] = cluster.members as [MemberSlot];
  const gateway = cluster.gateways[0]?.clientUrl ?? '';
  const doctor = async (): Promise<string> =>
    (await conclavectl(member.clientUrl, ['doctor'])).stdout;
  await haveEpochs([member]);
  await stop([member]);
  cpSync(member.dataDir, `${member.dataDir}.old`, { recursive: true });
  await start([member]);
  await put([member], 'first');
  expect(await keysAt(gateway)).toBe('first');
  await stop([member]);
  renameSync(member.dataDir, `${member.dataDir}.new`);
  renameSync(`${member.dataDir}.old`, member.dataDir);
  await start([member]);
  await put([member], 'second');
  await until('the finding', async () => (await doctor()).includes('critical gateway-forked'));
  expect(await doctor()).toMatch(/version [^,]+, ignores m1$/m);
  expect((await conclavectl(gateway, ['doctor'])).stdout).toMatch(
    /critical no-answer: .* is a running gateway, but has no usable member/,
  );

  await stop([member]);
  renameSync(`${member.dataDir}.new`, `${member.dataDir}.old`);
  putBack(member);
  await start([member]);
  expect(await keysAt(gateway)).toBe('first');
  const report = await doctor();
  expect(report).toMatch(/version [^,]+, connected to m1$/m);
  expect(report).not.toContain('gateway-forked');
});

test('a write that --force-new-cluster missed is reported after the log is compacted', async () => {
  cluster = await TestCluster.start({ members: 3 });
  await haveEpochs(cluster.members);
  await put(cluster.members, 'shared');
  const leader = (await cluster.leader()) as MemberSlot;
  const [forced, other] = cluster.members.filter((m) => m !== leader) as [MemberSlot, MemberSlot];
  await stop([forced]);
  await put([leader, other], 'missed');
  // The leader stops last, so that it cannot transfer its leadership and start another epoch.
  await stop([other]);
  await leader.process.stop('SIGKILL');

  forced.flags = ['--snapshot-count=5', '--snapshot-catchup-entries=1'];
  await start([forced], ['--force-new-cluster']);
  for (let i = 0; i < 20; i++) await put([forced], 'later');
  await logged(forced, 'compacted Raft logs');
  cluster.startMember(other);
  await forkedPeers(forced, 1);
  await logged(other, 'elections are suspended');
  expect([other.process.exit, await keysAt(forced.clientUrl)]).toEqual([null, 'later shared']);
});

exhaustiveTest(
  'an old volume that returns to a rebuilt cluster does not stop the other members',
  async () => {
    cluster = await TestCluster.start({ members: 3, failover: true, flags: ['--auto-join'] });
    const [a, b, c] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
    await haveEpochs([a, b, c]);
    await stop([a, b, c]);
    for (const { dataDir } of [a, b, c]) renameSync(dataDir, `${dataDir}.old`);
    await start([a, b, c]);
    await haveEpochs([a, b, c]);
    await put([a, b, c], 'rebuilt');
    await stop([a, b, c]);
    putBack(c);
    cluster.startMember(c);
    await logged(c, 'restarting local member');
    await start([a, b]);
    await logged(c, FORKED);
    for (const member of [a, b]) await forkedPeers(member, 1);
    expect(await keysAt(a.clientUrl)).toBe('rebuilt');

    await stop([c]);
    renameSync(c.dataDir, `${c.dataDir}.old`);
    await start([c]);
    await forkedPeers(a, 0);
    expect(await keysAt(c.clientUrl)).toBe('rebuilt');
  },
);
