/**
 * Enumerates the facts, and checks the invariants of `decideStart` on every combination. A fact is
 * varied when the function requests it, so a plan that lacks a fact in `facts` has not considered it.
 */
import { START_FLAGS } from '@conclave/testkit';
import type { ContactReply, JoinReply, MemberStatus } from '../formats/join-messages.js';
import { newJoinRecord } from '../formats/join-record.js';
import type { Contents } from './contents.js';
import { decideStart } from './decide.js';
import {
  type DataFacts,
  type Observations,
  type PeerReport,
  type StartFacts,
  type StartFlags,
  isUnknown,
  reportsOf,
} from './facts.js';
import { sharesUrl } from './join-rule.js';
import type { Plan } from './plan.js';

const [CLUSTER, OTHER_CLUSTER] = [7n, 8n];
const member = (n: number) => ({
  id: BigInt(n),
  name: `m${n}`,
  peerURLs: [`http://m${n}`],
  clientURLs: [],
  isLearner: false,
});
const THREE = [1, 2, 3].map(member);
const UNKNOWN = { unknown: 'timed out' };
const CONTENTS: Contents = {
  lastIndex: 20,
  lastTerm: 2,
  epochs: [],
  members: THREE,
  committed: { index: 19, term: 0, id: 5 },
  damage: null,
};
const IDENTITY = { clusterId: CLUSTER, memberId: 1n, incarnation: 11n };
const mixed = (loss: 'none' | 'unknown' | 'certain', hasPeers: boolean) => ({
  evidence: 'CURRENT is older',
  problems: [],
  point: { contents: CONTENTS, loss, hasPeers },
});

const DATA: readonly DataFacts[] = [
  { type: 'empty' },
  { type: 'unavailable', message: 'not mounted', code: 'no-wal' },
  { type: 'etcd', refusal: null },
  { type: 'etcd', refusal: 'etcd has run on it' },
  ...(['corrupt', 'rolled-back', 'removed'] as const).map(
    (cause) => ({ type: 'unusable', problem: { cause, message: cause } }) as const,
  ),
  ...[
    null,
    { evidence: 'CURRENT is older', problems: ['damaged'], point: null },
    ...(['none', 'unknown', 'certain'] as const).flatMap((l) => [mixed(l, true), mixed(l, false)]),
  ].map((one) => ({ type: 'member', identity: IDENTITY, mixed: one }) as const),
  { type: 'member', identity: { ...IDENTITY, memberId: 2n }, mixed: null },
];

const RESTORE = { url: 'backup', isBackupUrl: true, hasTarget: false, options: '' };
const TO_5 = '--restore-to-revision 5';
const FLAGS: readonly (readonly Partial<StartFlags>[])[] = [
  [{}, { autoJoin: { rejoinsAfterRemoval: false } }],
  [{}, { force: true }],
  [{}, { onlyJoins: true }],
  [{}, { tokenKind: 'custom' }, { tokenKind: 'discovery' }],
  [{}, { name: 'copy', advertisePeerURLs: ['http://copy'] }],
  [
    {},
    { backupUrl: 'backup' },
    { backupUrl: 'backup', restore: RESTORE },
    { backupUrl: 'backup', restore: { ...RESTORE, url: 'other', isBackupUrl: false } },
    { backupUrl: 'backup', restore: { ...RESTORE, hasTarget: true, options: TO_5 } },
  ],
];

const started = THREE.map((one) => ({ ...one, hasStarted: true }));
const REPORTS: readonly (PeerReport | typeof UNKNOWN)[] = [
  UNKNOWN,
  { clusterId: CLUSTER, members: THREE, feature: 0 },
  { clusterId: CLUSTER, members: THREE, feature: 10 },
  { clusterId: CLUSTER, members: started, feature: 10, hasLeader: true },
  { clusterId: CLUSTER, members: [...started, member(4), member(5)], isForcing: true },
  { clusterId: CLUSTER, members: [...started, member(4), member(5)], commitIndex: 21 },
  {
    clusterId: OTHER_CLUSTER,
    members: started.map((m) => ({ ...m, id: m.id + 10n })),
    feature: 10,
  },
];

function status(isLeader: boolean, isConnected: boolean, clusterId = CLUSTER): MemberStatus {
  const members = THREE.map((one) => ({ ...one, isConnected, isPermanentLearner: false }));
  return {
    type: 'member',
    clusterId,
    memberId: 2n,
    term: 2,
    isLeader,
    members,
    incarnations: [],
    decision: null,
  };
}

