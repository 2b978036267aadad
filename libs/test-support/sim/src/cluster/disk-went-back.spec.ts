/**
 * One member's disk goes back in time while another one lags. Both together are a majority that lacks what
 * was acknowledged: would the first one vote as if nothing had happened, it would be lost.
 */
import type { SimMember } from './member.js';
import { Stage } from './testing/stage.js';

const SEED = Number(process.env['SEED'] ?? 11);

interface Act {
  readonly stage: Stage;
  readonly leader: SimMember;
  readonly lagging: SimMember;
  readonly back: SimMember;
}

/** Up to the moment when `back` starts on an old copy of its disk and can reach both others. */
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

test('with the leader there, it ends, and no acknowledged write is lost', () => {
  found(act(() => undefined));
});

test('with a leader that could not lead on, it ends as well', () => {
  found(act(({ stage, leader }) => stage.until('no leader', () => !leader.replica?.isLeader)));
});

test('with everybody restarted meanwhile, it ends as well', () => {
  found(
    act(({ stage, leader, lagging }) => {
      // Time enough to notice that the other one is away.
      stage.pass(100);
      leader.crash(true);
      lagging.crash(true);
      leader.start();
      lagging.start();
      stage.until('it runs again', () => leader.replica !== null);
    }),
  );
});
