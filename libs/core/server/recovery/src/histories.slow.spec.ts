// Checks the three deciders against generated histories. `SEED` selects the first seed, and `RUNS` their number.
import { Random } from '@conclave/base';
import { START_FLAGS, testSeed } from '@conclave/testkit';
import { RECOVERY_ACTIONS, type RecoveryAction, type Risk } from './formats/recovery-request.js';
import { decideStart } from './member/decide.js';
import type { Decision } from './member/plan.js';
import { type DataCopy, copyOfSummary } from './model/data-copy.js';
import { type Relation, isSameCluster, relationOf, lostEntries } from './model/timelines.js';
import { type Assessment, assessRecovery } from './operator/assess-recovery.js';
import {
  ClusterHistory,
  type Disk,
  type HostWithData,
  commonLength,
  hasEpochs,
  lastEntry,
} from '../jest/cluster-history.js';
import { HistoryGateway, TICK_MS } from '../jest/history-gateway.js';
import { type Site, startEmptyHosts } from '../jest/history-start.js';
import {
  archiveCopyOf,
  contentsOf,
  memberCopyOf,
  peerReplyOf,
  replayedCopyOf,
  summaryOf,
  surveyAt,
} from '../jest/history-views.js';

const RUNS = Number(process.env['RUNS'] ?? 300);
const STEPS = 12;
/** Longer than all waits of a gateway in a row. */
const SETTLED_TICKS = 35_000 / TICK_MS;
/** The timeout of the served leader and the wait for a first epoch, with a margin. */
const UNREPORTED_MS_MAX = 25_000;

/** Returns a description of the first violation in one history. */
type Property = (history: ClusterHistory, random: Random) => string | undefined;

function check(property: Property): void {
  const first = testSeed(process.env);
  const failures: string[] = [];
  for (let seed = first; seed < first + RUNS; seed++) {
    const random = new Random(seed);
    const history = new ClusterHistory(random);
    const violation = property(history, random);
    if (violation) failures.push(`SEED=${seed}: ${violation}, after ${history.steps.join(', ')}`);
  }
  const shortest = failures.toSorted((a, b) => a.length - b.length).slice(0, 5);
  expect({ count: failures.length, shortest }).toEqual({ count: 0, shortest: [] });
}

function afterEachStep(find: (history: ClusterHistory) => string | undefined): Property {
  return (history, random) => {
    for (let step = 0; step < STEPS; step++) {
      history.step();
      for (let ticks = 1 + random.below(30); ticks > 0; ticks--) history.tick();
      const violation = find(history);
      if (violation !== undefined) return violation;
    }
    return undefined;
  };
}

function trueRelation(a: Disk, b: Disk): Relation {
  const [isBehind, isAhead] = [b, a].map(({ commitIndex }) => commonLength(a, b) < commitIndex);
  if (isBehind) return isAhead ? 'fork' : 'ancestor';
  return isAhead ? 'descendant' : 'equal';
}

const applied = (disk: Disk): Disk => ({ ...disk, log: disk.log.slice(0, disk.commitIndex) });

function findWrongRelation({ withData, backup }: ClusterHistory): string | undefined {
  const views: Record<string, (host: HostWithData) => [DataCopy, Disk]> = {
    command: (host) => [memberCopyOf(host), host.disk],
    gateway: ({ disk }) => [copyOfSummary(summaryOf(disk)), applied(disk)],
  };
  for (const [decider, view] of Object.entries(views)) {
    const seen = withData.map(view);
    if (decider === 'command' && backup !== null)
      seen.push(
        [archiveCopyOf(backup), applied(backup)],
        [replayedCopyOf(backup), applied(backup)],
      );
    for (const [[a, diskA], [b, diskB]] of seen.flatMap((x) => seen.map((y) => [x, y] as const))) {
      const [found, truth] = [relationOf(a, b), trueRelation(diskA, diskB)];
      if (found !== 'unknown' && found !== truth)
        return `the ${decider} finds ${found}, not ${truth}`;
      const shared = commonLength(diskA, diskB);
      const sharesEpoch = hasEpochs({ ...diskA, log: diskA.log.slice(0, shared) });
      if (a.type === 'summary' && isSameCluster(a, b) === (sharesEpoch ? 'no' : 'yes'))
        return `the ${decider} mistakes the cluster`;
      const lost = lostEntries(a, b);
      const first = typeof lost === 'object' ? lost.first : lost === 'none' ? Infinity : 0;
      if (
        found !== 'unknown' &&
        hasEpochs(diskA) &&
        hasEpochs(diskB) &&
        shared < diskB.log.length &&
        first > shared + 1
      )
        return `the ${decider} overlooks the loss of entry ${shared + 1}`;
    }
  }
  return undefined;
}