function contactsWith(flags: StartFlags): ContactReply[][] {
  const restoreFlags = flags.restore
    ? `--restore-from ${flags.restore.options}`.trim()
    : 'no --restore-from';
  const replies = (id: bigint): JoinReply[] => {
    const ids = { clusterId: CLUSTER, memberId: id, incarnation: 10n * id };
    const empty = {
      type: 'empty',
      ...ids,
      restores: flags.restore !== null,
      restoreFlags,
    } as const;
    return [
      empty,
      { ...empty, restoreFlags: 'other flags' },
      { type: 'unreachable', error: 'down' },
    ];
  };
  const members = [1n, 2n, 3n].map((id) => ({
    id,
    peerURLs: [],
    incarnation: id === 1n ? 11n : id,
  }));
  const decision = {
    clusterId: CLUSTER,
    members,
    restorePoint: 'p',
    restoreFlags: '--restore-from',
  };
  const second: JoinReply[] = [
    ...replies(2n),
    { type: 'unsupported' },
    { type: 'bootstrapping', decision },
    status(true, false),
    status(true, true),
    status(false, false),
    status(true, false, OTHER_CLUSTER),
  ];
  return second.flatMap((a) =>
    replies(3n).map((b) => [a, b].map((reply, i) => ({ peerURLs: [`http://m${i + 2}`], reply }))),
  );
}

const VALUES: { [K in keyof Observations]: (flags: StartFlags) => readonly Observations[K][] } = {
  contents: () => [
    CONTENTS,
    { ...CONTENTS, members: [member(1)] },
    { ...CONTENTS, members: [] },
    { ...CONTENTS, damage: 'torn' },
  ],
  remains: () => [{ ...CONTENTS, damage: 'torn' }, UNKNOWN],
  twins: () =>
    [UNKNOWN, { clusterId: CLUSTER, memberId: 1n, members: THREE }].map((report) => [
      { url: 'http://m1', report },
    ]),
  peers: () => REPORTS.map((report) => [{ url: 'http://m2', report }]),
  configured: () => {
    const listed = { members: THREE, clusterId: CLUSTER, isComplete: true };
    const alone = { ...listed, members: [member(1)] };
    return [
      listed,
      alone,
      { ...listed, isComplete: false },
      { ...listed, publishedId: 9n },
      UNKNOWN,
    ];
  },
  listedId: () => [1n, null],
  contacts: contactsWith,
  confirmation: contactsWith,
  backups: ({ backupUrl, restore }) => [
    UNKNOWN,
    ...(backupUrl === '' ? [false] : [false, true]).flatMap((isBackupUsed) => {
      const isUsed =
        restore === null ? [false] : restore.isBackupUrl ? [isBackupUsed] : [false, true];
      const points = isUsed.flatMap((used) => (used ? ['p', { problem: 'ambiguous' }] : [null]));
      const marked = restore?.isBackupUrl && !isBackupUsed ? [{ isMarkedNew: true }] : [];
      return [{}, ...marked].flatMap((mark) =>
        points.map((point) => ({ isBackupUsed, point, ...mark })),
      );
    }),
  ],
  backupEnd: () => [
    null,
    UNKNOWN,
    ...[20, 30].map((index) => ({ clusterId: CLUSTER, index, revision: 9 })),
  ],
};

/** As in `Contacts`, a contact that runs in the configured cluster without being listed is a survivor. */
function withSurvivors(facts: StartFacts): StartFacts {
  const { configured, contacts = [], survivors } = facts;
  if (configured === undefined || isUnknown(configured) || survivors.length > 0) return facts;
  const unlisted = contacts.filter(
    ({ peerURLs, reply }) =>
      reply.type === 'member' &&
      reply.clusterId === configured.clusterId &&
      !configured.members.some((one) => sharesUrl(one.peerURLs, peerURLs)),
  );
  return { ...facts, survivors: unlisted.map(({ peerURLs }) => peerURLs) };
}

function* explore(facts: StartFacts): Generator<readonly [StartFacts, Plan]> {
  const decision = decideStart(facts);
  if (decision.type !== 'observe') return yield [facts, decision];
  if (decision.fact in facts) throw new Error(`${decision.fact} was requested twice`);
  for (const value of VALUES[decision.fact](facts.flags)) {
    const next = { ...facts, [decision.fact]: value };
    yield* explore(decision.fact === 'contacts' ? withSurvivors(next) : next);
  }
}

