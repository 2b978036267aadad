/**
 * Decides how a member without data and without `--auto-join` starts: it creates a cluster together with
 * the other initial members, or joins one that already lists it.
 */
import { assertDefined, hexId } from '@conclave/base';
import type { KnownPeer } from '../formats/identities.js';
import { isProblem } from './backup-facts.js';
import { bootstrapAdvice } from './bootstrap-advice.js';
import { chooseSource, newCluster } from './choose-source.js';
import { consent, decideBootstrap, followDecision } from './decide-bootstrap.js';
import { waitForRestores } from './decide-restore.js';
import { checkJoinedFeature } from './decide-upgrade.js';
import { type PeerCopy, type StartFacts, isUnknown, reportsOf } from './facts.js';
import { sharesUrl } from './join-rule.js';
import { type Decision, type NewMember, observe, refuse, waitToJoin } from './plan.js';

export function decideFirstStart(facts: StartFacts): Decision {
  const { flags, configured, contacts, backups } = facts;
  if (configured === undefined) return observe('configured');
  if (isUnknown(configured)) return refuse(configured.unknown);
  const { members: known, clusterId, isComplete } = configured;
  if (flags.onlyJoins) return (flags.request ? decideRejoin : decideJoin)(facts, known);
  if (!isComplete) {
    return {
      type: 'wait',
      activity: 'waiting for discovery',
      reason: 'some members have not registered',
      ...configured.obstacle,
    };
  }
  const self = known.find(({ name }) => name === flags.name);
  if (self === undefined) return refuse(`couldn't find local name "${flags.name}"`);
  if (flags.request) return decideRequestedRestore(facts, { clusterId, memberId: self.id, known });
  if (contacts === undefined) return observe('contacts');
  const mayRun = contacts.some(
    ({ reply }) => reply.type !== 'empty' && reply.type !== 'unreachable',
  );
  if (mayRun && facts.peers === undefined) return observe('peers');
  const existing = findExistingCluster(facts, self, known, clusterId);
  if (existing !== null) return refuse(existing);
  const late = followDecision(facts) ?? joinLate(facts, self, clusterId);
  if (late !== null) return late;
  if (backups === undefined) return observe('backups');
  if (isUnknown(backups)) {
    return { type: 'wait', activity: 'waiting for the backup store', reason: backups.unknown };
  }
  const point = chooseSource(facts, backups);
  // Among several members, the others may just have created the cluster, which the next round shows.
  if (isProblem(point) && known.length === 1) return refuse(point.problem);
  const own = consent(facts, null);
  const plan =
    typeof own === 'string'
      ? waitToJoin(`cannot bootstrap, because ${own}`)
      : decideBootstrap(facts, own, known, contacts);
  if (plan.type !== 'wait') return plan;
  const advice = bootstrapAdvice(facts, configured, contacts, typeof own !== 'string');
  return advice === null ? plan : { ...plan, advice };
}

/** `conclavectl recover restore` has surveyed the other members, and has put the point into the directory. */
function decideRequestedRestore({ flags, peers }: StartFacts, member: NewMember): Decision {
  if (peers === undefined) return observe('peers');
  const previous = reportsOf(peers).filter(
    ({ clusterId, members }) =>
      clusterId !== member.clusterId ||
      members.some((one) => one.hasStarted && sharesUrl(one.peerURLs, flags.advertisePeerURLs)),
  );
  if (previous.length > 0) return waitForRestores(previous.map(({ url }) => url));
  const point = assertDefined(flags.request?.point, 'a restore has a point');
  return newCluster(member, point.value, null);
}

/**
 * Admits an initial member that has never run, although no decision lists it. A peer without a leader may
 * be out of date, unless it is the only other member.
 */
function joinLate(facts: StartFacts, self: KnownPeer, clusterId: bigint): Decision | null {
  const { flags, peers = [] } = facts;
  const cluster = runningCluster(peers);
  if (cluster?.clusterId !== clusterId) return null;
  if (!cluster.members.some(({ id, hasStarted }) => id === self.id && !hasStarted)) return null;
  // Only a restored cluster reports a feature number before all its members have started.
  if (cluster.feature !== 0 && flags.restore === null) {
    return refuse(
      `the member at ${cluster.url} was restored from a backup, but ${flags.dataDir} is empty. Restore the ` +
        'same backup on this host, or set --data-dir to the restored directory',
    );
  }
  if (!cluster.hasLeader && cluster.members.length > 2) return null;
  const reason = `cluster ${hexId(clusterId)} lists this member, which has never run`;
  const member = { clusterId, memberId: self.id, known: cluster.members };
  return checkJoinedFeature(facts, clusterId) ?? { type: 'join', ...member, reason };
}