function assess(history: ClusterHistory, host: HostWithData, action: RecoveryAction): Assessment {
  const point = history.backup && replayedCopyOf(history.backup);
  return assessRecovery({
    action,
    survey: surveyAt(history, host),
    name: host.name,
    peerURLs: [host.url],
    own: memberCopyOf(host),
    source: { isLatest: true, point, isRepeated: false },
  });
}

function startWith(
  { running }: ClusterHistory,
  { name, url, disk }: HostWithData,
  action: RecoveryAction,
  accepted: readonly Risk[],
): Decision {
  const remains = contentsOf(disk);
  const data = {
    incarnation: disk.incarnation,
    last: { index: remains.lastIndex, term: remains.lastTerm },
  };
  const options = { members: [], revisionGap: 'on', skipEntry: '', point: null } as const;
  return decideStart({
    flags: { ...START_FLAGS, name, advertisePeerURLs: [url], initialCluster: [] },
    request: { action, name, peerURLs: [url], createdMs: 0, data, accepted, ...options },
    data: { type: 'member', identity: disk, mixed: null },
    remains,
    peers: running.map(peerReplyOf),
    twins: [],
    listed: [],
    joinRecord: null,
    forceRecord: null,
    elapsedMs: 0,
    listenedMs: Infinity,
    namedClusters: [],
    survivors: [],
    namesakeAbsentMs: 0,
    hasApplied: false,
  });
}

/** A starting member has no epochs of its peers, so it can overlook a fork, but not a descendant. */
function findWrongComparison(history: ClusterHistory): string | undefined {
  const { withData, running } = history;
  for (const host of withData.filter(({ process }) => process === 0)) {
    const { clusterId, memberId, log } = host.disk;
    const ahead = running.filter(
      ({ disk }) =>
        disk.clusterId === clusterId &&
        disk.memberId !== memberId &&
        commonLength(disk, host.disk) < disk.commitIndex,
    );
    const plan = startWith(history, host, 'continue', ['live-quorum']);
    const findsWrites = 'reason' in plan && plan.reason.includes('have writes that this one lacks');
    if (findsWrites && ahead.length === 0) return `${host.name} finds writes that no peer has`;
    if (!findsWrites && ahead.some(({ disk }) => commonLength(disk, host.disk) === log.length))
      return `${host.name} overlooks a descendant`;
  }
  return undefined;
}

/** Reports whether `kept` lacks an acknowledged entry of `discarded`. */
function losesWrites({ acknowledged }: ClusterHistory, kept: Disk, discarded: Disk): boolean {
  return discarded.log
    .slice(commonLength(kept, discarded))
    .some((entry) => acknowledged.has(entry));
}

/** Reports whether `disk` lists the member of `host` at that host's address. */
function isListed(host: HostWithData, disk: Disk): boolean {
  const member = lastEntry(disk).members.find(({ id }) => id === host.disk.memberId);
  return member?.peerURLs.includes(host.url) === true;
}

function findBrokenStep(history: ClusterHistory): string | undefined {
  const { withData, running } = history;
  // A real member does not start on the disk of another one (`checkOwner` and `checkTwins`).
  if (!running.every((host) => isListed(host, host.disk))) return undefined;
  for (const host of withData.filter(({ process }) => process === 0)) {
    for (const action of RECOVERY_ACTIONS) {
      const { objections, loses, warning, target } = assess(history, host, action);
      // The survey omits the peers of this member, so only its start can check them.
      if (objections.some(({ risk }) => risk === 'other-cluster')) continue;
      const step = `${action} on ${host.name}`;
      const plan = startWith(
        history,
        host,
        action,
        objections.map(({ risk }) => risk),
      );
      if (plan.type !== 'prepare' || plan.step === 'drop')
        return `${step} is not carried out: ${'reason' in plan ? plan.reason : plan.fact}`;
      const joined = running.find(({ name }) => name === target?.name);
      const peers = withData.filter(
        (one) =>
          one.disk.clusterId === host.disk.clusterId &&
          (one.process !== 0 || isListed(one, host.disk)),
      );
      const surveyed = surveyAt(history, host).copies.map(({ label }) => label);
      const backup = history.backup && applied(history.backup);
      const kept = { continue: host.disk, rejoin: joined?.disk, restore: backup }[action];
      if (!kept) continue;
      const discarded = action === 'rejoin' ? [host] : peers;
      // Without epochs, the command must assume that Raft's rules have held.
      const comparable = discarded.filter(({ disk }) => hasEpochs(kept) && hasEpochs(disk));
      const isLossy = comparable.some(({ disk }) => losesWrites(history, kept, disk));
      if (isLossy && loses.length === 0 && !warning) return `${step} states no loss`;
      const holder = comparable.find(
        ({ name, disk }) => surveyed.includes(name) && commonLength(kept, disk) < disk.commitIndex,
      );
      if (holder && !objections.some(({ risk }) => risk === 'lost-writes'))
        return `${step} discards commits of ${holder.name} without lost-writes`;
      const isContained = [host, ...running].every(
        ({ disk }) => commonLength(kept, disk) >= disk.commitIndex,
      );
      if (
        action === 'restore' &&
        isContained &&
        objections.some(({ risk }) => risk === 'lost-writes')
      )
        return `${step} requires lost-writes, but the backup has all commits`;
    }
  }
  return undefined;
}

