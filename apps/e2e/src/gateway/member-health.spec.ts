import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { httpGet, until } from '../testing/process.js';

let cluster: TestCluster;
afterAll(() => cluster?.stop());

test('/health?members names a stopped member while the gateway serves', async () => {
  const gatewayFlags = (): string[] => ['--advertise-client-urls=auto'];
  cluster = await TestCluster.start({ members: 3, gateways: 1, gatewayFlags });
  const health = (query: string) => httpGet(`http://${cluster.endpoints}/health${query}`);
  await until('all members are healthy', async () => (await health('?members')).status === 200);
  const leader = await cluster.leader(30_000);
  const follower = cluster.members.find((member) => member !== leader) as MemberSlot;
  follower.process.kill('SIGSTOP');
  await until('the member is named', async () => {
    const { status, body } = await health('?members');
    return status === 503 && body.includes(`"unhealthy members: ${follower.name}"`);
  });
  expect((await health('')).status).toBe(200);
});
