/** The gateways of docker-compose.yml, with the variables that describe their published ports. */
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { conclavectl } from '../testing/cluster/membership.js';
import { runApp } from '../testing/process.js';

let cluster: TestCluster;
afterEach(() => cluster.stop());

test('a gateway is published beyond loopback only with authentication, or with the named setting', async () => {
  cluster = await TestCluster.start({ members: 1 });
  const { peerUrl, clientUrl } = cluster.members[0] as MemberSlot;
  const flags = [`--endpoints=${peerUrl}`, '--listen-client-urls=http://127.0.0.1:0'];
  const preview = (env: Record<string, string>) =>
    runApp('gateway', [...flags, '--dry-run'], { env });
  const published = { STACK_PUBLISH_ADDRESS: '0.0.0.0' };
  const refusal = { code: 1, stderr: expect.stringContaining('PUBLISH_WITHOUT_AUTH=true') };

  expect(await runApp('gateway', flags, { env: published })).toMatchObject(refusal);
  expect(await preview(published)).toMatchObject(refusal);
  expect(await preview({ STACK_PUBLISH_ADDRESS: '127.0.0.1' })).toMatchObject({ code: 0 });
  expect(await preview({ ...published, PUBLISH_WITHOUT_AUTH: 'true' })).toMatchObject({ code: 0 });

  await conclavectl(clientUrl, ['user', 'add', 'root:secret']);
  expect(await conclavectl(clientUrl, ['auth', 'enable'])).toMatchObject({ code: 0 });
  expect(await preview(published)).toMatchObject({ code: 0 });

  // An update that enables TLS previews the gateways before any member has it.
  await cluster.members[0]?.process.stop();
  expect(await preview(published)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('no member has reported'),
  });
});
