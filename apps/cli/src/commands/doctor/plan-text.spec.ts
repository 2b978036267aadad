import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Copy, type MemberCopy, type RecoveryPlan, planRecovery } from '@conclave/diagnostics';
import { type StartFacts, type StartFlags, decideStart } from '@conclave/member';
import { START_FLAGS } from '@conclave/testkit';
import { defaultPeerUrl } from './find-copies.js';
import { describeStep, formatRecoveryPlan } from './plan-text.js';

const MANUAL = join(__dirname, '../../../../../docs/guides/operators/emergencies.md');

function copyOf(n: number): MemberCopy {
  return {
    type: 'running',
    label: `n${n}`,
    name: `n${n}`,
    clusterId: 7n,
    memberId: BigInt(n),
    dataDir: '/var/lib/conclave',
    lastIndex: 9,
    lastTerm: 2,
    commitIndex: 9,
    epochs: [],
    members: [1, 2, 3].map((id) => ({
      id: BigInt(id),
      name: `n${id}`,
      isLearner: false,
      peerURLs: [`https://10.0.0.${id}:2380`],
      clientURLs: [`https://10.0.0.${id}:2379`],
    })),
    hasLeader: false,
    hasForceRecord: false,
  };
}

function commandsOf(copy: MemberCopy): string[] {
  const survey = { copies: [copy], uncompared: [], unreadable: [], notes: [] };
  const { choices } = planRecovery(survey, false, false) as RecoveryPlan;
  return choices[1]?.steps.flatMap((step) => describeStep(step).commands) ?? [];
}

test('the manual has the commands that doctor prints for one survivor', () => {
  const section = /^### Continue without systemd$(.*?)^## /ms.exec(readFileSync(MANUAL, 'utf8'));
  const documented = [...(section?.[1] ?? '').matchAll(/```sh\n(.*?)\n *```/gs)].flatMap(
    ([, block = '']) => block.split('\n').map((line) => line.trim()),
  );
  const printed = commandsOf(copyOf(1)).map((line) =>
    line.replaceAll('DATA-DIR', '/var/lib/conclave'),
  );
  expect(documented).toEqual(printed);
});

test('the legend says to remove the variable that forces a new cluster', () => {
  const survey = { copies: [copyOf(1)], uncompared: [], unreadable: [], notes: [] };
  const text = formatRecoveryPlan(planRecovery(survey, false, false) as RecoveryPlan);
  expect(text).toMatch(/ETCD_FORCE_NEW_CLUSTER=true.*\n.*Do not leave ETCD_FORCE_NEW_CLUSTER/);
});

test('a name or directory that a member reports cannot add a command', () => {
  const copy = copyOf(1);
  const members = copy.members.map((one) => ({ ...one, name: `${one.name}\nreboot` }));
  const commands = commandsOf({ ...copy, members, dataDir: '/a b;c' });
  expect(commands.join()).not.toContain('\n');
  expect(commands).toContainEqual(expect.stringContaining("rm -f '/a b;c'/member/"));
});

const LISTED = copyOf(1).members;

/** Returns the plan of a member whose data is missing, if no other member has data or a leader. */
function planWithoutData(name: string, flags: Partial<StartFlags>): string {
  const own = LISTED.find((one) => one.name === name)?.peerURLs ?? [];
  const contacts = LISTED.filter((one) => one.name !== name).map(({ id, peerURLs }) => {
    const ids = { clusterId: 7n, memberId: id, incarnation: id };
    return { peerURLs, reply: { type: 'empty', ...ids, restores: false } as const };
  });
  const initialCluster = LISTED.map((one) => ({ name: one.name, peerURLs: one.peerURLs }));
  const facts: StartFacts = {
    flags: { ...START_FLAGS, name, advertisePeerURLs: own, initialCluster, ...flags },
    listed: LISTED,
    data: { type: 'empty' },
    joinRecord: null,
    forceRecord: null,
    listenedMs: 60_000,
    namedClusters: [7n],
    survivors: [],
    hasApplied: false,
    elapsedMs: 0,
    namesakeAbsentMs: 0,
    configured: { members: LISTED, isComplete: true, clusterId: 7n },
    peers: [],
    contacts,
    confirmation: contacts,
    backups: { isBackupUsed: false, point: null },
  };
  return decideStart(facts).type;
}

describe.each([null, { token: '', rejoinsAfterRemoval: false }])('with autoJoin %j', (autoJoin) => {
  test('no start that doctor advises can create a cluster, although the usual flags would', () => {
    expect(planWithoutData('n1', { autoJoin })).toBe('bootstrap');
    const point = { clusterId: 7n, lastIndex: 12, lastTerm: 2, commitIndex: 12, revision: 5 };
    const source = { url: 's3://b/p', keyFile: null, timeline: 1, time: '' };
    const backup: Copy = { type: 'archive', label: 'the backup', ...point, ...source };
    const epochs = (id: number) => [{ index: 1, term: 2, id }];
    const fork = [
      { ...copyOf(2), hasLeader: true, epochs: epochs(1) },
      { ...copyOf(1), epochs: epochs(2) },
    ];
    const plans = [[copyOf(1)], [copyOf(2), backup], fork].flatMap((copies) => {
      const survey = { copies, uncompared: [], unreadable: [], notes: [] };
      const { choices } = planRecovery(survey, false, false) as RecoveryPlan;
      const commands = choices.flatMap(({ steps }) =>
        steps.flatMap((step) => describeStep(step).commands),
      );
      return commands
        .filter((line) => line.startsWith('conclave-node'))
        .map((line) => {
          const onlyJoins = line.includes('--initial-cluster-state existing');
          const force = line.includes('--force-new-cluster');
          return planWithoutData(line.slice(-2), { autoJoin, onlyJoins, force });
        });
    });
    expect(plans.length).toBeGreaterThan(15);
    expect(plans.filter((type) => type !== 'refuse' && type !== 'wait')).toEqual([]);
  });
});

test('a peer URL is derived only from the default client port', () => {
  const endpoints = ['https://a:2379', 'http://a:12379', 'http://a:4001'];
  expect(endpoints.flatMap(defaultPeerUrl)).toEqual(['https://a:2380']);
});