function* rows(): Generator<readonly [StartFacts, Plan]> {
  const base = {
    ...START_FLAGS,
    name: 'm1',
    advertisePeerURLs: ['http://m1'],
    initialCluster: THREE,
  };
  const allFlags = FLAGS.reduce<StartFlags[]>(
    (all, variants) =>
      all.flatMap((flags) => variants.map((variant) => ({ ...flags, ...variant }))),
    [base],
  );
  const record = newJoinRecord(11n);
  const marked = { ...record, unusable: { cause: 'corrupt', message: 'marked' } } as const;
  const fixed = {
    listed: THREE,
    namedClusters: [CLUSTER],
    hasApplied: false,
    namesakeAbsentMs: 0,
    elapsedMs: 60_000,
  };
  for (const flags of allFlags) {
    for (const data of DATA) {
      const hasMember = data.type === 'member' || data.type === 'unusable';
      const records = (flags.force && hasMember ? [null, 'done', 'refused'] : [null]).flatMap(
        (forceRecord) =>
          (data.type === 'member' && !data.mixed ? [record, marked] : [record]).map(
            (joinRecord) => ({ forceRecord, joinRecord }),
          ),
      );
      const waits = [{ listenedMs: 9_000, survivors: [] }];
      const early = [
        { listenedMs: 0, survivors: [] },
        { listenedMs: 9_000, survivors: [['http://m9']] },
      ];
      for (const stored of records) {
        for (const wait of data.type === 'empty' || flags.force ? [...waits, ...early] : waits) {
          yield* explore({ ...fixed, ...stored, ...wait, flags, data });
        }
      }
    }
  }
}

type Invariant = (facts: StartFacts, plan: Plan) => boolean;

const creates = ({ type }: Plan): boolean => type === 'bootstrap' || type === 'restore';
const runsOnData = ({ type }: Plan): boolean => ['continue', 'force', 'copy'].includes(type);
const starts = ({ type }: Plan): boolean => type !== 'wait' && type !== 'refuse';
const mentions = ({ reason, warnings = [] }: Plan, text: string): boolean =>
  [reason, ...warnings.map(({ message }) => message)].some((line) => line.includes(text));
const isLeading = ({ contacts }: StartFacts, plan: Plan): boolean =>
  creates(plan) && !contacts?.some(({ reply }) => reply.type === 'bootstrapping');
const contentsOf = ({ data, contents }: StartFacts): Contents | undefined =>
  (data.type === 'member' && data.mixed?.point?.contents) || contents;

