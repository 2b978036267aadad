/** Automatic joining with peer certificates and client authentication. */
import { AUTO_JOIN, PROMOTED, logged, wipe } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster, memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { startApp, until } from '../testing/process.js';

let cluster: TestCluster;
afterEach(async () => cluster?.stop());

test('the peer certificate authorizes a replacement, and only for its own host', async () => {
  cluster = await TestCluster.start({
    members: 3,
    gateways: 1,
    tls: 'per-process',
    flags: [...AUTO_JOIN, '--bcrypt-cost=4'],
  });
  const [first, , victim] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  const root = ['--user', 'root:secret'];
  const steps = [
    ['put', 'k', 'v'],
    ['user', 'add', 'root:secret'],
    ['user', 'grant-role', 'root', 'root'],
    ['auth', 'enable', ...root],
  ];
  for (const args of steps) {
    const isDone = async (): Promise<boolean> => {
      const { code, stderr } = await cluster.etcdctlWithTls(first.clientUrl, args);
      return code === 0 || stderr.includes('already exists');
    };
    await until(args.join(' '), isDone);
  }

  await wipe(victim);
  cluster.startMember(victim);
  // The certificate is valid for 127.0.0.1, but not for the host that this member advertises.
  const [client, peer] = await freePorts(2);
  const urls = {
    clientUrl: `https://127.0.0.1:${client}`,
    listenPeerUrl: `https://127.0.0.1:${peer}`,
    peerUrl: `https://localhost:${peer}`,
  };
  const process = startApp('node', [
    ...memberAddressFlags({ name: 'm4', dataDir: `${victim.dataDir}-4`, ...urls }),
    '--initial-cluster',
    `m1=${first.peerUrl}`,
    ...cluster.pki.serverFlags('g1'),
    ...AUTO_JOIN,
  ]);
  cluster.started.push(process);
  await logged({ process }, `the peer certificate is not valid for ${urls.peerUrl}`);

  await logged(victim, PROMOTED);
  const hasKey = async (): Promise<boolean> =>
    (await cluster.etcdctlWithTls(victim.clientUrl, ['get', 'k', ...root])).stdout === 'k\nv\n';
  await until('the replacement serves the key', hasKey);
  expect((await cluster.etcdctlWithTls(victim.clientUrl, ['get', 'k'])).code).not.toBe(0);
});
