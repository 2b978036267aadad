/** Upgrades from the releases that cannot run beside this one, by the manual's steps and by mistake. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { testWithCommits } from '@conclave/testkit/prerequisites';
import { RawClient } from '../testing/clients/raw-client.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { Writer, hashesAt, missingWrites } from '../testing/cluster/load.js';
import {
  type MemberBuild,
  PREVIOUS_RELEASE,
  RELEASE_0_2,
  RELEASE_0_5,
  RELEASE_0_6,
  type Release,
  type TestProcess,
  bundleRelease,
  healthy,
  runApp,
  until,
} from '../testing/process.js';
import { CURRENT_FEATURE, featuresOf } from '../testing/release/features.js';

jest.setTimeout(300_000);

const STEPS = 'save a backup, stop all servers, and start';
const PAUSE_MS = 50;

let cluster: TestCluster;
let [m1, m2, m3] = [] as unknown as [MemberSlot, MemberSlot, MemberSlot];

afterEach(() => cluster?.stop());

async function startRelease(release: Release, gateways = 0, flags: string[] = []): Promise<void> {
  await bundleRelease(release);
  const builds = { build: `node-${release}`, gatewayBuild: `gateway-${release}` } as const;
  cluster = await TestCluster.start({ members: 3, gateways, flags, failover: true, ...builds });
  [m1, m2, m3] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  await until('the release has set its feature number', async () => (await featuresOf(m1))[0] > 0);
}

async function restart(member: MemberSlot, build: MemberBuild, ...flags: string[]): Promise<void> {
  await member.process.stop('SIGTERM');
  member.build = build;
  cluster.startMember(member, flags);
}

const stopAll = () => Promise.all(cluster.started.map((one) => one.stop('SIGTERM')));

const logs = (server: { process: TestProcess }, text: string): Promise<void> =>
  until(`the log has "${text}"`, () => server.process.output.includes(text));

async function expectExit({ process }: MemberSlot, ...texts: string[]): Promise<void> {
  expect(await process.ended).toEqual({ code: 1, signal: null });
  for (const text of texts) expect(process.output).toContain(text);
}

/** Writes through the member while `action` runs, and afterward. */
async function writeDuring(member: MemberSlot, action = async () => {}): Promise<Writer> {
  const writer = new Writer('w', member.clientUrl, PAUSE_MS).start();
  try {
    await action();
    const before = writer.acknowledged.size;
    await until('writes succeed', () => writer.acknowledged.size > before + 10);
  } finally {
    await writer.stop();
  }
  return writer;
}

async function expectData(writer: Writer, feature: number): Promise<void> {
  await healthy(cluster.members);
  const clients = cluster.members.map(({ clientUrl }) => new RawClient(clientUrl));
  try {
    for (const client of clients) expect(await missingWrites(client, writer)).toEqual([]);
    const { header } = await (clients[0] as RawClient).range({ key: Uint8Array.of(1) });
    expect(new Set(await hashesAt(clients, header?.revision ?? 0)).size).toBe(1);
    for (const member of cluster.members) expect((await featuresOf(member))[0]).toBe(feature);
  } finally {
    for (const client of clients) client.close();
  }
}

/** The upgraded member stops, and returns to `release` while the others serve. */
async function upgradeOneByMistake(
  release: Release,
  refused: () => Promise<void>,
): Promise<Writer> {
  const [feature] = await featuresOf(m1);
  const leader = await cluster.leader();
  const follower = cluster.members.find((one) => one !== leader) as MemberSlot;
  [m1, m2, m3] = [follower, ...cluster.members.filter((one) => one !== follower)] as [
    MemberSlot,
    MemberSlot,
    MemberSlot,
  ];
  const writer = await writeDuring(m2, async () => {
    await restart(m1, 'node');
    await refused();
    await restart(m1, `node-${release}`);
    await healthy(m1);
  });
  expect(writer.failures).toEqual([]);
  await expectData(writer, feature);
  return writer;
}

testWithCommits(RELEASE_0_2)(
  'a cluster of 0.2.0 is upgraded with downtime, although a member is absent and the others are killed',
  async () => {
    await startRelease(RELEASE_0_2, 1);
    const writer = await writeDuring(m1);
    const backup = join(cluster.directory, 'before.backup');
    const save = ['snapshot', 'save', backup, `--endpoints=${m1.clientUrl}`];
    expect(await runApp(`cli-${RELEASE_0_2}`, save)).toMatchObject({ code: 0 });
    await stopAll();

    for (const member of [m1, m2]) await restart(member, 'node');
    // The leader now waits for the third member, and nothing is served.
    for (const member of [m1, m2]) await logs(member, 'published local member');
    await Promise.all([m1, m2].map(({ process }) => process.stop('SIGKILL')));
    for (const member of [m1, m2]) await restart(member, 'node');
    await healthy([m1, m2]);
    expect(await featuresOf(m1)).toEqual([CURRENT_FEATURE, CURRENT_FEATURE]);

    // The servers that were forgotten are refused, and both sides keep running.
    const [gateway] = cluster.gateways as [(typeof cluster.gateways)[0]];
    cluster.startMember(m3);
    cluster.startGateway(gateway);
    await Promise.all([logs(m3, STEPS), logs(m1, STEPS), logs(gateway, 'upgrade the gateway')]);
    await healthy([m1, m2]);

    await restart(m3, 'node');
    await gateway.process.stop('SIGTERM');
    gateway.build = 'gateway';
    cluster.startGateway(gateway);
    await cluster.ready();
    await expectData(writer, CURRENT_FEATURE);
  },
);

