import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Finding, diagnoseCluster, saveSnapshot } from '@conclave/diagnostics';
import { type MemberCopy, type RecoveryPlan, planRecovery } from '@conclave/recovery';
import { clusterOf } from '../../../../../libs/client/diagnostics/src/testing/members.js';
import { defaultPeerUrl } from './find-copies.js';
import { describeStep, formatRecoveryPlan } from './plan-text.js';
import { serviceCommands } from './service-commands.js';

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
    autoJoins: true,
  };
}

const deployment = (type: string, unit = '') =>
  serviceCommands({ CONCLAVECTL_DEPLOYMENT: type, CONCLAVECTL_DEPLOYMENT_UNIT: unit });

/** Returns the commands that continue from `copy`. */
function commandsOf(copy: MemberCopy, type: string, unit = ''): string[] {
  const survey = { copies: [copy], uncompared: [], unreadable: [], notes: [] };
  const { choices } = planRecovery(survey, false, false) as RecoveryPlan;
  return (
    choices[1]?.steps.flatMap((step) => describeStep(step, deployment(type, unit)).commands) ?? []
  );
}

test.each([
  ['systemd', '', 'n1', /^\| systemd .*/m],
  ['compose', '', 'n1', /^\| \[Compose on one host.*/m],
  ['compose', 'member', 'member', /^\| \[Compose on three hosts.*/m],
  ['helm', 'prod/n2', '-n prod n1', /^\| \[Helm.*/m],
])('the manual has the commands that doctor prints for %s %s', (type, unit, name, row) => {
  const cells = row.exec(readFileSync(MANUAL, 'utf8'))?.[0] ?? '';
  const documented = [...cells.matchAll(/`(.*?)`/g)].map(([, command = '']) =>
    command.replace(/SERVICE|POD/, name).replace('...', 'continue'),
  );
  const printed = commandsOf(copyOf(1), type, unit).map((line) =>
    line.replace(/  #.*| --no-block/g, ''),
  );
  expect(documented.length).toBeGreaterThan(1);
  expect(printed).toEqual(expect.arrayContaining(documented));
  expect(
    printed.filter(
      (line) =>
        /systemctl/.test(line) !== (type === 'systemd') && !line.startsWith('conclavectl recover'),
    ),
  ).toEqual([]);
});

test('without automatic joining, each member is added after its start', () => {
  expect(commandsOf({ ...copyOf(1), autoJoins: false }, 'process').slice(-2)).toEqual([
    'conclave-node USUAL-FLAGS  # on n3',
    'conclavectl member add n3 --peer-urls https://10.0.0.3:2380 --endpoints https://10.0.0.1:2379',
  ]);
});

test('a name or directory that a member reports cannot add a command', () => {
  const copy = copyOf(1);
  const members = copy.members.map((one) => ({ ...one, name: `${one.name}\nreboot` }));
  const odd = { ...copy, members, dataDir: '/a b;c' };
  for (const type of ['process', 'systemd', 'compose', 'helm'])
    expect(commandsOf(odd, type).join()).not.toContain('\n');
  expect(commandsOf(odd, 'process')).toContainEqual(expect.stringContaining("--data-dir '/a b;c'"));
});

test("a finding has the deployment's commands", () => {
  const cure = ['let n3 rejoin; then run: ', saveSnapshot()];
  const finding: Finding = {
    level: 'trouble',
    code: 'corrupt',
    what: '',
    why: '',
    cure,
    rejoins: 'n3',
  };
  expect(diagnoseCluster({ silent: [] }, [finding], deployment('compose'))[0]).toMatchObject({
    cure: 'let n3 rejoin; then run: docker compose run --rm conclavectl snapshot save FILE',
    commands: [
      'docker compose stop n3',
      'docker compose run --rm --no-deps --use-aliases n3 conclavectl recover rejoin',
      'docker compose up -d n3',
    ],
  });
});

describe('the advice for Docker Compose', () => {
  function adviceOf(members: string, code: string, unit = ''): string {
    const fault = members.includes('xx') ? 'timeout' : '';
    const findings = diagnoseCluster(
      {
        members: clusterOf(members),
        silent: [],
        readFault: fault,
        writeFault: fault,
        alarms: [],
        authEnabled: true,
        leases: 0,
        prefixes: null,
        quotas: [],
        backup: null,
        showedCertificate: false,
        nowMs: 0,
      },
      [],
      deployment('compose', unit),
    );
    return findings.find((one) => one.code === code)?.cure ?? '';
  }

  test('starts a member that is down, and does not replace the only host', () => {
    expect(adviceOf('..x', 'member-down')).toContain('`docker compose up -d n3`');
    expect(adviceOf('..x', 'member-down')).not.toContain('host');
  });

  test('removes a lost host together with its NATS server', () => {
    expect(adviceOf('..x', 'member-down', 'member')).toMatch(
      /up -d`.* run: docker compose run --rm conclavectl compose remove-host n3$/,
    );
  });

  test('compares the copies in the container that has the data', () => {
    expect(adviceOf('.xx', 'no-quorum')).toMatch(
      /: docker compose run --rm --no-deps --use-aliases MEMBER conclavectl recover continue --dry-run$/,
    );
  });

  test('does not require `member add` from members that join by themselves', () => {
    expect(adviceOf('.', 'one-member', 'member')).toMatch(/run there: docker compose up -d$/);
  });

  test('sets up a host that has lost its disk, and starts all its servers', () => {
    expect(commandsOf(copyOf(1), 'compose', 'member').slice(-3)).toEqual([
      'docker compose run --rm member conclavectl recover rejoin --accept lost-writes  # on n3',
      'docker compose up -d  # on n2',
      'docker compose up -d  # on n3',
    ]);
  });
});

test('a peer URL is derived only from the default client port', () => {
  const endpoints = ['https://a:2379', 'http://a:12379', 'http://a:4001'];
  expect(endpoints.flatMap(defaultPeerUrl)).toEqual(['https://a:2380']);
});

test('a restart first cancels the recoveries that are prepared', () => {
  const copies = [1, 2, 3].map((n): MemberCopy => ({
    ...copyOf(n),
    type: 'directory',
    isPrepared: n === 2,
  }));
  const plan = planRecovery({ copies, uncompared: [], unreadable: [], notes: [] }, false, true)!;
  expect(plan.notes).toEqual([expect.stringContaining('a recovery is prepared in n2')]);
  const { commands } = describeStep(plan.choices[0]!.steps[0]!, deployment('systemd'));
  expect(commands[0]).toMatch(/recover cancel.* on n2$/);
  expect(commands.slice(1).join()).not.toContain('cancel');
});

test('a learner that has never started is not taken for another host', () => {
  const copy = copyOf(1);
  const learner = { id: 9n, name: '', isLearner: true, peerURLs: [], clientURLs: [] };
  const members = [...copy.members, learner];
  expect(commandsOf({ ...copy, members }, 'systemd')).toEqual(commandsOf(copy, 'systemd'));
});

test.each([
  [[], ['n2 and n3']],
  [[2], ['n3']],
  [[2, 3], null],
])('with the directories %j, the choice to continue warns about %j', (given, expected) => {
  const copies = [
    copyOf(1),
    ...given.map((n): MemberCopy => ({ ...copyOf(n), type: 'directory' })),
  ];
  const plan = planRecovery({ copies, uncompared: [], unreadable: [], notes: [] }, false, false)!;
  const text = formatRecoveryPlan(plan, deployment('systemd'));
  expect(text.match(/(?<=warning: ).*(?= could not be checked)/g)).toEqual(expected);
});