/** A stopped member that the flags omit, and a missing backup without `--restore-from`, leave no trace. */
const findEmptyStart: Property = (history, random) => {
  const { hosts, initial } = history;
  for (let step = random.below(STEPS); step > 0; step--) {
    history.step();
    history.tick();
  }
  for (const host of hosts) {
    if (random.chance(0.7)) history.loseDisk(host);
    if (random.chance(0.2)) history.step(['crash'], host);
  }
  const site: Site = {
    hasAutoJoin: random.chance(0.5),
    backup: random.pick(['none', 'backup-url', 'restore-from', 'missing']),
    isMarkedNew: history.backup === null && random.chance(0.5),
    isPublished: random.chance(0.2),
  };
  const listsInitial = ({ disk }: HostWithData): boolean =>
    initial.some(({ url }) => lastEntry(disk).members.some((one) => one.peerURLs.includes(url)));
  const traces = Object.entries({
    'a disk': initial.some(({ disk }) => disk !== null),
    'a running member': history.running.some(listsInitial),
    'a backup': history.backup !== null && site.backup !== 'none',
    'a discovery record': site.isPublished,
  }).flatMap(([name, survives]) => (survives ? name : []));
  const isEmpty = startEmptyHosts(history, site).some(({ type }) => type === 'bootstrap');
  if (isEmpty && traces.length > 0)
    return `${JSON.stringify(site)} starts empty beside ${traces.join(' and ')}`;
  const isFirstStart =
    traces.length === 0 &&
    initial.every(({ process }) => process !== 0) &&
    (site.isMarkedNew || site.backup === 'none' || site.backup === 'backup-url');
  return isFirstStart && !isEmpty ? `${JSON.stringify(site)} creates no cluster` : undefined;
};

/** Reports whether the cluster of `leader` continues `served`, with its members at their addresses. */
function continues({ running }: ClusterHistory, leader: HostWithData, served: Disk): boolean {
  const group = running.filter((host) => host.leader === leader);
  return (
    commonLength(leader.disk, served) >= served.commitIndex &&
    group.every((host) => isListed(host, served))
  );
}

const findAbandonedCluster: Property = (history, random) => {
  const gateway = new HistoryGateway(history);
  let served: Disk | null = null;
  for (let step = 0; step < STEPS; step++) {
    const ticks = random.pick([1, 4, SETTLED_TICKS]);
    for (let tick = 0; tick < ticks; tick++) {
      history.tick();
      gateway.tick();
      served = gateway.served.at(-1)?.leader?.disk ?? served;
      for (const [{ name }, ms] of gateway.unreportedMs)
        if (ms > UNREPORTED_MS_MAX) return `the gateway neither serves nor reports ${name}`;
    }
    const [leader, ...others] = history.leaders;
    const isIdle = ticks === SETTLED_TICKS && gateway.served.length === 0;
    if (isIdle && leader && others.length === 0 && served && continues(history, leader, served))
      return `the gateway no longer serves ${leader.name}`;
    history.step();
  }
  return undefined;
};

const findMixedTimelines: Property = (history, random) => {
  const gateway = new HistoryGateway(history);
  let newest: { disk: Disk; changes: number } | null = null;
  for (let step = 0; step < STEPS; step++) {
    for (let ticks = random.pick([1, 4, 50]); ticks > 0; ticks--) {
      history.tick();
      gateway.tick();
      const { changes } = gateway;
      for (const { name, disk } of gateway.served) {
        const before: Disk = newest?.changes === changes ? newest.disk : disk;
        if (hasEpochs(applied(before)) && trueRelation(before, disk) === 'fork')
          return `the gateway serves ${name} with the cache of another timeline`;
        newest = { disk: disk.commitIndex >= before.commitIndex ? disk : before, changes };
      }
    }
    history.step();
  }
  return undefined;
};

/** Serving nothing would satisfy the other properties. */
function findIgnoredCluster(actions: readonly string[]): Property {
  return (history) => {
    const gateway = new HistoryGateway(history);
    for (let step = 0; step < 4; step++) {
      settle(history, gateway);
      if (history.leaders.length > 0 && gateway.served.length === 0)
        return 'the gateway serves nothing';
      history.step(actions);
    }
    return undefined;
  };
}

