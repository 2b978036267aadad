/** Starts the hosts of a generated history that have lost their disks, with the flags of the first cluster. */
import { START_FLAGS } from '@conclave/testkit';
import type { JoinReply } from '../src/formats/join-messages.js';
import { newJoinRecord } from '../src/formats/join-record.js';
import { consent } from '../src/member/decide-bootstrap.js';
import { decideStart } from '../src/member/decide.js';
import type { StartFacts } from '../src/member/facts.js';
import type { Decision } from '../src/member/plan.js';
import { type ClusterHistory, type Host, lastEntry } from './cluster-history.js';
import { peerReplyOf } from './history-views.js';

export interface Site {
  readonly hasAutoJoin: boolean;
  /** `missing` is a backup whose volume is not mounted. It is configured with `--restore-from`. */
  readonly backup: 'none' | 'backup-url' | 'restore-from' | 'missing';
  readonly isMarkedNew: boolean;
  /** Whether the discovery token has the cluster's publication. */
  readonly isPublished: boolean;
}

const DOWN = 'connection refused';

/** The running members that the flags omit, and that list `host`. */
function announcers({ running, initial }: ClusterHistory, host: Host): Host[] {
  return running.filter(
    (one) =>
      !initial.includes(one) &&
      lastEntry(one.disk).members.some(({ peerURLs }) => peerURLs.includes(host.url)),
  );
}

function ownFacts(history: ClusterHistory, site: Site, host: Host): StartFacts {
  const members = history.initial.map(({ name, url }, i) => ({
    id: BigInt(10 + i),
    name,
    peerURLs: [url],
  }));
  const clusterId = members.reduce((sum, { id }) => sum + id, 0n);
  const isBackupUsed =
    history.backup !== null && site.backup !== 'none' && site.backup !== 'missing';
  const restores = site.backup === 'restore-from' || site.backup === 'missing';
  return {
    flags: {
      ...START_FLAGS,
      name: host.name,
      advertisePeerURLs: [host.url],
      initialCluster: members,
      autoJoin: site.hasAutoJoin ? { rejoinsAfterRemoval: false } : null,
      backupUrl: site.backup === 'none' ? '' : 'backup',
      restore: restores
        ? { url: 'backup', isBackupUrl: true, hasTarget: false, options: '' }
        : null,
    },
    data: { type: 'empty' },
    configured: { members, clusterId, isComplete: true, publishedId: site.isPublished ? 1n : null },
    backups: {
      isBackupUsed,
      isMarkedNew: site.isMarkedNew,
      point: isBackupUsed && restores ? 'latest' : null,
    },
    listed: members,
    joinRecord: newJoinRecord(BigInt(host.process)),
    forceRecord: null,
    elapsedMs: 60_000,
    listenedMs: 60_000,
    namedClusters: [clusterId],
    survivors: announcers(history, host).map(({ url }) => [url]),
    namesakeAbsentMs: 0,
    hasApplied: false,
  };
}

/** Returns the decision of each running initial host that has no disk. */
export function startEmptyHosts(history: ClusterHistory, site: Site): Decision[] {
  const { hosts, initial, running } = history;
  const replyOf = (host: Host): JoinReply => {
    if (host.process === 0) return { type: 'unreachable', error: DOWN };
    if (host.disk === null) {
      const own = consent(ownFacts(history, site, host), null);
      return typeof own === 'string' ? { type: 'wait', reason: own } : own;
    }
    if (!site.hasAutoJoin) return { type: 'unsupported' };
    const { term, members: listed } = lastEntry(host.disk);
    return {
      ...host.disk,
      type: 'member',
      term,
      isLeader: host.leader === host,
      members: listed.map((one) => ({ ...one, isConnected: false, isPermanentLearner: false })),
      incarnations: [],
      decision: null,
    };
  };
  return initial
    .filter(({ disk, process }) => disk === null && process !== 0)
    .map((host) => {
      const others = hosts.filter(
        (one) => one !== host && (initial.includes(one) || announcers(history, host).includes(one)),
      );
      const contacts = others.map((one) => ({ peerURLs: [one.url], reply: replyOf(one) }));
      const peers = running.filter((one) => others.includes(one)).map(peerReplyOf);
      return decideStart({
        ...ownFacts(history, site, host),
        contacts,
        confirmation: contacts,
        peers,
      });
    });
}
