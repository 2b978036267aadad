/** Examples of each start-up decision. `decide.slow.spec.ts` checks the invariants on all facts. */
import { FEATURE_MIN } from '@conclave/statemachine';
import { START_FLAGS } from '@conclave/testkit';
import { UpgradeReport } from '@conclave/wire';
import type { BootstrapDecision, JoinReply, MemberStatus } from '../formats/join-messages.js';
import { type UnusableData, newJoinRecord } from '../formats/join-record.js';
import type { RecoveryRequest } from '../formats/recovery-request.js';
import type { Contents } from './contents.js';
import { flagsDigest } from './decide-bootstrap.js';
import { entryToSkipAgain } from './decide-force.js';
import { joinedClusterCreatedWith } from './decide-restore.js';
import { decideStart } from './decide.js';
import type { MixedData, PeerReport, StartFacts, StartFlags } from './facts.js';
import { type Decision, type Plan, describePlan } from './plan.js';

const CLUSTER = 7n;
const UNKNOWN = { unknown: 'timed out' };
const member = (n: number, fields: object = {}) => ({
  id: BigInt(n),
  name: `m${n}`,
  peerURLs: [`http://m${n}`],
  clientURLs: [],
  isLearner: false,
  isConnected: false,
  isPermanentLearner: false,
  ...fields,
});
const [M1, M2, M3] = [member(1), member(2), member(3)];
const THREE = [M1, M2, M3];
const FIVE = [...THREE, member(4), member(5)];
const FLAGS: StartFlags = {
  ...START_FLAGS,
  name: 'm1',
  advertisePeerURLs: M1.peerURLs,
  initialCluster: THREE,
};
const CONTENTS: Contents = {
  lastIndex: 20,
  lastTerm: 2,
  epochs: [],
  members: THREE,
  committed: { index: 19, term: 0, id: 5 },
  damage: null,
};
const CONFIGURED = { members: THREE, clusterId: CLUSTER, isComplete: true };
const RECORD = newJoinRecord(11n);
const IDENTITY = { clusterId: CLUSTER, memberId: 1n, incarnation: 11n };
const DATA = { type: 'member', identity: IDENTITY, mixed: null } as const;
const RESTORE = { url: 'backup', isBackupUrl: true, hasTarget: false, options: '' };
const AUTO_JOIN = { rejoinsAfterRemoval: false };
const REQUEST: RecoveryRequest = {
  action: 'rejoin',
  name: 'm1',
  peerURLs: M1.peerURLs,
  createdMs: 0,
  data: null,
  accepted: [],
  members: [],
  revisionGap: 'on',
  skipEntry: '',
  point: null,
};

/** An empty member whose peers are down. */
const FACTS: StartFacts = {
  flags: FLAGS,
  listed: THREE,
  data: { type: 'empty' },
  joinRecord: RECORD,
  forceRecord: null,
  listenedMs: 9_000,
  namedClusters: [CLUSTER],
  survivors: [],
  hasApplied: false,
  elapsedMs: 0,
  namesakeAbsentMs: 0,
  configured: CONFIGURED,
  peers: [{ url: 'http://m2', report: UNKNOWN }],
  twins: [],
  backups: { isBackupUsed: false, point: null },
  backupEnd: null,
};

type Changes = Partial<Omit<StartFacts, 'flags'>> & { readonly flags?: Partial<StartFlags> };
/** `expected` matches `TYPE(CODE): REASON`, followed by one line for each warning. */
type Example = readonly [name: string, changes: Changes, expected: RegExp];

function decide(changes: Changes): Decision {
  return decideStart({ ...FACTS, ...changes, flags: { ...FLAGS, ...changes.flags } });
}

function examples(base: Changes, table: readonly Example[]): void {
  test.each(table)('%s', (_name, changes, expected) => {
    const decision = decide({ ...base, ...changes, flags: { ...base.flags, ...changes.flags } });
    if (decision.type === 'observe') throw new Error(`the example lacks ${decision.fact}`);
    const code = 'code' in decision && decision.code ? `(${decision.code})` : '';
    const text = describePlan(decision).replace(/^plan: (\w+)\nreason/, `$1${code}`);
    expect(text).toMatch(expected);
  });
}

const report = (fields: Partial<PeerReport>, url = 'http://m2') => ({
  url,
  report: { clusterId: CLUSTER, members: THREE, ...fields },
});
const peer = (fields: Partial<PeerReport>): Changes => ({ peers: [report(fields)] });

