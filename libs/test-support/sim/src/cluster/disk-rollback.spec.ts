/**
 * One member's disk is rolled back while another member lags. Together they form a majority that
 * lacks acknowledged writes, which would be lost if the rolled-back member voted.
 */
import type { SimMember } from './processes/member.js';
import { Stage } from './testing/scripted-cluster.js';

const SEED = Number(process.env['SEED'] ?? 11);

interface Act {
  readonly stage: Stage;
  readonly leader: SimMember;
  readonly lagging: SimMember;
  readonly back: SimMember;
}

/** Runs until `rolledBack` starts from an old disk image and can reach both other members. */
function act(between: (act: Act) => void): Act {
  const stage = new Stage(SEED, 3);
  const { cluster } = stage;
  stage.until('all serve', () => cluster.members.every((m) => m.isServing));
  for (let i = 0; i < 4; i++) stage.put(`k/${i}`);
  stage.pass(200);
  const leader = stage.leader as SimMember;
  const [lagging, back] = cluster.members.filter((m) => m !== leader) as [SimMember, SimMember];
  const image = back.disk.image();
  for (const host of cluster.machines) {
    cluster.network.block(host, lagging.host);
    cluster.network.block(lagging.host, host);
  }
  for (let i = 0; i < 20; i++) stage.put(`acknowledged/${i}`);
  back.goBack(image);
  const all = { stage, leader, lagging, back };
  between(all);
  cluster.network.unblock(back.host, lagging.host);
  cluster.network.unblock(lagging.host, back.host);
  back.start();
  return all;
}

function found({ stage, back }: Act): void {
  stage.until('it found out', () => back.isLost);
  expect(stage.cluster.elections).toBeLessThanOrEqual(2);
  expect(stage.verdict()).toBe('');
}

test('a rolled-back member exits and no acknowledged write is lost', () => {
  found(act(() => undefined));
});

test('a rolled-back member exits after the leader has stepped down', () => {
  found(act(({ stage, leader }) => stage.until('no leader', () => !leader.replica?.isLeader)));
});

test('a rolled-back member exits after all other members have restarted', () => {
  found(
    act(({ stage, leader, lagging }) => {
      // Gives the leader time to notice that the member is down.
      stage.pass(100);
      leader.crash(true);
      lagging.crash(true);
      leader.start();
      lagging.start();
      stage.until('it runs again', () => leader.replica !== null);
    }),
  );
});
