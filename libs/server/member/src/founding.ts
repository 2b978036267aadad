/**
 * Who a member will be, and what its log begins with: founded with others by the same flags, added to a
 * cluster that runs, or restored from a backup.
 */
import { bootstrapLog } from '@conclave/replica';
import type { MemberRecord } from '@conclave/statemachine';
import type { Entry, HardState, SnapshotMeta } from '@conclave/wire';
import type { KnownPeer } from './known-peers.js';
import type { Identity } from './open-member.js';

export interface Beginning {
  /** What is before the first entry, and who decides there. */
  readonly cut: SnapshotMeta;
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

const NOTHING = { index: 0, term: 0, confState: confStateOf([]) };

/** The same on all who found the cluster. */
export function foundedWith(founders: readonly KnownPeer[]): Beginning {
  return { cut: NOTHING, ...bootstrapLog(founders) };
}

/** The log comes from the leader. */
export const JOINING: Beginning = {
  cut: NOTHING,
  hardState: { term: 0, vote: 0n, commit: 0 },
  entries: [],
};

/** As if each member had been added by one entry, which is how a cluster begins. */
export function restoredWith(members: readonly bigint[]): Beginning {
  const [index, term] = [members.length, 1];
  const cut = { index, term, confState: confStateOf(members) };
  return { cut, hardState: { term, vote: 0n, commit: index }, entries: [] };
}

function confStateOf(members: readonly bigint[]): SnapshotMeta['confState'] {
  const voters = [...members].sort((a, b) => (a < b ? -1 : 1));
  return { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}

/** The flags by which a member is started: they found a cluster, and stay as that goes on. */
export interface FoundingFlags {
  readonly name: string;
  readonly advertisePeerURLs: readonly string[];
  /** By name, this member among them. */
  readonly initialCluster: readonly {
    readonly name: string;
    readonly peerURLs: readonly string[];
  }[];
}

/** The id of a founder, by its URLs. */
export type IdOf = (peerURLs: readonly string[]) => bigint;

export function foundersOf(
  { initialCluster }: Pick<FoundingFlags, 'initialCluster'>,
  idOf: IdOf,
): readonly KnownPeer[] {
  return initialCluster.map((m) => ({ id: idOf(m.peerURLs), ...m }));
}

/**
 * The flags that found a cluster say nothing to a member that was here before, and may have changed
 * since. But a directory that is, by those flags, that of another member named in them, was swapped;
 * unless the member itself has moved to where they say. Answers whose directory was expected; null: all
 * is well.
 */
export function swappedFor(
  identity: Identity,
  flags: FoundingFlags,
  members: readonly MemberRecord[],
  idOf: IdOf,
): bigint | null {
  const here = members.find((m) => m.id === identity.memberId)?.peerURLs ?? [];
  if (here.some((url) => flags.advertisePeerURLs.includes(url))) return null;
  const founders = foundersOf(flags, idOf);
  const own = founders.findLast((m) => m.name === flags.name)?.id;
  if (own === undefined || own === identity.memberId) return null;
  return founders.some((m) => m.id === identity.memberId) ? own : null;
}