describe('a first start', () => {
  const started = member(1, { hasStarted: true });
  const foreign = { clusterId: 8n, members: [{ ...started, id: 11n }] };
  const movedAside = { type: 'empty', previous: 'member.saved-1' } as const;
  const custom = { tokenKind: 'custom' } as const;
  const alone = { configured: { ...CONFIGURED, members: [M1] }, contacts: [], confirmation: [] };
  const replies = (...all: JoinReply[]): Changes => {
    const contacts = all.map((reply, i) => ({ peerURLs: [`http://m${i + 2}`], reply }));
    return { contacts, confirmation: contacts };
  };
  const emptyAs = (memberId: bigint, restores = false) =>
    ({ type: 'empty', clusterId: CLUSTER, memberId, incarnation: memberId, restores }) as const;
  const allEmpty = replies(emptyAs(2n), emptyAs(3n));
  const down = { type: 'unreachable', error: 'refused' } as const;
  examples(replies({ type: 'unsupported' }, down), [
    ['bootstraps if all members are empty', allEmpty, /^bootstrap: no member has data.*found$/],
    [
      'waits for a member that is down',
      replies(emptyAs(2n), down),
      /^wait: .*m3: it is unreachable \(refused\), and may hold the data\nadvice: start "m3".*Only if it has never run.*--initial-cluster m1=http:\/\/m1,m2=http:\/\/m2`/,
    ],
    ['listens for members that its flags omit', { ...alone, listenedMs: 0 }, /^wait: .*checking/],
    [
      'does not listen on loopback',
      { ...alone, listenedMs: 0, flags: { isOnLoopback: true } },
      /^bootstrap/,
    ],
    [
      'waits for a member that its flags omit',
      { ...alone, survivors: [['http://m9']] },
      /^wait: .*found a cluster that includes http:\/\/m9/,
    ],
    ['fails if discovery does', { configured: UNKNOWN }, /^refuse: timed out/],
    [
      'waits for all registrations',
      { configured: { ...CONFIGURED, isComplete: false } },
      /^wait: some members/,
    ],
    [
      'needs its name in the list',
      { flags: { name: 'x' } },
      /^refuse: couldn't find local name "x"/,
    ],
    ['waits for the backup store', { backups: UNKNOWN }, /^wait: timed out/],
    [
      'refuses a used backup',
      { ...alone, backups: { isBackupUsed: true, point: null } },
      /^refuse: --backup-url .*recover restore/,
    ],
    [
      'waits with the other members if the backup is used',
      { ...allEmpty, backups: { isBackupUsed: true, point: null } },
      /^wait: cannot bootstrap, because --backup-url .*recover restore/,
    ],
    [
      'joins a cluster that has a leader and expects it',
      { ...peer({ feature: 0, hasLeader: true }), backups: { isBackupUsed: true, point: null } },
      /^join: .*has never run/,
    ],
    ['joins the only other member', peer({ feature: 0, members: [M1, M2] }), /^join/],
    [
      'does not trust a peer without a leader',
      peer({ feature: 0 }),
      /^wait: .*m2: it is running, and has data/,
    ],
    [
      'performs a requested restore beside a peer that waits for it',
      {
        ...peer({ feature: 0 }),
        flags: {
          restore: RESTORE,
          request: { ...REQUEST, action: 'restore', point: { value: 'p', label: 'revision 5' } },
        },
      },
      /^restore/,
    ],
    [
      'restores together with the other members',
      {
        ...replies(emptyAs(2n, true), emptyAs(3n, true)),
        flags: { restore: RESTORE },
        backups: { isBackupUsed: true, point: 'p' },
      },
      /^restore: .*restoring p$/,
    ],
    [
      'restores a backup',
      {
        flags: { restore: RESTORE },
        ...alone,
        backups: { isBackupUsed: true, point: 'p' },
      },
      /^restore: .*restoring p$/,
    ],
    [
      'creates no empty cluster beside data that it has moved aside',
      { data: movedAside, ...alone },
      /^refuse: this member has had data, which is now in member\.saved-1\./,
    ],
    [
      'restores a backup beside data that it has moved aside',
      {
        data: movedAside,
        ...alone,
        flags: { restore: RESTORE },
        backups: { isBackupUsed: true, point: 'p' },
      },
      /^restore: .*restoring p$/,
    ],
    [
      'refuses to restore nothing',
      { flags: { restore: { ...RESTORE, isBackupUrl: false } }, ...alone },
      /^refuse: there is no backup at backup/,
    ],
    [
      'refuses if its own backup is empty',
      { flags: { restore: RESTORE }, ...alone },
      /^refuse: there is no backup at backup.*backup init/,
    ],
    [
      'detects a wiped directory',
      peer({ members: [M2, started] }),
      /^refuse: member 1 has a wiped.*http:\/\/m2.*mount it.*new --initial-cluster-token/,
    ],
    [
      'detects it by the cluster ID alone',
      { ...peer({ ...foreign, clusterId: CLUSTER }), flags: custom },
      /wiped/,
    ],
    [
      'detects it by a member ID alone',
      { ...peer({ ...foreign, members: [...foreign.members, M2] }), flags: custom },
      /wiped/,
    ],
    ['detects it with the default token', peer(foreign), /wiped/],
    [
      'refuses to start empty after a forced start has removed it',
      peer({ members: [{ ...M2, hasStarted: true }] }),
      /^refuse: .*has since removed this member.*recover rejoin/,
    ],
    [
      'waits for another cluster to leave its addresses',
      { ...peer(foreign), flags: custom },
      /^wait: .*m2: it is running/,
    ],
    [
      'refuses to start empty beside a restored peer',
      peer({ feature: 1 }),
      /^refuse: .*was restored from a backup.*--data-dir/,
    ],
    [
      'waits beside a restored peer of another cluster',
      peer({ feature: 1, clusterId: 8n }),
      /^wait/,
    ],
    [
      'waits beside a restored peer that does not list it',
      peer({ feature: 1, members: [M2] }),
      /^wait/,
    ],
    [
      'cannot be forced',
      { flags: { force: true } },
      /^refuse\(missing\): --force-new-cluster requires.*--data-dir/,
    ],
    [
      "converts etcdutl's directory",
      { data: { type: 'etcd', refusal: null } },
      /^convert: etcdutl restored/,
    ],
    [
      "refuses etcd's directory",
      { data: { type: 'etcd', refusal: 'used' } },
      /^refuse\(foreign\): used/,
    ],
  ]);
});

describe('a member that an operator has added', () => {
  const { feature } = FLAGS;
  const outdated = report({ feature, members: [M2] }, 'http://m3');
  examples({ flags: { onlyJoins: true }, listedId: 1n, ...peer({ feature }) }, [
    ['joins under its listed ID', {}, /^join: cluster 7 lists this member as 1/],
    [
      'joins members that have started',
      peer({ feature, members: [M1, member(2, { hasStarted: true }), M3] }),
      /^join/,
    ],
    [
      'prefers the list of a peer with a leader',
      { peers: [outdated, report({ feature, hasLeader: true })] },
      /^join/,
    ],
    [
      'needs another member',
      { configured: { ...CONFIGURED, members: [M1] } },
      /^refuse: cannot fetch.*lists no other member/,
    ],
    [
      'reports each peer that is not running',
      { peers: [report({}), { url: 'u', report: UNKNOWN }] },
      /^refuse: .*m2: it is waiting to start; u: timed out/,
    ],
    ['must support the feature number', peer({ feature: feature + 1 }), /^refuse: .*feature/],
    [
      'needs the same number of members',
      { peers: [outdated] },
      /^refuse: error validating.*lists 3, the cluster has 1.*member add/,
    ],
    [
      'needs its URLs in the list',
      { listedId: null },
      /^refuse: .*peer URLs http:\/\/m1; --initial-advertise-peer-urls/,
    ],
  ]);
});

describe('a requested rejoin without --auto-join', () => {
  const { feature } = FLAGS;
  const flags = { onlyJoins: true, request: REQUEST };
  const absent = { listedId: null, ...peer({ feature, members: [M2, M3] }) };
  examples({ flags, listedId: 1n, ...peer({ feature, members: [M2, M1] }) }, [
    ['joins once it has been added', {}, /^join: cluster 7 lists this member as 1/],
    ['waits for a running member', { peers: [report({})] }, /^wait: no running member/],
    ['must support the feature number', peer({ feature: feature + 1 }), /^refuse: .*feature/],
    ['waits to be added', absent, /^wait: .*member add m1 --peer-urls http:\/\/m1`/],
    [
      'waits to replace its predecessor, whatever its name',
      peer({ feature, members: [member(1, { name: 'old', hasStarted: true }), M2] }),
      /^wait: .*member replace m1 /,
    ],
    ['waits to replace a member with its name', { listedId: null }, /^wait: .*member replace m1 /],
  ]);

  test('needs an operator until it has been added', () => {
    expect(decide({ flags, ...absent })).toMatchObject({ needsOperator: true });
  });
});

