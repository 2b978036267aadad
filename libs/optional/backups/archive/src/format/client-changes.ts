import { type Entry, EntryType, RequestField, requestFieldOf } from '@conclave/wire';

/** Requests whose effects a restore drops, or that a client cannot miss. */
const HOUSEKEEPING: ReadonlySet<number> = new Set([
  0,
  RequestField.ALARM,
  RequestField.AUTHENTICATE,
  RequestField.CLUSTER_MEMBER_ATTR_SET,
  RequestField.CLUSTER_VERSION_SET,
  RequestField.COMPACTION,
  RequestField.EPOCH_START,
  RequestField.FEATURE_SET,
  RequestField.GAP_CROSS,
  RequestField.LEASE_CHECKPOINT,
  RequestField.MEMBER_UPDATE,
  RequestField.RECOVERY_START,
  RequestField.SESSION_CLOSE,
  RequestField.SESSION_OPEN,
  RequestField.TIMELINE_START,
]);

/** Whether a log entry may have changed keys, leases, users, roles or quotas. */
export function isClientChange({ type, data }: Entry): boolean {
  return type === EntryType.NORMAL && !HOUSEKEEPING.has(requestFieldOf(data));
}
