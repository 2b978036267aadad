/** A member that was down while authentication was enabled, behind gateways. */
import {
  type GatewaySlot,
  type MemberSlot,
  TestCluster,
  etcdctl,
} from '../testing/cluster/cluster.js';
import { haveEpochs } from '../testing/cluster/membership.js';
import { freePorts } from '../testing/ports.js';
import { runApp, until } from '../testing/process.js';

let cluster: TestCluster;
afterEach(() => cluster.stop());

async function read(
  { clientUrl }: Pick<GatewaySlot, 'clientUrl'>,
  timeout: string,
): Promise<string> {
  const args = ['get', 'key', '--consistency=s', `--command-timeout=${timeout}`];
  const { stdout, stderr } = await etcdctl(clientUrl, args);
  return stdout + stderr;
}

/** Stops the first member, enables authentication, and returns that member and the others. */
async function missAuthentication(): Promise<[MemberSlot, ...MemberSlot[]]> {
  const [member, other, third] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  const succeed = async (...args: string[]): Promise<void> =>
    expect(await runApp('cli', [...args, '--endpoints', other.clientUrl])).toMatchObject({
      code: 0,
    });
  expect(await etcdctl(member.clientUrl, ['put', 'key', 'secret'])).toMatchObject({ code: 0 });
  await member.process.stop('SIGTERM');
  await succeed('user', 'add', 'root:password');
  await succeed('user', 'grant-role', 'root', 'root');
  await succeed('auth', 'enable');
  return [member, other, third];
}

/** A gateway that also listed the stopped members would wait for them. */
async function gatewayOfOnly({ peerUrl }: MemberSlot): Promise<Pick<GatewaySlot, 'clientUrl'>> {
  const clientUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  cluster.spawnGateway('lone', clientUrl, [`--endpoints=${peerUrl}`]);
  return { clientUrl };
}

test('it serves no gateway until it has caught up', async () => {
  cluster = await TestCluster.start({ members: 3, flags: ['--bcrypt-cost=4'] });
  const [member, ...others] = await missAuthentication();
  await Promise.all(others.map(({ process }) => process.stop('SIGKILL')));
  // The member then keeps waiting for a leader.
  cluster.startMember(member, ['--election-timeout=50000']);
  const gateway = await gatewayOfOnly(member);
  // A gateway does not retry this call, so it shows the member's rejection.
  await until('the member rejects a call', async () => {
    const { stderr } = await runApp('cli', ['defrag', '--endpoints', gateway.clientUrl]);
    return stderr.includes('has not caught up');
  });
  const pending = read(gateway, '60s');
  for (const other of others) cluster.startMember(other);
  expect(await pending).toContain('user name is empty');
});

test('without a quorum, it serves only a gateway that has never seen authentication', async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1, flags: ['--bcrypt-cost=4'] });
  const [gateway] = cluster.gateways as [GatewaySlot];
  // Otherwise, the gateway could ignore the member for its unknown timeline.
  await haveEpochs(cluster.members);
  const [member, ...others] = await missAuthentication();
  expect(await read(gateway, '30s')).toContain('user name is empty');
  // A member that stops sends a last report.
  for (const { process } of others) await process.stop('SIGTERM');
  cluster.startMember(member, ['--election-timeout=500']);
  await until('it serves gateways', () => member.process.output.includes('found no leader'));
  await until('the gateway ignores it', () =>
    gateway.process.output.includes('enabling of authentication'),
  );
  const uninformed = await gatewayOfOnly(member);
  const [known, unknown] = await Promise.all([read(gateway, '2s'), read(uninformed, '30s')]);
  expect([known.includes('secret'), unknown]).toEqual([false, 'key\nsecret\n']);
});