describe('a request to continue', () => {
  const data = { incarnation: IDENTITY.incarnation, last: null };
  const request = { ...REQUEST, action: 'continue', data } as const;
  examples({ data: DATA, remains: CONTENTS, request }, [
    ['first copies the data', {}, /^prepare: .*copying the data/],
    ['is ignored for unreadable data', { remains: UNKNOWN }, /because the data cannot be read/],
    [
      'is ignored if a peer has one too',
      peer({ isForcing: true }),
      /because the members at http:\/\/m2 are about to continue from their own data/,
    ],
  ]);
});

test('a request to rejoin moves unusable data aside', () => {
  const request: RecoveryRequest = {
    ...REQUEST,
    data: { incarnation: 11n, last: null },
    accepted: ['no-quorum'],
  };
  const data = { type: 'unusable', problem: { cause: 'corrupt', message: 'torn' } } as const;
  expect(decide({ request, data, remains: UNKNOWN })).toMatchObject({ step: 'move' });
});

test('a first start reports that it waits for discovery', () => {
  const configured = { ...CONFIGURED, isComplete: false };
  expect(decide({ configured })).toMatchObject({ activity: 'waiting for discovery' });
});

describe('a restart', () => {
  const mixed = (point: Partial<MixedData['point']>): Changes => {
    const full = point && { contents: CONTENTS, loss: 'none' as const, hasPeers: true, ...point };
    return { data: { ...DATA, mixed: { evidence: 'e', problems: ['p', 'q'], point: full } } };
  };
  const swapped = { ...DATA, identity: { ...IDENTITY, memberId: 2n } };
  const copy = { joinRecord: { ...RECORD, isCopy: true }, flags: { backupUrl: 'b' } };
  const marked = { ...RECORD, unusable: { cause: 'corrupt', message: 'marked' } } as const;
  examples({ data: DATA, contents: CONTENTS }, [
    ['continues on its data', {}, /^continue: memory holds member 1 of cluster 7$/],
    [
      'continues without a join record',
      { joinRecord: null, flags: { autoJoin: AUTO_JOIN } },
      /^continue/,
    ],
    ['ignores a mark without --auto-join', { joinRecord: marked }, /^continue/],
    ['ignores --restore-from silently', { flags: { restore: RESTORE } }, /^continue: .*$/],
    [
      'reports an ignored restore target',
      { flags: { restore: { ...RESTORE, hasTarget: true } } },
      /\nwarning: not restoring.*recover restore/,
    ],
    [
      'refuses damaged data',
      { contents: { ...CONTENTS, damage: 'torn' } },
      /^refuse\(corrupt\): torn/,
    ],
    [
      "refuses another member's directory",
      { data: swapped },
      /^refuse\(other-member\): .*belongs to member 2 .*not to member 1/,
    ],
    [
      'accepts a member that has moved here',
      { data: swapped, contents: { ...CONTENTS, members: [M3, { ...M1, id: 2n }] } },
      /^continue/,
    ],
    [
      'accepts a member that the flags do not list',
      { data: swapped, listed: [M1, M3] },
      /^continue/,
    ],
    [
      'accepts a name that the flags do not list',
      { data: swapped, flags: { name: 'x' } },
      /^continue/,
    ],
    [
      'refuses to run twice',
      { twins: [report({ memberId: 1n })] },
      /^refuse\(running\): member 1 is already running.*another --name.*--backup-url/,
    ],
    [
      'takes a process without an ID at its old URL for itself',
      { twins: [report({})] },
      /^refuse\(running\)/,
    ],
    [
      'does not take one at an advertised URL for itself',
      { twins: [report({}, 'http://m1')] },
      /^continue/,
    ],
    [
      'ignores its ID in another cluster',
      { twins: [report({ memberId: 1n, clusterId: 8n })] },
      /^continue/,
    ],
    [
      'ignores itself in a dry run',
      { twins: [report({ memberId: 1n })], data: { ...DATA, isInUse: true } },
      /^continue/,
    ],
    [
      'ignores a twin of the only member',
      { twins: [report({ memberId: 1n })], contents: { ...CONTENTS, members: [M1] } },
      /^continue/,
    ],
    [
      'continues on a complete mixed directory',
      mixed({}),
      /^continue: .*\nwarning: .*which is complete.*\(e; p; q\).*member\.mixed-TIME/,
    ],
    [
      'reports the loss of the only member',
      mixed({ loss: 'certain', hasPeers: false }),
      /^continue: .*\n.*from index 20, and any later writes are lost/,
    ],
    [
      'refuses a loss that affects peers',
      mixed({ loss: 'certain' }),
      /^refuse\(rolled-back\): .*mixes two points.*lost votes.*recover continue/,
    ],
    [
      'can be forced after such a loss',
      { ...mixed({ loss: 'certain' }), flags: { force: true } },
      /^force/,
    ],
    [
      'refuses two incomplete versions',
      mixed(null),
      /^refuse\(rolled-back\): .*neither is complete \(p; q\).*restore a backup/,
    ],
    ['of a copy waits for the backup store', { ...copy, backups: UNKNOWN }, /^wait: timed out/],
    ['of a copy needs no backup store', { ...copy, flags: {}, backups: UNKNOWN }, /^continue/],
    [
      'of a copy refuses a damaged backup',
      { ...copy, backups: { isBackupUsed: false, point: { problem: 'x' } } },
      /^refuse: .*from a copy.*already in use/,
    ],
  ]);
});