function settle(history: ClusterHistory, gateway: HistoryGateway): void {
  for (let tick = 0; tick < SETTLED_TICKS; tick++) {
    history.tick();
    gateway.tick();
  }
}

/** Random steps seldom keep a mistake running for long enough, so these properties script their steps. */
function withServedCluster(
  find: (
    history: ClusterHistory,
    gateway: HistoryGateway,
    leader: HostWithData,
    host: HostWithData,
  ) => string | undefined,
): Property {
  return (history, random) => {
    const gateway = new HistoryGateway(history);
    settle(history, gateway);
    const [leader] = history.leaders;
    if (leader === undefined || history.running.length < 3 || !hasEpochs(leader.disk))
      return undefined;
    return find(
      history,
      gateway,
      leader,
      random.pick(history.running.filter((one) => one !== leader)),
    );
  };
}

const findUnreportedCluster = withServedCluster((history, gateway, leader, host) => {
  history.isIdle = true;
  settle(history, gateway);
  history.forceBeside(host);
  settle(history, gateway);
  history.step(['crash'], host);
  settle(history, gateway);
  const isSilent = ![...gateway.served, ...gateway.ignored].includes(leader);
  return isSilent ? `the gateway neither serves nor reports ${leader.name}` : undefined;
});

function findLostCluster(mistake: 'forced member' | 'stranger'): Property {
  return withServedCluster((history, gateway, leader, host) => {
    if (mistake === 'stranger') {
      history.remove(host);
      settle(history, gateway);
      history.bootstrapStranger(host, leader.disk.clusterId);
    } else {
      // The cluster commits without the member, so the forced entries are a fork.
      history.step(['crash'], host);
      history.step(['finalize']);
      settle(history, gateway);
      history.forceBeside(host);
    }
    settle(history, gateway);
    history.step(['crash'], leader);
    settle(history, gateway);
    history.step(['finalize']);
    settle(history, gateway);
    history.step(['start'], leader);
    settle(history, gateway);
    const isBack = gateway.served.length > 0 && !gateway.served.includes(host);
    return isBack ? undefined : `the gateway has left its cluster for ${host.name}`;
  });
}

/** With one endpoint, the gateway has the other addresses only from the member list. */
const findRetainedStranger: Property = (history, random) => {
  const host = random.pick(history.initial);
  const gateway = new HistoryGateway(history, random.pick([[host], history.initial]));
  history.step(['start all']);
  settle(history, gateway);
  const [leader] = history.leaders;
  if (leader === undefined || history.running.length < 3 || !hasEpochs(leader.disk))
    return undefined;
  const others = history.running.filter((one) => one !== host);
  history.bootstrapStranger(host, leader.disk.clusterId);
  if (random.chance(0.5)) settle(history, gateway);
  for (const one of others) history.step(['crash'], one);
  settle(history, gateway);
  const servesStranger = (): boolean => gateway.served.some((one) => one === host);
  const isFinalized = random.chance(0.5);
  if (isFinalized) history.step(['finalize']);
  settle(history, gateway);
  for (const one of others) history.step(['start'], one);
  settle(history, gateway);
  if (gateway.served.length > 1 && servesStranger()) return 'the gateway serves both';
  // With an epoch, it could be a rebuilt cluster, so the operator must decide.
  if (isFinalized) history.step(['crash'], host);
  settle(history, gateway);
  if (gateway.served.length === 0) return 'the gateway serves nothing';
  return servesStranger() ? 'the gateway serves the stranger' : undefined;
};

test('the member, the command and the gateway find the true relation, or report it as unknown', () =>
  check(afterEachStep((history) => findWrongRelation(history) ?? findWrongComparison(history))));

test('a prepared step is carried out if nothing has changed, and states its loss', () =>
  check(afterEachStep(findBrokenStep)));

test('hosts without disks start an empty store exactly if nothing of the cluster survives', () =>
  check(findEmptyStart));

test('a gateway that has begun to serve the only cluster keeps serving it', () =>
  check(findAbandonedCluster));

test('a gateway discards its cache before it serves another timeline', () =>
  check(findMixedTimelines));

test('a gateway reports an idle cluster that it has left for a forced member', () =>
  check(findUnreportedCluster));

test.each(['forced member', 'stranger'] as const)(
  'a gateway returns to its cluster after an outage beside a %s',
  (mistake) => check(findLostCluster(mistake)),
);

test("a gateway returns to its cluster from a stranger at a member's address", () =>
  check(findRetainedStranger));

test.each([[['wipe all', 'start all']], [['back up', 'restore']]])(
  'a gateway follows %j',
  (actions) => check(findIgnoredCluster(actions)),
);
