/** Copies of the data of a cluster with three members. */
import type { ArchiveCopy, Copy, MemberCopy, Survey } from '../operator/survey.js';

export const FIRST = { index: 4, term: 2, id: 11 };
export const MEMBERS = [1, 2, 3].map((n) => ({
  id: BigInt(n),
  name: `m${n}`,
  isLearner: false,
  peerURLs: [`http://m${n}:2380`],
  clientURLs: [`http://m${n}:2379`],
}));

export function copyOf(n: number, lastIndex: number, more: Partial<MemberCopy> = {}): MemberCopy {
  const epochs = more.epochs ?? [FIRST];
  return {
    type: 'running',
    label: `m${n}`,
    name: `m${n}`,
    clusterId: 7n,
    memberId: BigInt(n),
    dataDir: `/data/m${n}`,
    lastIndex,
    lastTerm: epochs.at(-1)?.term ?? 2,
    commitIndex: lastIndex,
    epochs,
    members: MEMBERS,
    hasLeader: false,
    hasForceRecord: false,
    ...more,
  };
}

export function archiveAt(lastIndex: number, lastTerm = 2): ArchiveCopy {
  const source = { url: 's3://b/p', keyFile: null };
  const point = { lastIndex, lastTerm, commitIndex: lastIndex, revision: 9, time: '' };
  return { ...point, type: 'archive', label: 'the backup', clusterId: 7n, ...source, timeline: 1 };
}

export const surveyOf = (copies: readonly Copy[]): Survey => ({
  copies,
  uncompared: [],
  unreadable: [],
  notes: [],
});
