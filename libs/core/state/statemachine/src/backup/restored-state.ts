/**
 * Determines which rows survive when a backup is restored into a new cluster.
 *
 * Keys, their history, revision gaps, leases, users, roles, revocations, quotas and v2 keys are retained.
 * Members, removed IDs, alarms, epochs and sessions belong to the old cluster and are dropped. A write that
 * is retried in an old session is therefore rejected, not applied twice.
 * An import in progress is dropped too, and
 * the data copied so far becomes writable. The timeline of a continuous backup is closed.
 */
import type { EngineOp, EngineRow, Index, Term } from '@conclave/base';
import { type ConfState, encodeConfState } from '@conclave/wire';
import { encodeMember } from '../membership.js';
import { MetaKey, RowKind, STATE_FORMAT, encodeNumbers, memberKey } from '../persistence/rows.js';
import { type RecoveryRequest, recoveryRow } from '../recovery.js';

const OLD_CLUSTER: ReadonlySet<number> = new Set([
  RowKind.META,
  RowKind.MEMBER,
  RowKind.REMOVED,
  RowKind.ALARM,
  RowKind.SESSION,
  RowKind.CLIENT_SESSION,
  RowKind.IMPORT,
  RowKind.TIMELINE_OPEN,
  RowKind.EPOCH,
]);

/** Reports whether a backup row is copied unchanged into the restored state. */
export function survivesRestore(row: EngineRow): boolean {
  return !OLD_CLUSTER.has(row.key[0] as number);
}

/** Returns operations that delete the rows that do not survive a restore. */
export function forgetOldCluster(): readonly EngineOp[] {
  return [...OLD_CLUSTER].map((kind) => ({
    type: 'delete-range',
    lo: new Uint8Array([kind]),
    hi: new Uint8Array([kind + 1]),
  }));
}

export interface RestoredCluster {
  /** The log position of the restored state. It must be the same on all new members. */
  readonly index: Index;
  readonly term: Term;
  readonly confState: ConfState;
  readonly feature: number;
  readonly recovery?: RecoveryRequest;
  readonly members: readonly { readonly id: bigint; readonly peerURLs: readonly string[] }[];
}

/** Returns the metadata and member rows of the new cluster. */
export function restoredRows(cluster: RestoredCluster): readonly EngineRow[] {
  const meta: EngineRow[] = [
    { key: MetaKey.FORMAT, value: encodeNumbers(STATE_FORMAT) },
    { key: MetaKey.APPLIED, value: encodeNumbers(cluster.index, cluster.term) },
    { key: MetaKey.CONF_STATE, value: encodeConfState(cluster.confState) },
    { key: MetaKey.FEATURE, value: encodeNumbers(cluster.feature) },
  ];
  if (cluster.recovery !== undefined) meta.push(recoveryRow(0, cluster.recovery));
  const members = cluster.members.map(({ id, peerURLs }) => {
    const unpublished = { isLearner: false, name: '', clientURLs: [], incarnation: 0n, feature: 0 };
    const record = { id, peerURLs, ...unpublished };
    return { key: memberKey(id), value: encodeMember(record, false) };
  });
  return meta.concat(members);
}