describe('data below the required feature number', () => {
  const OLD = FEATURE_MIN - 1;
  const stored = (feature: number, heldFeature = 0) => ({
    ...CONTENTS,
    upgrade: { feature, heldFeature, reports: new Map() },
  });
  const never = (memberID: bigint, feature = FEATURE_MIN) => {
    const reports = new Map([[memberID, UpgradeReport.create({ memberID, feature })]]);
    return { contents: { ...CONTENTS, upgrade: { ...stored(OLD).upgrade, reports } } };
  };
  const held = { contents: stored(OLD, FEATURE_MIN) };
  const older = peer({ feature: OLD, isOlderRelease: true, hasLeader: true });
  const approved = { approvedFeature: FEATURE_MIN };
  const RUNNING =
    /^refuse: .*from 13 to 14.*an older release is running \(http:\/\/m2\)\. To upgrade, save/;
  const HELD = /^refuse: .*the upgrade is held.* with --finalize-upgrade=14 on each member/;
  const request = {
    ...REQUEST,
    action: 'continue',
    data: { incarnation: 11n, last: null },
  } as const;
  examples({ data: DATA, contents: stored(OLD) }, [
    [
      'starts if the peers are down',
      {},
      /^continue.*\nwarning: .*raised from 13 to 14: this cannot be undone/,
    ],
    ['starts beside this release', peer({ feature: OLD, isOlderRelease: false }), /^continue/],
    ['starts beside another cluster', peer({ clusterId: 8n, isOlderRelease: true }), /^continue/],
    ['is refused beside an older member', older, RUNNING],
    ['is refused beside an older member that waits', peer({ isOlderRelease: true }), RUNNING],
    ['is refused beside an older member despite the flag', { ...older, flags: approved }, RUNNING],
    ['is refused if it is held', held, HELD],
    [
      'names the flag beside an older member too',
      { ...held, ...older },
      /is running.*--finalize-upgrade=14/,
    ],
    [
      'is refused with the flag of an earlier upgrade',
      { ...held, flags: { approvedFeature: OLD } },
      HELD,
    ],
    [
      'is refused without automatic finalization',
      { flags: { finalizesManually: true } },
      /^refuse: .*is never/,
    ],
    [
      "is refused for a member's stored never",
      never(2n),
      /^refuse: .*is never, as stored by member m2\./,
    ],
    [
      "is not forced against a member's stored never",
      { ...never(2n), flags: { force: true } },
      /^refuse: .*is never/,
    ],
    ['starts with the flag despite a stored never', { ...never(2n), flags: approved }, /^continue/],
    ['ignores the never of a removed member', never(9n), /^continue/],
    ['ignores the never of an earlier upgrade', never(2n, OLD), /^continue/],
    ['starts with the flag although it is held', { ...held, flags: approved }, /^continue/],
    ['ignores a hold that has ended', { contents: stored(OLD, OLD) }, /^continue/],
    [
      'ignores its hold if the cluster was finalized meanwhile',
      { ...held, ...peer({ feature: FEATURE_MIN, isOlderRelease: true }) },
      /^continue/,
    ],
    ['is forced', { flags: { force: true } }, /^force.*\nwarning: .*raised from 13 to 14/],
    ['is not forced if it is held', { ...held, flags: { force: true } }, HELD],
    [
      'is not forced against a hold that a raise in the log may not have ended',
      {
        contents: { ...stored(FEATURE_MIN, FEATURE_MIN), clusterFeature: OLD },
        flags: { force: true },
      },
      HELD,
    ],
    [
      'finds the raise of a cluster that has a member which never started',
      { ...held, ...peer({ feature: 0, clusterFeature: FEATURE_MIN }) },
      /^continue/,
    ],
    ['does not continue alone if it is held', { request, remains: held.contents }, HELD],
  ]);

  examples({ flags: { onlyJoins: true }, listedId: 1n }, [
    ['is not joined while an older release serves it', older, RUNNING],
    [
      'is joined once the previous release has finalized it',
      peer({ feature: FEATURE_MIN, isOlderRelease: true, hasLeader: true }),
      /^join/,
    ],
  ]);

  const leader = {
    type: 'member',
    clusterId: CLUSTER,
    memberId: 2n,
    term: 2,
    isLeader: true,
    isOlderRelease: true,
  } as const;
  const reply = { ...leader, members: THREE, incarnations: [], decision: null };
  examples({ flags: { autoJoin: AUTO_JOIN }, contacts: [{ peerURLs: ['http://m2'], reply }] }, [
    ['is not joined automatically while an older release leads it', older, RUNNING],
    [
      "is not joined automatically without the older leader's number",
      { peers: [] },
      /^wait: the leader has not reported/,
    ],
    [
      'is joined automatically once it is finalized',
      peer({ feature: FEATURE_MIN, isOlderRelease: true }),
      /^join/,
    ],
  ]);

  test.each([
    [OLD, 'observe'],
    [FEATURE_MIN, 'continue'],
    [0, 'continue'],
  ])('at number %i, a restart that has not queried its peers decides to %s', (feature, type) => {
    const { peers: _peers, ...facts } = FACTS;
    expect(decideStart({ ...facts, data: DATA, contents: stored(feature) }).type).toBe(type);
  });
});

