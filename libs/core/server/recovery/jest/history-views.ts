/** What `conclavectl`, a starting member and a gateway see of a generated history. */
import { timelineSummaryOf } from '@conclave/statemachine';
import type { MembersFrame, TimelineSummary } from '@conclave/wire';
import type { Contents } from '../src/member/contents.js';
import type { PeerReply } from '../src/member/facts.js';
import {
  type ArchiveCopy,
  type MemberCopy,
  type Survey,
  selectCluster,
} from '../src/operator/survey.js';
import {
  type ClusterHistory,
  type Disk,
  type HostWithData,
  hasEpochs,
  lastEntry,
} from './cluster-history.js';
import { archiveAt, surveyOf } from '../src/testing/copies.js';

export function contentsOf(disk: Disk): Contents {
  const { log, commitIndex } = disk;
  const { term: lastTerm, members, archiveId } = lastEntry(disk);
  const epochs = log.flatMap(({ epochId: id, term }, i) => (id ? { index: i + 1, term, id } : []));
  const committed = { index: commitIndex, term: 0, id: null };
  return { lastIndex: log.length, lastTerm, epochs, members, archiveId, committed, damage: null };
}

export function memberCopyOf({ name, disk, process, leader }: HostWithData): MemberCopy {
  const { committed: _committed, damage: _damage, ...log } = contentsOf(disk);
  const { clusterId, memberId, commitIndex } = disk;
  return {
    ...log,
    ...(process === 0 ? { type: 'directory', name: '' } : { type: 'running', name }),
    label: name,
    clusterId,
    memberId,
    commitIndex,
    dataDir: '/data',
    hasLeader: leader !== null,
    hasForceRecord: false,
  };
}

export function archiveCopyOf(backup: Disk): ArchiveCopy {
  const { term, archiveId } = lastEntry({ log: backup.log.slice(0, backup.commitIndex) });
  return { ...archiveAt(backup.commitIndex, term), clusterId: backup.clusterId, archiveId };
}

/** The point that `recover restore` has staged. */
export function replayedCopyOf(backup: Disk): ArchiveCopy {
  const { epochs } = contentsOf({ ...backup, log: backup.log.slice(0, backup.commitIndex) });
  return { ...archiveCopyOf(backup), epochs };
}

/** The survey of `conclavectl recover` on a stopped host. */
export function surveyAt({ running, backup }: ClusterHistory, host: HostWithData): Survey {
  const copies = [...running, host].map(memberCopyOf);
  const { clusterId } = copies.find(({ hasLeader }) => hasLeader) ?? copies[0] ?? {};
  return selectCluster(surveyOf(backup ? [...copies, archiveCopyOf(backup)] : copies), clusterId);
}

export function peerReplyOf(host: HostWithData): PeerReply {
  const { clusterId, memberId, commitIndex, members, hasLeader } = memberCopyOf(host);
  return { url: host.url, report: { clusterId, memberId, commitIndex, members, hasLeader } };
}

export function summaryOf(disk: Disk): TimelineSummary {
  const epochs = contentsOf(disk).epochs.filter(({ index }) => index <= disk.commitIndex);
  const timeline = { epochs, origin: epochs[0]?.id ?? 0 };
  return timelineSummaryOf({ timeline, appliedIndex: disk.commitIndex });
}

export function frameOf({ disk, leader, readyIndex }: HostWithData): MembersFrame {
  const applied = { ...disk, log: disk.log.slice(0, disk.commitIndex) };
  const { term, members, recoveryStamp } = lastEntry(applied);
  return {
    type: 'members',
    term: lastEntry(disk).term,
    leaderId: disk.commitIndex < readyIndex ? 0n : (leader?.disk?.memberId ?? 0n),
    appliedTerm: term,
    appliedIndex: disk.commitIndex,
    members: members.map(({ id, name, peerURLs }) => ({
      id,
      name,
      linkUrls: peerURLs,
      learner: false,
    })),
    timeline: summaryOf(disk),
    recoveryStamp: hasEpochs(applied) ? recoveryStamp : undefined,
  };
}
