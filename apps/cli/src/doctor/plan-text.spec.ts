import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type MemberCopy, type RecoveryPlan, planRecovery } from '@conclave/diagnostics';
import { defaultPeerUrl } from './find-copies.js';
import { describeStep } from './plan-text.js';

const MANUAL = join(__dirname, '../../../../docs/guides/operators/disaster-recovery.md');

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
  const section = /^## Continue from one survivor$(.*?)^## /ms.exec(readFileSync(MANUAL, 'utf8'));
  const documented = [...(section?.[1] ?? '').matchAll(/```sh\n(.*?)\n *```/gs)].flatMap(
    ([, block = '']) => block.split('\n').map((line) => line.trim()),
  );
  const printed = commandsOf(copyOf(1)).map((line) =>
    line.replaceAll('DATA-DIR', '/var/lib/conclave'),
  );
  expect(documented).toEqual(printed);
});

test('a name or directory that a member reports cannot add a command', () => {
  const copy = copyOf(1);
  const members = copy.members.map((one) => ({ ...one, name: `${one.name}\nreboot` }));
  const commands = commandsOf({ ...copy, members, dataDir: '/a b;c' });
  expect(commands.join()).not.toContain('\n');
  expect(commands).toContainEqual(expect.stringContaining("rm -f '/a b;c'/member/"));
});

test('a peer URL is derived only from the default client port', () => {
  const endpoints = ['https://a:2379', 'http://a:12379', 'http://a:4001'];
  expect(endpoints.flatMap(defaultPeerUrl)).toEqual(['https://a:2380']);
});
