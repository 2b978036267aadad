/** Every host is reverted to a snapshot of another time, and an operator follows `conclavectl doctor`. */
import { cpSync, renameSync, rmSync } from 'node:fs';
import { AUTO_JOIN, logged } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { Operator } from '../testing/cluster/operator.js';
import { until } from '../testing/process.js';

interface Report {
  readonly findings: readonly { readonly cure: string }[];
  readonly recovery: {
    readonly choices: readonly {
      readonly title: string;
      readonly steps: readonly { readonly commands: readonly string[] }[];
    }[];
  };
}

let cluster: TestCluster;
afterEach(() => cluster?.stop());

test('the first choice of doctor recovers the newest snapshot', async () => {
  cluster = await TestCluster.start({ members: 3, failover: true, flags: AUTO_JOIN });
  const operator = new Operator(cluster);
  const { members } = cluster;
  const ctl = (args: string, { clientUrl }: MemberSlot) =>
    operator.shell(`conclavectl ${args} --endpoints ${clientUrl}`);
  const stopAll = () => Promise.all(members.map(({ process }) => process.stop('SIGKILL')));
  await stopAll();
  for (const one of members) {
    cpSync(one.dataDir, `${one.dataDir}.snapshot`, { recursive: true });
    cluster.startMember(one);
  }
  await cluster.ready();
  // A member responds to a write when it has applied it, so each one acknowledges an entry.
  for (const one of members)
    await until('a write', async () => (await ctl(`put after-${one.name} v`, one)).code === 0);
  const leader = await leaderOf(cluster);
  const followers = members.filter((one) => one !== leader);
  // The leader saves what a follower has acknowledged when that follower disconnects. Its own
  // snapshot is taken last.
  for (const one of [...followers, leader]) await one.process.stop('SIGTERM');
  cluster.startMember(leader);
  for (const one of followers) {
    rmSync(one.dataDir, { recursive: true });
    renameSync(`${one.dataDir}.snapshot`, one.dataDir);
    cluster.startMember(one);
    await logged(one, 'waiting to join the cluster');
  }

  const doctor = async (flags: string): Promise<Report> =>
    JSON.parse((await ctl(`doctor -w json ${flags}`, leader)).stdout) as Report;
  const { findings, recovery } = await doctor(`--peer-urls ${leader.peerUrl}`);
  expect(findings[0]?.cure).toContain('a restart alone does not restore the quorum');
  expect(recovery.choices.map(({ title }) => title)).toEqual([`Continue from ${leader.name}`]);
  await stopAll();
  const stopped = await doctor(members.map(({ dataDir }) => `--data-dir ${dataDir}`).join(' '));
  expect(stopped.recovery.choices[0]?.title).toBe(`Continue from ${leader.dataDir}`);

  // With --auto-join, the steps need no `member add`.
  const commands = recovery.choices[0]?.steps.flatMap((step) => step.commands) ?? [];
  await operator.follow(commands.filter((line) => !line.includes('member add')));
  await cluster.ready();
  for (const one of members) {
    const { stdout } = await ctl('get after- --prefix --keys-only', one);
    expect(stdout.split(/\s+/).filter(Boolean)).toEqual(members.map((m) => `after-${m.name}`));
  }
});
