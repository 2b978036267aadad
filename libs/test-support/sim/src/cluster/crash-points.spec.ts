/**
 * Enumerates crash points. Each script runs once to count the victim's disk operations. It then
 * runs again with a crash after each operation, where writes in flight reach the disk not at all,
 * halfway or completely. The victim must restart, keep all acknowledged writes and converge with
 * the other members.
 *
 * `ALL=1` tests every operation. By default, a few evenly spaced ones are tested.
 */
import type { CrashFate } from '@conclave/testkit';
import type { SimMember } from './processes/member.js';
import { Stage } from './testing/scripted-cluster.js';

const FATES: readonly CrashFate[] = ['none', 'half', 'all'];
const POINTS_MAX = process.env['ALL'] === undefined ? 4 : Number.POSITIVE_INFINITY;
const SEED = Number(process.env['SEED'] ?? 7);
const DOWN_MS = 120;

interface Play {
  readonly members: number;
  /** Setup whose disk operations are not counted. If null, counting includes the bootstrap. */
  readonly before: ((stage: Stage) => void) | null;
  readonly victim: (stage: Stage) => SimMember | undefined;
  readonly act: (stage: Stage) => void;
}

/** Runs the script and crashes the victim after operation `point`. Returns the operation count. */
function perform(play: Play, point: number, fate: CrashFate): number {
  const stage = new Stage(SEED, play.members);
  if (play.before !== null) play.before(stage);
  let operations = 0;
  let victim: SimMember | null = null;
  const watch = (): void => {
    const member = victim ?? play.victim(stage);
    if (member === undefined) return;
    victim = member;
    member.disk.afterOperation = () => {
      if (operations++ !== point) return;
      member.crash(true, fate);
      stage.cluster.timeline.after(DOWN_MS, () => member.start());
    };
  };
  watch();
  // The victim is a new member that does not exist yet.
  if (victim === null) stage.cluster.onLaunch = watch;
  play.act(stage);
  if (victim !== null) (victim as SimMember).disk.afterOperation = null;
  const wrong = stage.verdict();
  if (wrong !== '') throw new Error(`SEED=${SEED} operation ${point}, ${fate} of it: ${wrong}`);
  return operations;
}

function enumerate(play: Play): { readonly operations: number; readonly deaths: number } {
  const operations = perform(play, -1, 'none');
  const points = Math.min(operations, POINTS_MAX);
  let deaths = 0;
  for (let i = 0; i < points; i++) {
    const point = Math.floor((i * operations) / points);
    for (const fate of FATES) {
      if (perform(play, point, fate) > point) deaths++;
    }
  }
  return { operations, deaths };
}

function serving(stage: Stage): void {
  stage.until('all serve', () => stage.cluster.members.every((m) => m.isServing));
}

function loaded(stage: Stage): void {
  serving(stage);
  for (let i = 0; i < 4; i++) stage.put(`k/${i}`);
}

/** Leaves one follower so far behind that it needs a snapshot. */
function behind(stage: Stage): SimMember {
  loaded(stage);
  const away = stage.follower as SimMember;
  away.crash(false);
  stage.pass(600);
  for (let i = 0; i < 14; i++) stage.put(`missed/${i}`);
  stage.pass(100);
  return away;
}

function changes(stage: Stage): void {
  stage.addLearner(4n);
  const joiner = (): SimMember | undefined => stage.cluster.member(4n);
  stage.until('it has caught up', () => (joiner()?.replica?.appliedIndex ?? 0) > 0);
  stage.promote(4n);
  stage.put('k/during');
  const leaving = stage.cluster.members.find((m) => m.id !== 4n && m !== stage.leader) as SimMember;
  stage.remove(leaving.id);
  stage.put('k/after');
}

const PLAYS: Readonly<Record<string, Play>> = {
  'the first boot of a member alone': {
    ...{ members: 1, before: null, act: (stage) => stage.put('k/first') },
    victim: ({ cluster }) => cluster.members[0],
  },
  'the first boot of one of three': {
    ...{ members: 3, before: null, act: (stage) => stage.put('k/first') },
    victim: ({ cluster }) => cluster.members[1],
  },
  'votes: each of two that are left': {
    members: 3,
    before: (stage) => {
      loaded(stage);
      const { leader } = stage;
      leader?.crash(false);
      stage.cluster.timeline.after(1_500, () => leader?.start());
    },
    victim: (stage) => stage.follower,
    act: (stage) => stage.put('k/elected'),
  },
  'appends of a leader': {
    ...{ members: 3, before: loaded, victim: (stage) => stage.leader },
    act: (stage) => {
      for (let i = 0; i < 6; i++) stage.put(`k/${i % 3}`);
    },
  },
  'appends of a follower': {
    ...{ members: 3, before: loaded, victim: (stage) => stage.follower },
    act: (stage) => {
      for (let i = 0; i < 6; i++) stage.put(`k/${i % 3}`);
    },
  },
  'the install of a snapshot': {
    ...{ members: 3, before: behind },
    victim: ({ cluster }) => cluster.members.find((m) => !m.host.isUp),
    act: (stage) => {
      const away = stage.cluster.members.find((m) => !m.host.isUp) as SimMember;
      away.start();
      stage.until('it is up to date', () => {
        const { appliedIndex } = stage.cluster.oracle;
        return away.replica?.appliedIndex === appliedIndex && away.isServing;
      });
    },
  },
  'a compaction': {
    ...{ members: 3, before: loaded, victim: (stage) => stage.leader },
    act: (stage) => {
      for (let i = 0; i < 3; i++) stage.put('k/1');
      stage.compact(5);
      stage.pass(150);
    },
  },
  'changes of members, on the leader': {
    ...{ members: 3, before: loaded, victim: (stage) => stage.leader, act: changes },
  },
  'changes of members, on the one that joins': {
    ...{ members: 3, before: loaded, act: changes },
    victim: ({ cluster }) => cluster.member(4n),
  },
};

test.each(Object.keys(PLAYS))(
  'loses nothing after a crash at any disk operation: %s',
  (name) => {
    const { operations, deaths } = enumerate(PLAYS[name] as Play);
    console.log(`SEED=${SEED} ${name}: ${operations} operations, ${deaths} deaths`);
    expect(operations).toBeGreaterThan(4);
    expect(deaths).toBe(3 * Math.min(operations, POINTS_MAX));
  },
  600_000,
);