testWithCommits(RELEASE_0_5)('a rolling upgrade from 0.5.0 stops at the first member', async () => {
  await startRelease(RELEASE_0_5);
  await upgradeOneByMistake(RELEASE_0_5, async () => {
    await expectExit(m1, 'from 13 to 14', 'an older release is running', m2.peerUrl, STEPS);
    const preview = await runApp('node', [...cluster.memberArguments(m1), '--dry-run']);
    expect(preview).toMatchObject({ code: 1, stdout: expect.stringContaining(STEPS) });
  });
});

testWithCommits(RELEASE_0_5)(
  'an upgraded member exits when its peers start with 0.5.0',
  async () => {
    await startRelease(RELEASE_0_5);
    const [feature] = await featuresOf(m1);
    const writer = await writeDuring(m2);
    await stopAll();
    await restart(m1, 'node');
    await logs(m1, 'restarting local member');
    for (const member of [m2, m3]) cluster.startMember(member);
    await expectExit(m1, STEPS);
    await restart(m1, `node-${RELEASE_0_5}`);
    await expectData(writer, feature);
  },
);

testWithCommits(RELEASE_0_5, PREVIOUS_RELEASE)(
  "a dry run and a forced start respect another member's stored never",
  async () => {
    await Promise.all([startRelease(RELEASE_0_5), bundleRelease(PREVIOUS_RELEASE)]);
    for (const member of cluster.members) {
      const flags = member === m2 ? ['--auto-finalize-after=never'] : [];
      await restart(member, `node-${PREVIOUS_RELEASE}`, ...flags);
      await healthy(member);
    }
    const status = ['upgrade', 'status', `--endpoints=${m1.clientUrl}`];
    await until('the report is stored', async () =>
      /never/.test((await runApp(`cli-${PREVIOUS_RELEASE}`, status)).stdout),
    );
    await stopAll();
    const refusal = 'is never, as stored by member m2';
    const preview = await runApp('node', [...cluster.memberArguments(m1), '--dry-run']);
    expect(preview).toMatchObject({ code: 1, stdout: expect.stringContaining(refusal) });
    await restart(m1, 'node', '--force-new-cluster');
    await expectExit(m1, refusal);
    await restart(m1, 'node', '--force-new-cluster', `--finalize-upgrade=${CURRENT_FEATURE}`);
    await healthy(m1);
  },
);

testWithCommits(RELEASE_0_5)('a member without data does not replace one of 0.5.0', async () => {
  await startRelease(RELEASE_0_5, 0, ['--auto-join']);
  const list = () => runApp('cli', ['member', 'list', `--endpoints=${m2.clientUrl}`]);
  const before = await list();
  await m1.process.stop('SIGTERM');
  rmSync(m1.dataDir, { recursive: true });
  await restart(m1, 'node');
  await expectExit(m1, 'an older release is running', STEPS);
  expect(await list()).toEqual({ ...before, code: 0 });
});

testWithCommits(RELEASE_0_5, PREVIOUS_RELEASE)(
  'the previous release, held at 13, is upgraded only with downtime and --finalize-upgrade',
  async () => {
    await Promise.all([startRelease(RELEASE_0_5), bundleRelease(PREVIOUS_RELEASE)]);
    for (const member of cluster.members) {
      await restart(member, `node-${PREVIOUS_RELEASE}`);
      await healthy(member);
    }
    const hold = ['upgrade', 'hold', `--endpoints=${m1.clientUrl}`];
    expect(await runApp(`cli-${PREVIOUS_RELEASE}`, hold)).toMatchObject({ code: 0 });
    const flag = `--finalize-upgrade=${CURRENT_FEATURE}`;
    const writer = await upgradeOneByMistake(PREVIOUS_RELEASE, () =>
      expectExit(m1, 'an older release is running', STEPS, flag),
    );

    // After a kill, the other two members have the hold only in their logs.
    await Promise.all(cluster.members.map(({ process }) => process.stop('SIGKILL')));
    for (const member of cluster.members) await restart(member, 'node');
    for (const member of cluster.members) {
      await expectExit(member, 'the upgrade is held', flag);
      expect(member.process.output).not.toContain('restarting local member');
    }
    for (const member of cluster.members) await restart(member, 'node', flag);
    await expectData(writer, CURRENT_FEATURE);
    await restart(m1, 'node');
    await healthy(m1);
  },
);

testWithCommits(RELEASE_0_6)(
  'members and gateways of 0.6.0 are refused, although they have the feature number and the link version',
  async () => {
    await startRelease(RELEASE_0_6, 1);
    const writer = await upgradeOneByMistake(RELEASE_0_6, () => expectExit(m1, STEPS));
    await Promise.all(cluster.members.map(({ process }) => process.stop('SIGTERM')));
    for (const member of [m1, m2]) await restart(member, 'node');
    // A minority of that release is refused, and stops no member.
    cluster.startMember(m3);
    await Promise.all([logs(m3, STEPS), logs(m1, 'upgrade the gateway'), healthy([m1, m2])]);
    await restart(m3, 'node');
    await expectData(writer, CURRENT_FEATURE);
  },
);
