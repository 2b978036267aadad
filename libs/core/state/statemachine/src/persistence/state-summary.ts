/** Reads the position, members, epochs and backup ID of a state, without loading its key index. */
import { EMPTY_BYTES, type EngineReader, type EngineRow, equalBytes } from '@conclave/base';
import {
  ClusterMemberAttrSetRequest,
  DecodeError,
  type Entry,
  EntryType,
  FeatureSet,
  MemberChange,
  MemberUpdate,
  RequestField,
  type UpgradeReport,
  UpgradeRow,
  decodeConfChange,
  decodeInternalRaftRequest,
  requestFieldOf,
} from '@conclave/wire';
import { ArchiveTimeline } from '../archive-timeline.js';
import { type Epoch, AppliedTimeline, epochOf } from '../timeline.js';
import { Membership } from '../membership.js';
import type { MemberRecord } from '../types.js';
import { type AuthSummary, type AuthUpdate, authUpdateOf, readAuthRow } from './auth-summary.js';
import { MetaKey, RowKind, type StateMeta, readStateMeta, scanRows } from './rows.js';

/** Includes entries that may not be committed. */
export interface UpgradeSummary {
  /** The highest feature number that the state has, or that the log proposes. */
  feature: number;
  /** The highest feature number that an operator has held, or 0. */
  heldFeature: number;
  /** The last report of each member. */
  readonly reports: Map<bigint, UpgradeReport>;
}

export interface StateSummary extends StateMeta {
  readonly members: readonly MemberRecord[];
  readonly epochs: readonly Epoch[];
  readonly archiveId: bigint;
  readonly upgrade: UpgradeSummary;
  /** Read only on request, because a start does not need it. */
  readonly auth: AuthSummary | undefined;
  isRemoved(id: bigint): boolean;
  /** Updates `members`, `upgrade` and `auth` with the next log entry. */
  follow(entry: Entry): void;
}

/** Reports whether the entry can change the members, the upgrade or authentication, or start an epoch. */
export function changesSummary(entry: Entry): boolean {
  return (
    entry.type === EntryType.CONF_CHANGE || epochOf(entry) !== null || updateOf(entry) !== null
  );
}

/** An entry that cannot be decoded must not prevent the start that skips it. */
function updateOf({
  data,
}: Entry): MemberUpdate | ClusterMemberAttrSetRequest | FeatureSet | { auth: AuthUpdate } | null {
  try {
    const field = requestFieldOf(data);
    const auth = authUpdateOf(field, data);
    if (auth !== null) return { auth };
    if (field === RequestField.MEMBER_UPDATE)
      return MemberUpdate.decode(decodeInternalRaftRequest(data).body);
    if (field === RequestField.FEATURE_SET)
      return FeatureSet.decode(decodeInternalRaftRequest(data).body);
    if (field !== RequestField.CLUSTER_MEMBER_ATTR_SET) return null;
    return ClusterMemberAttrSetRequest.decode(decodeInternalRaftRequest(data).body);
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}

function restoreUpgrade(upgrade: UpgradeSummary, { heldFeature, reports }: UpgradeRow): void {
  upgrade.heldFeature = heldFeature;
  for (const report of reports) upgrade.reports.set(report.memberID, report);
}

function followUpgrade(upgrade: UpgradeSummary, { feature, report }: FeatureSet): void {
  upgrade.feature = Math.max(upgrade.feature, feature);
  if (report !== null) upgrade.reports.set(report.memberID, report);
  if (report?.held) upgrade.heldFeature = Math.max(upgrade.heldFeature, report.feature);
}

function followMembers(
  membership: Membership,
  update: MemberUpdate | ClusterMemberAttrSetRequest,
): void {
  if ('peerUrls' in update) membership.updatePeerUrls(update.memberID, update.peerUrls);
  else if (update.memberAttributes !== null) {
    const { memberID, memberAttributes, incarnation, feature, standby } = update;
    const { name, clientUrls } = memberAttributes;
    membership.publish(memberID, name, clientUrls, incarnation, feature, standby);
  }
}

export function readStateSummary(
  reader: EngineReader,
  done: (failure: string | null, summary: StateSummary | null) => void,
  readsAuth = false,
): void {
  const membership = new Membership();
  const timeline = new AppliedTimeline();
  const archive = new ArchiveTimeline();
  const upgrade: UpgradeSummary = { feature: 0, heldFeature: 0, reports: new Map() };
  const auth: AuthSummary = { isEnabled: false, rootHash: EMPTY_BYTES };
  const visit = (kind: number, row: EngineRow): string | null => {
    try {
      if (kind === RowKind.META) {
        if (equalBytes(row.key, MetaKey.UPGRADE))
          restoreUpgrade(upgrade, UpgradeRow.decode(row.value));
        return null;
      }
      if (kind === RowKind.AUTH || kind === RowKind.USER) return readAuthRow(auth, row);
      if (kind === RowKind.REMOVED) return membership.restoreRemoved(row);
      if (kind === RowKind.TIMELINE) return archive.restore(row);
      return kind === RowKind.MEMBER ? membership.restoreMember(row) : timeline.restore(row);
    } catch (error) {
      if (error instanceof DecodeError) return `state: cannot decode row: ${error.message}`;
      throw error;
    }
  };
  const follow = (entry: Entry): void => {
    if (entry.type === EntryType.CONF_CHANGE) {
      const change = decodeConfChange(entry.data);
      membership.change(change, MemberChange.decode(change.context));
    } else {
      const update = updateOf(entry);
      if (update === null) return;
      if ('auth' in update) update.auth(auth);
      else if ('report' in update) followUpgrade(upgrade, update);
      else followMembers(membership, update);
    }
  };
  readStateMeta(reader, (failure, meta) => {
    if (meta === null) return done(failure, null);
    upgrade.feature = meta.feature;
    const kinds = [RowKind.META, RowKind.MEMBER, RowKind.REMOVED, RowKind.EPOCH, RowKind.TIMELINE];
    const authKinds = readsAuth ? [RowKind.AUTH, RowKind.USER] : [];
    scanRows(reader, [...kinds, ...authKinds], visit, (error) => {
      if (error !== null) return done(error, null);
      done(null, {
        ...meta,
        follow,
        upgrade,
        isRemoved: (id) => membership.isRemoved(id),
        epochs: timeline.epochs,
        archiveId: archive.view.archiveId,
        auth: readsAuth ? auth : undefined,
        get members() {
          return membership.members;
        },
      });
    });
  });
}
