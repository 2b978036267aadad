/**
 * The one description of a copy of a cluster's data, and the conversions to it. Sources reveal different
 * amounts, so most fields are optional. An absent field is unknown, and never means "empty".
 */
import type { Index, Term } from '@conclave/base';
import type { TimelineSummary } from '@conclave/wire';

/** The result of a question that the copies may leave open. Each caller decides what `unknown` permits. */
export type Answer = 'yes' | 'no' | 'unknown';

export interface CopyMember {
  /** Absent in a backup, because a restore derives new IDs. */
  readonly id?: bigint;
  readonly peerURLs: readonly string[];
  readonly isLearner?: boolean;
}

export interface DataCopy {
  /**
   * | Source | Seen by | Evidence of its timeline |
   * |---|---|---|
   * | `running`, `directory` | `recover` and `doctor` | All epochs, and the last term |
   * | `archive` | `recover` and `doctor` | The last term, the backup's ID, and after a replay all epochs |
   * | `summary` | A gateway | The origin, and the latest epochs |
   * | `position` | A starting member | None |
   */
  readonly type: 'running' | 'directory' | 'archive' | 'summary' | 'position';
  readonly clusterId?: bigint | undefined;
  readonly memberId?: bigint | undefined;
  /** The peer URL at which a running member has responded. */
  readonly url?: string | undefined;
  readonly members?: readonly CopyMember[];
  readonly hasLeader?: boolean | undefined;
  readonly lastIndex: Index;
  /** 0 if it is unknown. */
  readonly lastTerm: Term;
  /** A lower bound. Any later entry may have been acknowledged too. */
  readonly commitIndex: Index;
  /** Oldest first. Empty before the upgrade is finalized. A negative ID stands for dropped epochs. */
  readonly epochs?: readonly { readonly index: Index; readonly id: number; readonly term?: Term }[];
  /** The ID of the first epoch. Every bootstrap and restore has a new one. 0 until it is applied. */
  readonly origin?: number;
  /** The ID of the cluster's continuous backup, or 0n if it has had none. */
  readonly archiveId?: bigint | undefined;
  /** The peers with which a running member has found a fork. */
  readonly forkedPeers?: readonly bigint[] | undefined;
}

/** The applied entries that a member reports to a gateway, or with a hash. */
export function copyOfSummary({ origin, appliedIndex, epochs }: TimelineSummary): DataCopy {
  const position = { lastIndex: appliedIndex, lastTerm: 0, commitIndex: appliedIndex };
  return { type: 'summary', ...position, origin, epochs };
}

/** A log of which at most the length is known. */
export function copyAt<T extends Partial<DataCopy>>(
  index: Index | undefined,
  owner: T,
): DataCopy & T {
  return {
    ...owner,
    type: 'position',
    lastIndex: index ?? 0,
    lastTerm: 0,
    commitIndex: index ?? 0,
  };
}
