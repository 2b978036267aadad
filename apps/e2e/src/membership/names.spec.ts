/** conclavectl accepts member names in place of IDs. */
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { address, conclavectl, memberIds } from '../testing/cluster/membership.js';
import { runApp, until } from '../testing/process.js';

let cluster: TestCluster;
let member: MemberSlot;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1 });
  [member] = cluster.members as [MemberSlot];
});

afterAll(async () => cluster?.stop());

const ctl = (line: string): ReturnType<typeof conclavectl> =>
  conclavectl(address(member), line.split(' '));

test('commands and completion accept a name', async () => {
  const id = (await memberIds(address(member))).get('m1');
  expect((await ctl(`member update m1 --peer-urls ${member.peerUrl}`)).stdout).toContain(
    `${id} updated`,
  );
  expect((await ctl('move-leader m1')).stdout).toContain(`to ${id}`);
  expect((await ctl('member promote m1')).stderr).toContain('can only promote a learner member');
  const env = { ETCDCTL_ENDPOINTS: address(member) };
  // Completion gives up after 400 ms, so it may need several attempts on a busy machine.
  await until('the name is completed', async () => {
    const { stdout } = await runApp('cli', ['__complete', 'member', 'remove', 'm'], { env });
    return stdout === `m1\t${id}\n:4\n`;
  });
});

test('an unknown name fails with the list of members', async () => {
  const { code, stderr } = await ctl('member remove m9');
  expect(code).toBe(128);
  expect(stderr).toMatch(/^Error: no member is named m9\. Current members:\n {2}[\da-f]+ m1 http/);
});

test('--ignore-missing takes the members from the environment', async () => {
  const remove = (list: string, ...flags: string[]): ReturnType<typeof runApp> =>
    runApp('cli', ['member', 'remove', '--ignore-missing', ...flags], {
      env: { ETCDCTL_ENDPOINTS: address(member), CONCLAVECTL_REMOVE_MEMBERS: list },
    });
  const { code, stderr } = await remove('m8, m9');
  expect(code).toBe(0);
  expect(stderr).toContain('m9 is not a member of the cluster');
  // An empty list needs neither the cluster nor its certificates.
  const missing = `${cluster.directory}/missing.pem`;
  expect(await remove('', '--cacert', missing)).toMatchObject({ code: 0, stderr: '' });
});
