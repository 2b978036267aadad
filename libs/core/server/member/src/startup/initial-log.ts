/**
 * The initial log of a member that bootstraps a new cluster, joins an existing one, or is restored
 * from a backup.
 */
import type { BootstrapFlags, KnownPeer } from '@conclave/recovery';
import { bootstrapLog } from '@conclave/replica';
import type { Entry, HardState, SnapshotMeta } from '@conclave/wire';

export interface InitialLog {
  /** The position and configuration before the first entry. */
  readonly cut: SnapshotMeta;
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
}

const EMPTY_CUT = { index: 0, term: 0, confState: confStateOf([]) };

/** The initial log of a new cluster, which is identical on all its members. */
export function newClusterLog(initialMembers: readonly KnownPeer[]): InitialLog {
  return { cut: EMPTY_CUT, ...bootstrapLog(initialMembers) };
}

/** A joining member starts empty and receives its log from the leader. */
export const JOINING_LOG: InitialLog = {
  cut: EMPTY_CUT,
  hardState: { term: 0, vote: 0n, commit: 0 },
  entries: [],
};

/** A restored log starts where a new cluster's would, after one entry per member. */
export function restoredLog(members: readonly bigint[]): InitialLog {
  const [index, term] = [members.length, 1];
  const cut = { index, term, confState: confStateOf(members) };
  return { cut, hardState: { term, vote: 0n, commit: index }, entries: [] };
}

function confStateOf(members: readonly bigint[]): SnapshotMeta['confState'] {
  const voters = [...members].sort((a, b) => (a < b ? -1 : 1));
  return { voters, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}

/** Derives an initial member's ID from its peer URLs. */
export type DeriveMemberId = (peerURLs: readonly string[]) => bigint;

export function resolveInitialMembers(
  { initialCluster }: Pick<BootstrapFlags, 'initialCluster'>,
  deriveId: DeriveMemberId,
): readonly KnownPeer[] {
  return initialCluster.map(({ name, peerURLs }) => ({ id: deriveId(peerURLs), name, peerURLs }));
}
