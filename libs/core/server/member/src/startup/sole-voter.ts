/** What `--force-new-cluster` writes to the log. */
import { type Probe, hexId, type Index, type Term } from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import type { MemberIdentity } from '@conclave/recovery';
import { soleVoterEntry } from '@conclave/replica';
import { FEATURE_MIN, type GapMode, epochEntryData } from '@conclave/statemachine';
import {
  ClusterMemberAttrSetRequest,
  type Entry,
  EntryType,
  FeatureSet,
  RecoveryStart,
  RequestField,
  RequestHeader,
  encodeInternalRaftRequest,
} from '@conclave/wire';

export interface ForceOptions {
  readonly gap: GapMode;
  readonly epochId: number | null;
  /** A lower bound of the cluster's feature number. */
  readonly feature: number;
  /** The number of standbys that may rejoin. */
  readonly removedStandbys?: number;
  /** False if `conclavectl recover` has requested this instead of `--force-new-cluster`. */
  readonly hasFlag?: boolean;
}

/**
 * Appends an entry that makes this member the only voter, and commits the whole log with it,
 * because no other member can confirm which entries were acknowledged. The entries after it start a
 * recovery.
 *
 * The other members may commit writes at the same indexes. A new term distinguishes these entries from
 * theirs only until the log is compacted, so they also start an epoch. `epochId` is null if the log has
 * no epochs yet.
 */
export function becomeSoleVoter(
  member: MemberIdentity & { readonly log: DurableLog },
  options: ForceOptions,
  probe: Probe,
  done: (failure: Error | null) => void,
): void {
  const { log, clusterId, memberId } = member;
  const { hasFlag = true } = options;
  const term = log.hardState.term + 1;
  const index = log.lastIndex + 1;
  const next = hasFlag
    ? 'remove --force-new-cluster from the configuration'
    : 'check the data, and then run `conclavectl recover rejoin` on each of them';
  probe.log('warn', 'forcing restart member', {
    'cluster-id': hexId(clusterId),
    'local-member-id': hexId(memberId),
    'commit-index': log.hardState.commit,
    'last-index': index,
    advice: `all other members were removed; ${next}`,
  });
  const entries = soleVoterEntries(member, term, index, options);
  const commit = index + entries.length - 1;
  log.append({ hardState: { term, vote: 0n, commit }, entries }, (failure) => {
    done(failure && new Error(`cannot write the WAL: ${failure.message}`));
  });
}

/** Returns the entries of `becomeSoleVoter`, from `index` on. */
export function soleVoterEntries(
  member: MemberIdentity,
  term: Term,
  index: Index,
  options: ForceOptions,
): Entry[] {
  const { epochId } = options;
  const entries: Entry[] = [];
  const add = (data: Uint8Array): void =>
    void entries.push({ term, index: index + entries.length, type: EntryType.NORMAL, data });
  if (epochId !== null) add(epochEntryData(epochId));
  entries.push(soleVoterEntry(member.memberId, term, index + entries.length));
  recoveryRequests(member, options).forEach(add);
  return entries;
}

/** Below `FEATURE_MIN`, `RecoveryStart` lacks some or all of its effects, so the raise precedes it. */
function recoveryRequests(
  { memberId, incarnation }: MemberIdentity,
  { gap, feature: stored, removedStandbys = 0 }: ForceOptions,
): Uint8Array[] {
  const request = (field: number, body: Uint8Array): Uint8Array =>
    encodeInternalRaftRequest(RequestHeader.create({}), field, body);
  const recovery = RecoveryStart.encode(
    RecoveryStart.create({ skipsRevisions: gap !== 'off', removedStandbys }),
  );
  const start = request(RequestField.RECOVERY_START, recovery);
  if (stored >= FEATURE_MIN) return [start];
  // The raise requires that the member has published its support, which it may never have done.
  const feature = FEATURE_MIN;
  const support = ClusterMemberAttrSetRequest.create({ memberID: memberId, incarnation, feature });
  return [
    request(RequestField.CLUSTER_MEMBER_ATTR_SET, ClusterMemberAttrSetRequest.encode(support)),
    request(RequestField.FEATURE_SET, FeatureSet.encode({ feature, report: null })),
    start,
  ];
}