/** Each invariant has the form "if this holds, then so does that". */
const INVARIANTS: Record<string, readonly [Invariant, Invariant]> = {
  'only an empty directory gets new data without being moved aside': [
    (_, plan) => creates(plan) || plan.type === 'join',
    ({ data }) => data.type === 'empty',
  ],
  'a cluster is created only after its backups were read, and never without their data': [
    isLeading,
    ({ backups, flags }, plan) =>
      backups !== undefined &&
      !isUnknown(backups) &&
      (!backups.isBackupUsed || (plan.type === 'restore' && flags.restore?.isBackupUrl === true)),
  ],
  'all initial members were empty with the same flags in two rounds': [
    isLeading,
    ({ contacts, confirmation, survivors, listenedMs, configured }) =>
      survivors.length === 0 &&
      listenedMs >= 3_000 &&
      [contacts, confirmation].every((round) =>
        round?.every(({ reply }) =>
          configured && 'members' in configured && configured.members.length === 1
            ? round === confirmation || reply.type !== 'member' || reply.clusterId !== CLUSTER
            : reply.type === 'empty' && reply.restoreFlags !== 'other flags',
        ),
      ),
  ],
  'an empty cluster is not created under a token that a cluster has published to': [
    (_, plan) => plan.type === 'bootstrap',
    ({ configured }) => !('publishedId' in (configured ?? {})),
  ],
  'a new token is not mistaken for a wiped directory': [
    ({ flags, peers = [] }) =>
      flags.tokenKind === 'custom' && reportsOf(peers)[0]?.clusterId === OTHER_CLUSTER,
    (_, plan) => !mentions(plan, 'wiped'),
  ],
  'an empty directory never takes the ID of a member that has run': [
    (_, plan) => plan.type === 'join' && 'memberId' in plan,
    ({ peers = [] }) =>
      reportsOf(peers).every(({ members }) => !members.some((m) => m.id === 1n && m.hasStarted)),
  ],
  'only data that lists its own member is forced': [
    (_, plan) => plan.type === 'force',
    (facts) => contentsOf(facts)?.members.length !== 0,
  ],
  'an unavailable directory is refused': [
    ({ data }) => data.type === 'unavailable',
    (_, plan) => plan.type === 'refuse',
  ],
  'data is replaced only through a leader, which receives its committed position': [
    (_, plan) => plan.type === 'replace',
    ({ flags }, plan) =>
      flags.autoJoin !== null &&
      'leader' in plan &&
      plan.leader.clusterId === CLUSTER &&
      (plan.replaced?.cause === 'removed' || plan.replaced?.committed?.index === 19),
  ],
  'a connected member is never displaced': [
    (_, plan) => 'leader' in plan,
    (_, plan) => 'leader' in plan && plan.predecessor?.isConnected !== true,
  ],
  'a member runs only on intact data that it has read': [
    (_, plan) => runsOnData(plan),
    (facts) => contentsOf(facts)?.damage === null,
  ],
  'a member with peers that has lost votes does not continue with them': [
    ({ data }) =>
      data.type === 'member' && data.mixed?.point?.loss === 'certain' && data.mixed.point.hasPeers,
    (_, plan) => plan.type !== 'continue',
  ],
  'a mixed directory is reported': [
    ({ data }, plan) => data.type === 'member' && data.mixed !== null && runsOnData(plan),
    (_, plan) => mentions(plan, 'mixes two points in time'),
  ],
  'no member starts while a process with its identity runs': [
    (facts, plan) =>
      runsOnData(plan) && plan.type !== 'copy' && (contentsOf(facts)?.members.length ?? 0) > 1,
    ({ twins, data }) =>
      twins !== undefined &&
      reportsOf(twins).every(
        ({ memberId }) => memberId !== ('identity' in data && data.identity.memberId),
      ),
  ],
  'a copy shares no name, URL, backup or token with the original': [
    (_, plan) => plan.type === 'copy',
    ({ flags, backups }) =>
      flags.force &&
      flags.name === 'copy' &&
      flags.tokenKind !== 'discovery' &&
      backups !== undefined &&
      !isUnknown(backups) &&
      !backups.isBackupUsed,
  ],
  'forcing needs a new flag, and no running member of the cluster with a claim': [
    ({ data }, plan) =>
      plan.type === 'force' && 'identity' in data && data.identity.memberId === 1n,
    ({ flags, forceRecord, peers }) =>
      flags.force &&
      forceRecord === null &&
      peers !== undefined &&
      reportsOf(peers).every(({ clusterId }) => clusterId !== CLUSTER),
  ],
  'forcing reports a backup that is later or unreadable': [
    ({ backupEnd: end }, plan) =>
      plan.type === 'force' && end !== null && (isUnknown(end) || end?.index !== 20),
    (_, plan) => mentions(plan, 'the backup'),
  ],
  '--force-new-cluster is obeyed or refused': [
    ({ flags }, plan) => flags.force && starts(plan) && plan.type !== 'convert',
    (_, plan) =>
      ['force', 'copy'].includes(plan.type) || mentions(plan, 'refusing --force-new-cluster'),
  ],
  'a restore target is obeyed or refused': [
    ({ flags }, plan) => flags.restore?.hasTarget === true && starts(plan),
    (_, plan) =>
      plan.type === 'restore'
        ? (plan.decision?.restoreFlags ?? TO_5).includes(TO_5)
        : mentions(plan, `not restoring with ${TO_5}`),
  ],
  'with --restore-from, an empty cluster is created only at a location that is marked as new': [
    (facts, plan) =>
      isLeading(facts, plan) && facts.flags.restore !== null && plan.type === 'bootstrap',
    ({ backups }) => backups !== undefined && !isUnknown(backups) && backups.isMarkedNew === true,
  ],
};

const violations = new Map<string, unknown>();
const covered = new Set<string>();
const plans = new Set<string>();

beforeAll(() => {
  const all = Object.entries(INVARIANTS);
  for (const [facts, plan] of rows()) {
    plans.add(plan.type);
    for (const [name, [applies, holds]] of all) {
      if (!applies(facts, plan)) continue;
      covered.add(name);
      if (!holds(facts, plan) && !violations.has(name)) violations.set(name, { facts, plan });
    }
  }
});

test.each(Object.keys(INVARIANTS))('%s', (name) => {
  expect([covered.has(name), violations.get(name)]).toEqual([true, undefined]);
});

test('every kind of plan occurs', () => {
  expect([...plans].sort().join()).toBe(
    'bootstrap,continue,convert,copy,force,join,refuse,replace,restore,wait',
  );
});
