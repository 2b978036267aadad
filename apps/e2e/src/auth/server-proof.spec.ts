/** With authentication, gateways and automatic joins must prove that they are servers. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { memberHello } from '@conclave/wire';
import { openRawLink } from '../../../../libs/core/transport/peer-links/src/testing/raw-link.js';
import { AUTO_JOIN, PROMOTED, logged } from '../testing/cluster/auto-join.js';
import { type GatewaySlot, type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { httpGet, runApp, until } from '../testing/process.js';

const ROOT = ['--user', 'root:secret'];
const FAST = '--bcrypt-cost=4';
const TRUSTED = '--peer-network-trusted';
const REFUSAL = 'must prove that it is a server';

let cluster: TestCluster;
let m1: MemberSlot;
afterEach(() => cluster.stop());

async function start(options: Parameters<typeof TestCluster.start>[0]): Promise<void> {
  cluster = await TestCluster.start({
    ...options,
    untrustedPeers: true,
    flags: [FAST, ...(options.flags ?? [])],
  });
  m1 = cluster.members[0] as MemberSlot;
}

function ctl(url: string, ...args: string[]) {
  const tls = cluster.tls ? cluster.pki.clientFlags('client') : [];
  return runApp('cli', ['--endpoints', url, ...tls, ...args]);
}

async function enable(url = m1.clientUrl) {
  await ctl(url, 'user', 'add', 'root:secret');
  return ctl(url, 'auth', 'enable');
}

async function restart(member: MemberSlot, ...flags: string[]): Promise<void> {
  await member.process.stop('SIGTERM');
  member.flags = flags;
  cluster.startMember(member);
  await logged(member, 'ready to serve client requests');
}

function dryRun(...flags: string[]) {
  return runApp('node', [...cluster.memberArguments(m1), '--dry-run', ...flags]);
}

async function isServing(gateway: GatewaySlot): Promise<void> {
  const put = async () => (await ctl(gateway.clientUrl, ...ROOT, 'put', 'k', 'v')).code === 0;
  await until('the gateway serves', put);
}

test('auth enable does not cut off a gateway of any member, and the remedy works', async () => {
  await start({ members: 2, gateways: 1 });
  const [gateway, m2] = [cluster.gateways[0] as GatewaySlot, cluster.members[1] as MemberSlot];
  const refused = await enable();
  expect(refused.code).toBe(1);
  expect(refused.stderr).toMatch(
    /would cut off the gateway g1 at 127.0.0.1.*--peer-network-trusted/,
  );
  await restart(m1, TRUSTED);
  expect((await enable()).stderr).toContain('would cut off');
  await restart(m2, TRUSTED);
  expect(await enable(gateway.clientUrl)).toMatchObject({ code: 0 });
  await isServing(gateway);
});

test('apply changes nothing while it would cut off a gateway, and the remedy works', async () => {
  await start({ members: 1, gateways: 1 });
  await isServing(cluster.gateways[0] as GatewaySlot);
  const file = join(cluster.directory, 'access.yml');
  writeFileSync(join(cluster.directory, 'password'), 'secret');
  writeFileSync(file, 'authentication: true\nusers: { root: { passwordFile: password }, ann: }');
  const stderr = expect.stringMatching(/cut off the gateway g1 at 127.0.0.1.*-network-trusted/);
  for (const flags of [['--dry-run'], []])
    expect(await ctl(m1.clientUrl, 'apply', file, ...flags)).toMatchObject({ code: 3, stderr });
  await restart(m1, TRUSTED);
  await isServing(cluster.gateways[0] as GatewaySlot);
  expect(await ctl(m1.clientUrl, 'apply', file)).toMatchObject({ code: 0 });
});

test('without proof, members serve, but a gateway is refused until it is named', async () => {
  await start({ members: 2, tls: 'per-process' });
  expect(await dryRun()).toMatchObject({ code: 0, stdout: expect.not.stringContaining('warning') });
  expect(await enable()).toMatchObject({ code: 0 });
  // One of the members forwards these to the leader.
  const lease =
    /lease (\w+)/.exec((await ctl(m1.clientUrl, ...ROOT, 'lease', 'grant', '60')).stdout)?.[1] ??
    '';
  for (const { clientUrl } of cluster.members)
    expect(await ctl(clientUrl, ...ROOT, 'lease', 'keep-alive', '--once', lease)).toMatchObject({
      code: 0,
    });
  expect(await dryRun()).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('will refuse gateways'),
  });

  await cluster.pki.certify('g1');
  const gateway = await cluster.newGateway('gateway');
  await logged(gateway, REFUSAL);
  expect((await ctl(m1.clientUrl, ...ROOT, 'doctor')).stdout).toContain(
    'a gateway or an automatic join is refused',
  );
  await restart(m1, '--peer-cert-allowed-cn=m1,m2,g1');
  expect((await dryRun()).stdout).not.toContain('warning');
  await isServing(gateway);
});

test('an automatic join is refused, and the dry run fails, until the network is trusted', async () => {
  await start({ members: 1, flags: AUTO_JOIN });
  expect(await enable()).toMatchObject({ code: 0 });
  expect(await dryRun()).toMatchObject({ code: 1, stdout: expect.stringContaining(TRUSTED) });
  expect(await dryRun(TRUSTED)).toMatchObject({ code: 0 });
  expect((await ctl(m1.clientUrl, ...ROOT, 'doctor')).stdout).toContain(
    'would refuse the automatic replacement',
  );
  const applicant = await cluster.reserve('m2');
  cluster.startMember(applicant);
  await logged(applicant, REFUSAL);
  expect((await ctl(m1.clientUrl, ...ROOT, 'member', 'list')).stdout).not.toContain('m2');
  await restart(m1, TRUSTED);
  await logged(applicant, PROMOTED);
});

test('with --root-password-file, initial members form a cluster without proof', async () => {
  await start({
    members: 3,
    flags: AUTO_JOIN,
    async before({ directory, members }) {
      const file = join(directory, 'password');
      writeFileSync(file, 'secret');
      for (const member of members) member.flags = [`--root-password-file=${file}`];
    },
  });
  await logged(await cluster.newGateway('gateway'), REFUSAL);
});

test('a migration that enables authentication does not cut off a gateway', async () => {
  const source = await TestCluster.start({ members: 1, flags: [FAST] });
  try {
    await start({ members: 1, gateways: 1 });
    const from = (source.members[0] as MemberSlot).clientUrl;
    await ctl(from, 'put', 'k', 'v');
    expect(await enable(from)).toMatchObject({ code: 0 });
    const migrate = ['migrate', '--from', from, '--to', m1.clientUrl, ...ROOT];
    expect(await runApp('cli', migrate)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('would cut off the gateway g1'),
    });
    await restart(m1, TRUSTED);
    const switched = await runApp(
      'cli',
      migrate.toSpliced(1, 0, 'switch', '--keep-source-writable'),
    );
    expect(switched).toMatchObject({ code: 0, stderr: '' });
    await isServing(cluster.gateways[0] as GatewaySlot);
  } finally {
    await source.stop();
  }
});

test("a user's certificate does not pass as a member whose ID it has read", async () => {
  await start({ members: 2, tls: 'per-process', flags: AUTO_JOIN });
  expect(await enable()).toMatchObject({ code: 0 });
  const { body } = await httpGet(`${m1.peerUrl}/debug/recovery`, cluster.tls);
  const { clusterId, members } = JSON.parse(body) as {
    clusterId: string;
    members: { id: string }[];
  };
  const [to, from] = members.map(({ id }) => BigInt(`0x${id}`)) as [bigint, bigint];
  for (const { peerUrl } of cluster.members) {
    const identity = {
      clusterId: BigInt(`0x${clusterId}`),
      incarnation: 1n,
      feature: 14,
      name: 'm',
    };
    const codes = [];
    for (const memberId of [to, from]) {
      const hello = memberHello({ ...identity, memberId }, 0n);
      const { response } = await openRawLink(`${peerUrl}/link`, hello, cluster.tls);
      codes.push(response.type === 'refusal' ? response.code : 'admitted');
    }
    expect(codes.sort()).toEqual(['bad-hello', 'other-incarnation']);
  }
});