describe('--force-new-cluster', () => {
  const end = { clusterId: CLUSTER, index: 23, revision: 9 };
  const renamed = { name: 'copy', advertisePeerURLs: ['http://copy'] };
  const learner = member(2, { isLearner: true });
  examples({ data: DATA, contents: CONTENTS, flags: { force: true } }, [
    ['acts without a quorum', { listenedMs: 2_000 }, /^force: no quorum.*index 20$/],
    ['first waits for other members', { listenedMs: 1_999 }, /^wait: checking/],
    [
      'does not wait on the only member',
      { listenedMs: 0, contents: { ...CONTENTS, members: [M1] } },
      /^force/,
    ],
    [
      'is refused at once if there is a leader',
      { listenedMs: 0, peers: [report({}), report({ members: FIVE, hasLeader: true })] },
      /^refuse\(has-quorum\)/,
    ],
    [
      'is refused if this member completes a quorum',
      peer({}),
      /^refuse\(has-quorum\): .*quorum with the members that run at http:\/\/m2;.*memory\/member\/force-new-cluster/,
    ],
    [
      'does not count half of the voters as a quorum',
      peer({ members: FIVE.slice(0, 4) }),
      /^force/,
    ],
    ['does not count learners', peer({ members: [M1, learner, M3] }), /^force/],
    ['does not count another cluster', peer({ clusterId: 8n }), /^force/],
    [
      'is refused if a peer has later writes',
      peer({ members: FIVE, commitIndex: 21 }),
      /^refuse.*have writes that this one lacks/,
    ],
    ['acts if a peer has the same writes', peer({ members: FIVE, commitIndex: 20 }), /^force/],
    [
      'is refused if peers have it too',
      { peers: ['u3', 'u2'].map((url) => report({ isForcing: true }, url)) },
      /^refuse.*at u2, u3 have the flag too/,
    ],
    [
      'is refused for a removed member',
      { contents: { ...CONTENTS, members: [M2, M3] } },
      /^refuse: .*does not list its own member.*doctor/,
    ],
    ['stays refused', { forceRecord: 'refused' }, /^refuse\(has-quorum\): .*an earlier start/],
    [
      'waits for the operator after it has acted',
      { forceRecord: 'done\n' },
      /^wait: the flag has already taken effect.*delete memory/,
    ],
    [
      'is ignored after it has acted, on the only voter',
      { forceRecord: 'done', contents: { ...CONTENTS, members: [M1, learner] } },
      /^continue: .*\nwarning: .*already taken effect: remove the flag/,
    ],
    [
      'acts again to skip another entry',
      { forceRecord: 'done 5', flags: { skipEntry: '6' } },
      /^force/,
    ],
    [
      'does not act again for the same entry',
      { forceRecord: 'done 5', flags: { skipEntry: '5' } },
      /^wait/,
    ],
    ['does not act again once the entry is not named', { forceRecord: 'done 5' }, /^wait/],
    [
      'reports a later backup',
      { backupEnd: end },
      /\nwarning: the backup has 3 log entries.*revision 9: to keep/,
    ],
    [
      'reports an unreadable backup',
      { backupEnd: UNKNOWN },
      /\nwarning: .*unreadable: timed out: compare/,
    ],
    ['does not report an equal backup', { backupEnd: { ...end, index: 20 } }, /^force: .*$/],
    [
      "does not report another cluster's backup",
      { backupEnd: { ...end, clusterId: 8n } },
      /^force: .*$/,
    ],
    [
      'starts a renamed copy as a separate cluster',
      { flags: renamed },
      /^copy: .*member m1\nwarning: .*same cluster ID/,
    ],
    [
      'makes no copy once it is spent',
      { flags: renamed, forceRecord: 'done' },
      /^wait: .*moved, remove the flag.*copy, delete/,
    ],
    [
      'lets a member move with the spent flag',
      {
        flags: renamed,
        forceRecord: 'done',
        ...peer({ hasLeader: true, members: [{ ...M1, peerURLs: ['http://copy'] }, M2] }),
      },
      /^continue/,
    ],
    ['makes no copy under the same name', { flags: { ...renamed, name: 'm1' } }, /^force/],
    ['makes no copy at a listed URL', { flags: { name: 'copy' } }, /^force/],
    [
      'makes no copy of a member without a name',
      { flags: renamed, contents: { ...CONTENTS, members: [M2, { ...M1, name: '' }] } },
      /^force/,
    ],
  ]);
});

