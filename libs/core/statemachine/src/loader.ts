/**
 * Loads the state from the engine: first the metadata, to check the format and feature number, then
 * this package's rows, the key index, and finally the keys attached to each lease.
 */
import type { AuthStore } from '@conclave/auth';
import type { EngineReader, EngineRow } from '@conclave/base';
import type { Lessor } from '@conclave/lease';
import type { KvStore } from '@conclave/mvcc';
import type { V2Store } from '@conclave/v2';
import { DecodeError } from '@conclave/wire';
import type { Alarms } from './alarms.js';
import { restoreAuth, restoreRole, restoreUser } from './auth-rows.js';
import { featureTooLow } from './features.js';
import type { Importer } from './importer.js';
import { restoreLease } from './lease-rows.js';
import type { Membership } from './membership.js';
import { ROW_KINDS, RowKind, type StateMeta, readStateMeta, scanRows } from './rows.js';
import type { Sessions } from './sessions.js';
import { restoreV2Event, restoreV2Head, restoreV2Node } from './v2-rows.js';

export interface LoadedParts {
  readonly membership: Membership;
  readonly alarms: Alarms;
  readonly sessions: Sessions;
  readonly leases: Lessor;
  readonly store: KvStore;
  readonly auth: AuthStore;
  readonly importer: Importer;
  readonly v2: V2Store;
}

export function loadState(
  reader: EngineReader,
  parts: LoadedParts,
  featureSupported: number,
  done: (failure: string | null, meta: StateMeta | null) => void,
): void {
  readStateMeta(reader, (failure, meta) => {
    if (failure !== null || meta === null) return done(failure, null);
    // This build may not understand the rows of a later feature.
    if (meta.feature > featureSupported) {
      return done(featureTooLow(meta.feature, featureSupported), null);
    }
    loadKinds(reader, parts, meta, 0, (fault) => {
      if (fault !== null) return done(fault, null);
      parts.auth.restored();
      parts.v2.restored();
      parts.store.load((broken) => {
        if (broken !== null) return done(broken, null);
        // During an import's copy, keys are attached when the copy completes.
        done(parts.store.isCopying ? null : attachLeases(parts), meta);
      });
    });
  });
}

function loadKinds(
  reader: EngineReader,
  parts: LoadedParts,
  meta: StateMeta,
  at: number,
  done: (failure: string | null) => void,
): void {
  const kind = ROW_KINDS[at];
  if (kind === undefined) return done(null);
  const visit = (row: EngineRow): string | null => {
    if (meta.format === null) return 'state: missing format version';
    return restoreRow(kind, row, parts);
  };
  scanRows(reader, kind, visit, (failure) => {
    if (failure !== null) done(failure);
    else loadKinds(reader, parts, meta, at + 1, done);
  });
}

function restoreRow(kind: number, row: EngineRow, parts: LoadedParts): string | null {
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
      case RowKind.AUTH:
        return restoreAuth(row, parts.auth);
      case RowKind.USER:
        return restoreUser(row, parts.auth);
      case RowKind.ROLE:
        return restoreRole(row, parts.auth);
      case RowKind.IMPORT:
        return parts.importer.restore(row);
      case RowKind.V2_HEAD:
        return restoreV2Head(row, parts.v2);
      case RowKind.V2_NODE:
        return restoreV2Node(row, parts.v2);
      case RowKind.V2_EVENT:
        return restoreV2Event(row, parts.v2);
      default:
        return null; // The metadata rows have already been read.
    }
  } catch (error) {
    if (error instanceof DecodeError) return `state: cannot decode row: ${error.message}`;
    throw error;
  }
}

function attachLeases(parts: LoadedParts): string | null {
  let fault: string | null = null;
  parts.store.leasedKeys((key, lease) => {
    if (!parts.leases.attach(key, lease))
      fault = 'state: a key is attached to a lease that does not exist';
  });
  return fault;
}
