/**
 * Loads the state from the engine: first the metadata, to check the format and feature number, then
 * this package's rows, the key index, and finally the keys attached to each lease.
 */
import { type EngineReader, type EngineRow, equalBytes } from '@conclave/base';
import type { LoadLimit } from '@conclave/memory';
import { DecodeError } from '@conclave/wire';
import { restoreAuth, restoreRole, restoreUser } from './auth-rows.js';
import type { StateComponents } from '../components.js';
import { featureTooLow } from '../features.js';
import { LoadGuard } from './load-guard.js';
import { restoreLease } from './lease-rows.js';
import { MetaKey, RowKind, type StateMeta, readStateMeta, scanRows } from './rows.js';

export function loadState(
  reader: EngineReader,
  parts: StateComponents,
  featureSupported: number,
  limit: LoadLimit | undefined,
  done: (failure: string | null, meta: StateMeta | null) => void,
): void {
  readStateMeta(reader, (failure, meta) => {
    if (failure !== null || meta === null) return done(failure, null);
    // This build may not understand the rows of a later feature.
    if (meta.feature > featureSupported) {
      return done(featureTooLow(meta.feature, featureSupported), null);
    }
    const guard = new LoadGuard(parts, limit);
    const visit = (kind: number, row: EngineRow): string | null => {
      if (meta.format === null) return 'state: missing format version';
      return guard.admitsRow(row) ? restoreRow(kind, row, parts) : null;
    };
    scanRows(reader, Object.values(RowKind), visit, (error) => {
      if (error !== null) return done(error, null);
      if (guard.failure() === null) parts.auth.restored();
      parts.v2.restored();
      parts.store.load((broken) => {
        if (broken !== null) return done(broken, null);
        // During an import's copy, keys are attached when the copy completes.
        done(parts.store.isCopying ? null : attachLeases(parts, guard), meta);
      }, guard);
    });
  });
}

function restoreRow(kind: number, row: EngineRow, parts: StateComponents): string | null {
  try {
    switch (kind) {
      case RowKind.MEMBER:
        return parts.membership.restoreMember(row);
      case RowKind.REMOVED:
        return parts.membership.restoreRemoved(row);
      case RowKind.ALARM:
        return parts.alarms.restore(row);
      case RowKind.LEASE:
        return restoreLease(row, parts.leases);
      case RowKind.SESSION:
        return parts.sessions.restore(row);
      case RowKind.CLIENT_SESSION:
        return parts.clientSessions.restore(row);
      case RowKind.AUTH:
        return restoreAuth(row, parts.auth);
      case RowKind.USER:
        return restoreUser(row, parts.auth);
      case RowKind.ROLE:
        return restoreRole(row, parts.auth);
      case RowKind.REVOCATIONS:
        return parts.revoked.restore(row);
      case RowKind.IMPORT:
        return parts.importer.restore(row);
      case RowKind.V2_HEAD:
      case RowKind.V2_NODE:
      case RowKind.V2_EVENT:
        return parts.v2.restore(row);
      case RowKind.QUOTA:
        return parts.quotas.restore(row);
      case RowKind.TIMELINE:
      case RowKind.TIMELINE_OPEN:
        return parts.archive.restore(row);
      case RowKind.EPOCH:
        return parts.timeline.restore(row);
      default:
        if (equalBytes(row.key, MetaKey.RECOVERY)) return parts.recovery.restore(row);
        if (equalBytes(row.key, MetaKey.RECOVERY_EFFECTS))
          return parts.recovery.restoreEffects(row);
        // The other metadata rows have already been read.
        return equalBytes(row.key, MetaKey.UPGRADE) ? parts.upgrade.restore(row) : null;
    }
  } catch (error) {
    if (error instanceof DecodeError) return `state: cannot decode row: ${error.message}`;
    throw error;
  }
}

function attachLeases(parts: StateComponents, guard: LoadGuard): string | null {
  let error: string | null = null;
  parts.store.leasedKeys((key, lease) => {
    if (guard.admitsAttachment(key) && !parts.leases.attach(key, lease))
      error = 'state: a key is attached to a lease that does not exist';
  });
  return error ?? guard.failure();
}