/** Returns why this member cannot start beside the running ones. Waiting would not help. */
function findExistingCluster(
  { flags, peers = [] }: StartFacts,
  self: KnownPeer,
  known: readonly KnownPeer[],
  ownClusterId: bigint,
): string | null {
  for (const { url, clusterId, members } of reportsOf(peers)) {
    const previous = members.find(({ peerURLs }) => sharesUrl(peerURLs, self.peerURLs));
    // IDs are derived from the token. A token that the peer's cluster does not use requests a new one.
    const hasSameToken =
      clusterId === ownClusterId || members.some(({ id }) => known.some((one) => one.id === id));
    if (previous?.hasStarted && (hasSameToken || flags.tokenKind === 'default')) {
      return `${wiped(previous.id, url)}. To create a new cluster at these addresses, set a new --initial-cluster-token`;
    }
    // A member starts only after it has applied the initial membership.
    const isRemoved =
      members.some((one) => one.hasStarted) && !members.some(({ id }) => id === self.id);
    if (isRemoved && clusterId === ownClusterId) {
      return (
        `the member at ${url} runs in the cluster that these flags created, which has since removed ` +
        'this member. To join it again, run `conclavectl recover rejoin`. To create a new cluster, set a new --initial-cluster-token'
      );
    }
  }
  return null;
}

function wiped(id: bigint, peerUrl: string): string {
  return (
    `member ${hexId(id)} has a wiped data directory; remove the member and add it again: this ` +
    `member may have lost votes and log entries. The peer at ${peerUrl} reports that it has run ` +
    'before. If its volume is missing, mount it and restart the member instead. Otherwise, run ' +
    '`conclavectl recover rejoin`. If most members have lost their data, first run ' +
    '`conclavectl recover continue` on one that has it'
  );
}

/** MemberAdd has already created this member's entry. The messages begin as etcd's do. */
function decideJoin(facts: StartFacts, listed: readonly KnownPeer[]): Decision {
  const { flags, peers, listedId } = facts;
  const cannotFetch = 'cannot fetch cluster info from peer urls';
  if (listed.every(({ name }) => name === flags.name)) {
    return refuse(
      `${cannotFetch}: --initial-cluster lists no other member; list every member shown by \`conclavectl member list\``,
    );
  }
  if (peers === undefined) return observe('peers');
  const cluster = runningCluster(peers);
  if (cluster === undefined) {
    const errors = peers.map(
      ({ url, report }) =>
        `${url}: ${isUnknown(report) ? report.unknown : 'it is waiting to start'}`,
    );
    return refuse(`${cannotFetch}: ${errors.join('; ')}`);
  }
  const { clusterId, members } = cluster;
  const mismatch = checkJoinedFeature(facts, clusterId);
  if (mismatch !== null) return mismatch;
  if (members.length !== listed.length) {
    return refuse(
      'error validating peerURLs from the other members: member count is unequal ' +
        `(--initial-cluster lists ${listed.length}, the cluster has ${members.length}): add this ` +
        'member with `conclavectl member add`, then use the --initial-cluster value that it prints',
    );
  }
  if (listedId === undefined) return observe('listedId');
  if (listedId === null) {
    return refuse(
      `no member of the cluster has the peer URLs ${[...flags.advertisePeerURLs].sort().join()}; ` +
        '--initial-advertise-peer-urls must match the URLs given to `conclavectl member add`',
    );
  }
  const hasRun = members.some(({ id, hasStarted }) => id === listedId && hasStarted);
  if (hasRun) return refuse(wiped(listedId, cluster.url));
  const reason = `cluster ${hexId(clusterId)} lists this member as ${hexId(listedId)}`;
  return { type: 'join', clusterId, memberId: listedId, known: members, reason };
}

/** After `conclavectl recover rejoin`, the member waits until an operator has added it. */
function decideRejoin(facts: StartFacts): Decision {
  const { flags, peers, listedId } = facts;
  if (peers === undefined) return observe('peers');
  const cluster = runningCluster(peers);
  if (cluster === undefined) return waitToJoin('no running member was found');
  const { clusterId, members } = cluster;
  const mismatch = checkJoinedFeature(facts, clusterId);
  if (mismatch !== null) return mismatch;
  if (listedId === undefined) return observe('listedId');
  const listed = members.find(({ id }) => id === listedId);
  if (listed === undefined || listed.hasStarted) {
    const isListed = listed !== undefined || members.some(({ name }) => name === flags.name);
    const command = `conclavectl member ${isListed ? 'replace' : 'add'} ${flags.name} --peer-urls ${flags.advertisePeerURLs.join()}`;
    const reason = `without --auto-join, an operator must add this member; run \`${command}\``;
    return { ...waitToJoin(reason), needsOperator: true };
  }
  const reason = `cluster ${hexId(clusterId)} lists this member as ${hexId(listed.id)}`;
  return { type: 'join', clusterId, memberId: listed.id, known: members, reason };
}

/** Returns the report of a running member. One that has a leader has the current member list. */
export function runningCluster(peers: NonNullable<StartFacts['peers']>): PeerCopy | undefined {
  const running = reportsOf(peers).filter(({ feature }) => feature !== undefined);
  return running.find(({ hasLeader }) => hasLeader) ?? running[0];
}