describe('--auto-join', () => {
  const empty = (n: number, fields: object = {}): JoinReply => {
    const ids = { clusterId: CLUSTER, memberId: BigInt(n), incarnation: BigInt(n) };
    return { type: 'empty', ...ids, restores: false, ...fields };
  };
  const status = (fields: Partial<MemberStatus> = {}): JoinReply => {
    const ids = { clusterId: CLUSTER, memberId: 2n, term: 2, incarnations: [], decision: null };
    return { type: 'member', ...ids, isLeader: true, members: THREE, ...fields };
  };
  const round = (...replies: JoinReply[]) =>
    replies.map((reply, i) => ({ peerURLs: [`http://m${i + 2}`], reply }));
  const contacts = (...replies: JoinReply[]): Changes => ({ contacts: round(...replies) });
  const ALL_EMPTY = round(empty(2), empty(3));
  const flags = { autoJoin: AUTO_JOIN };
  const unusable = (cause: UnusableData['cause']): Changes => ({
    data: { type: 'unusable', problem: { cause, message: cause } },
    remains: CONTENTS,
  });
  const decision: BootstrapDecision = {
    clusterId: CLUSTER,
    members: THREE.map(({ id, peerURLs }) => ({ id, peerURLs, incarnation: 10n + id })),
    restorePoint: null,
    restoreFlags: 'no --restore-from',
  };
  const decided = (fields: Partial<BootstrapDecision>): Changes =>
    contacts({ type: 'bootstrapping', decision: { ...decision, ...fields } });
  const stored = (fields: object): Changes => ({
    contacts: [],
    joinRecord: {
      ...RECORD,
      decision,
      flagsDigest: flagsDigest({ ...FLAGS, ...flags }),
      ...fields,
    },
  });

  describe('without a running member', () => {
    examples({ flags, contacts: ALL_EMPTY, confirmation: ALL_EMPTY }, [
      ['bootstraps after two equal rounds', { listenedMs: 3_000 }, /^bootstrap/],
      [
        'first listens for announcements',
        { listenedMs: 2_999 },
        /^wait: all initial members are empty; checking/,
      ],
      [
        'waits if one member was wiped between the rounds',
        { confirmation: round(empty(2), empty(3, { incarnation: 9n })) },
        /^wait: .*checking/,
      ],
      [
        'leaves the decision to the lowest ID',
        {
          configured: { ...CONFIGURED, members: [M1, M2, member(3, { id: 0n })] },
          ...contacts(empty(2), empty(3, { memberId: 0n })),
        },
        /^wait: .*at http:\/\/m3 will bootstrap/,
      ],
      [
        'names each member with other IDs',
        contacts(empty(2, { clusterId: 8n }), empty(4)),
        /^wait: .*m2: it has a different --initial-cluster; .*m3: it has a different/,
      ],
      [
        'names a member that restores',
        contacts(empty(2, { restores: true })),
        /^wait: .*only one of the two has --restore-from.*; .*m3: it has one of this member's peer URLs/,
      ],
      [
        'does not join a cluster that is not named',
        contacts(status({ clusterId: 8n })),
        /^wait: .*belongs to cluster 8, which/,
      ],
      ['waits for discovery', { configured: UNKNOWN }, /^wait: discovery failed: timed out/],
      [
        'waits for all registrations',
        { configured: { ...CONFIGURED, isComplete: false } },
        /^wait: .*"m1" has not discovered all/,
      ],
      [
        'does not bootstrap a member that only joins',
        { flags: { onlyJoins: true } },
        /^wait: .*state existing; no running member was found; http:\/\/m2: it has no data; http/,
      ],
      ['does not bootstrap beside survivors', { survivors: [['u']] }, /^wait: .*includes u, which/],
      [
        'does not bootstrap over unusable data',
        unusable('corrupt'),
        /^wait: .*unusable \(corrupt\)/,
      ],
      [
        'does not bootstrap under a used token',
        { configured: { ...CONFIGURED, publishedId: 9n } },
        /^wait: .*existing cluster 9.*mount it.*use a new token/,
      ],
      ["follows a peer's decision", decided({}), /^bootstrap: .*$/],
      [
        'follows a decision that lacks the restore flags',
        decided({ restoreFlags: undefined }),
        /^bootstrap: .*$/,
      ],
      [
        'does not follow one with other flags',
        decided({ restoreFlags: 'x' }),
        /^wait: .*started with x, but this one has no --restore-from.*same flags/,
      ],
      [
        'does not follow a restore without the flag',
        decided({ restoreFlags: undefined, restorePoint: 'p' }),
        /^wait: .*started with --restore-from,/,
      ],
      [
        'does not follow a decision for its clone',
        decided({
          members: [
            { ...M1, incarnation: 5n },
            { ...M2, incarnation: 11n },
          ],
        }),
        /^wait/,
      ],
      [
        'follows a decision that lists it at other URLs',
        decided({ members: [{ id: 1n, peerURLs: ['http://old'], incarnation: 11n }] }),
        /^bootstrap/,
      ],
      ['follows its stored decision', stored({}), /^bootstrap/],
      ['follows one without a digest', stored({ flagsDigest: undefined }), /^bootstrap/],
      [
        'discards it if the token has changed',
        { ...stored({}), flags: { autoJoin: AUTO_JOIN, joinToken: 'u' } },
        /^wait/,
      ],
      [
        'discards it if the members have changed',
        { ...stored({}), flags: { initialCluster: [M1, M2, member(4)] } },
        /^wait/,
      ],
      [
        'discards one that only it can have followed',
        stored({ decision: { ...decision, members: decision.members.slice(0, 1) } }),
        /^wait/,
      ],
    ]);
  });

  describe('advice', () => {
    const silent = contacts({ type: 'unreachable', error: 'timed out' });
    const adviceOf = (changes: Changes): string | undefined =>
      (decide({ ...silent, ...changes, flags: { ...flags, ...changes.flags } }) as Plan).advice;

    test('for a member that only joins names --initial-cluster only if that is its source', () => {
      const onlyJoins = { flags: { onlyJoins: true } };
      expect(adviceOf(onlyJoins)).toMatch(/--initial-cluster/);
      const configured = { ...CONFIGURED, source: 'token' } as const;
      expect(adviceOf({ ...onlyJoins, configured })).toBeUndefined();
    });

    test('for a bootstrap is withheld if a member has been found elsewhere', () => {
      expect(adviceOf({})).toMatch(/^start "m2" at/);
      expect(adviceOf({ survivors: [['u']] })).toBeUndefined();
    });
  });

  test('a wiped member with a restore target waits for the operator for 45 seconds', () => {
    const restore = { ...RESTORE, hasTarget: true, options: '--restore-to-revision 5' };
    const other = status({ clusterId: 8n, isLeader: false, createdWith: 'x' });
    const after = (elapsedMs: number): Decision =>
      decide({ flags: { ...flags, restore }, ...contacts(status()), elapsedMs });
    expect(after(44_999)).toMatchObject({ type: 'wait', needsOperator: true });
    expect(after(45_000)).toMatchObject({ type: 'join' });
    expect(joinedClusterCreatedWith({ ...FACTS, contacts: round(other) }, CLUSTER)).toBeUndefined();
  });

  describe('with a running member', () => {
    const follower = (fields: Partial<MemberStatus>) => status({ isLeader: false, ...fields });
    const withoutM1 = contacts(status({ members: [M2, M3] }));
    const removed = { ...unusable('removed'), ...withoutM1 };
    examples({ flags, ...contacts(status()) }, [
      ['joins through the leader', {}, /^join: memory is empty; requesting admission to cluster 7/],
      [
        'joins beside connected members',
        contacts(status({ members: [M1, member(3, { isConnected: true })] })),
        /^join/,
      ],
      [
        'replaces corrupt data',
        { ...unusable('corrupt'), ...withoutM1 },
        /^replace: corrupt; requesting/,
      ],
      [
        'keeps data whose position is unknown',
        { ...unusable('corrupt'), remains: UNKNOWN },
        /^refuse\(corrupt\): corrupt; timed out/,
      ],
      ['stays removed', removed, /^refuse\(removed\)/],
      [
        'rejoins after a removal on request',
        { ...removed, flags: { autoJoin: { ...AUTO_JOIN, rejoinsAfterRemoval: true } } },
        /^replace/,
      ],
      [
        'rejoins as a standby that the leader awaits',
        {
          ...removed,
          ...contacts(status({ members: [M2, M3], awaitsStandby: true })),
          flags: { standby: true },
        },
        /^replace/,
      ],
      ['completes a rejoin that it has begun', { ...removed, hasApplied: true }, /^replace/],
      ['replaces a copy from before its replacement', unusable('removed'), /^replace/],
      [
        'first queries all survivors',
        { survivors: [['http://m2'], ['u']] },
        /^wait: checking which/,
      ],
      [
        'waits for a leader',
        contacts(follower({}), { type: 'unsupported' }),
        /^wait: cluster 7 exists, but has no reachable leader.*quorum; http:\/\/m3: it runs without/,
      ],
      [
        'waits while the leader replays its log',
        contacts(status({ members: [] })),
        /^wait: .*no reachable leader/,
      ],
      [
        'waits while there are two leaders',
        contacts(status(), status({ memberId: 3n })),
        /^wait: several members are leaders/,
      ],
      [
        'waits while there are two clusters',
        { ...contacts(status(), follower({ clusterId: 8n })), namedClusters: [7n, 8n] },
        /^wait: .*different clusters \(7, 8\)/,
      ],
      [
        'needs the flag on every member',
        contacts(status(), { type: 'unsupported' }),
        /^wait: every member must have --auto-join; http:\/\/m3/,
      ],
      [
        'ignores a process that is not a member',
        contacts(status({ members: [M1, M2] }), { type: 'unsupported' }),
        /^join/,
      ],
      [
        "does not take another member's URL",
        { flags: { name: 'x' } },
        /^wait: member 1 has the same peer URL/,
      ],
      [
        'does not replace a voter as a standby',
        { flags: { standby: true } },
        /^wait: a standby does not replace.*--standby/,
      ],
      ['joins as a new standby', { ...withoutM1, flags: { standby: true } }, /^join/],
      [
        'does not replace a member that responds',
        contacts(status(), follower({ memberId: 1n })),
        /^wait: .*is running/,
      ],
      [
        'does not replace one that a follower reaches',
        contacts(status(), follower({ members: [M2, member(1, { isConnected: true })] })),
        /^wait: .*is running/,
      ],
    ]);
  });
});

test.each([
  ['is the only member', 1, '', '7-0000abcd'],
  ['lists other members, as after an older copy was written back', 3, '', undefined],
  ['is to skip another entry', 1, '9-0000abcd', undefined],
])('a member that has skipped an entry, and %s', (_name, count, skipEntry, expected) => {
  const self = { name: 'm1', advertisePeerURLs: [], initialCluster: [] };
  const flags = { ...START_FLAGS, ...self, skipEntry };
  const joinRecord = { ...newJoinRecord(0n), skippedEntry: '7-0000abcd' };
  const contents = { ...CONTENTS, members: CONTENTS.members.slice(0, count) };
  expect(entryToSkipAgain({ flags, joinRecord }, contents)).toBe(expected);
});
