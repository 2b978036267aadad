/** Runs etcdctl through a gateway with both client certificates and authentication. */
import { TestCluster } from '../testing/cluster/cluster.js';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 2,
    gateways: 1,
    tls: 'per-process',
    flags: ['--client-cert-auth'],
    gatewayFlags: () => ['--client-cert-auth'],
  });
});
afterAll(() => cluster?.stop());

/** `$LEASE` stands for the lease that was granted. */
const COMMANDS: readonly (readonly [command: string, output: RegExp])[] = [
  ['user list', /^client\nroot\n$/],
  ['user get client', /Roles: root/],
  ['role add app', /Role app created/],
  ['role grant-permission app --prefix=true readwrite app/', /Role app updated/],
  ['role get app', /\[app\/, app0\)/],
  ['user add ann --no-password', /User ann created/],
  ['user grant-role ann app', /Role app is granted to user ann/],
  ['put app/x 1', /^OK\n$/],
  ['get app/ --prefix', /^app\/x\n1\n$/],
  ['del app/x', /^1\n$/],
  ['lease grant 60', /granted with TTL\(60s\)/],
  ['put app/l 1 --lease $LEASE', /^OK\n$/],
  ['lease timetolive $LEASE --keys', /attached keys\(\[app\/l\]\)/],
  ['lease keep-alive --once $LEASE', /keepalived with TTL\(60\)/],
  ['lease list', /found 1 leases/],
  ['lease revoke $LEASE', /revoked/],
  ['lock app/lock echo held', /^held\n$/],
  ['member list', /m2/],
  ['endpoint status', /https:/],
  ['endpoint health', /is healthy/],
  ['endpoint hashkv', /https:/],
  ['alarm list', /^$/],
  ['compaction 2', /compacted revision 2/],
  ['defrag', /Finished defragmenting/],
  ['role revoke-permission app --prefix=true app/', /is revoked from role app/],
  ['user revoke-role ann app', /is revoked from user ann/],
  ['role delete app', /Role app deleted/],
  ['user delete ann', /User ann deleted/],
];

test('etcdctl commands work through the gateway with authentication enabled', async () => {
  const ask = async (command: string): Promise<string> => {
    const { stdout, stderr } = await cluster.etcdctlWithTls(cluster.gatewayUrl, command.split(' '));
    return stdout + stderr;
  };
  for (const name of ['root', 'client']) {
    await ask(`user add ${name} --no-password`);
    await ask(`user grant-role ${name} root`);
  }
  expect(await ask('auth enable')).toBe('Authentication Enabled\n');
  let lease = '';
  for (const [command, response] of COMMANDS) {
    const reported = await ask(command.replace('$LEASE', lease));
    expect({ command, output: reported }).toEqual({
      command,
      output: expect.stringMatching(response),
    });
    lease = /^lease ([\da-f]+) granted/.exec(reported)?.[1] ?? lease;
  }
  expect(await ask('auth disable')).toBe('Authentication Disabled\n');
});
