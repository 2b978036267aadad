/**
 * The permission checks that one etcd release makes when it applies an entry.
 *
 * They differ from a Conclave member's: etcd authorizes compactions, alarms and lease grants before it
 * proposes them (its own have no user at all), and older releases skip parts of a transaction.
 */
import type { AuthErrorCode, AuthStore, Caller, KeysOfLease } from '@conclave/auth';
import { type ByteString, toByteString } from '@conclave/base';
import { keyRangeOf } from '@conclave/mvcc';
import type { Command } from '@conclave/statemachine';
import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from '@conclave/wire';
import type { ApplyRules } from '../etcd-files/etcd-release.js';

type Denial = AuthErrorCode | null;
type Access = 'read' | 'write';

export interface PermissionContext {
  readonly rules: ApplyRules;
  readonly auth: AuthStore;
  readonly keysOf: KeysOfLease;
  readonly caller: Caller;
}

export function permissionDenial(context: PermissionContext, command: Command): Denial {
  if (!context.auth.enabled) return null;
  if (command.type === 'auth') return context.auth.checkAdmin(context.caller);
  if (command.type === 'lease-revoke') return checkLease(context, command.request.ID);
  if (command.type !== 'write') return null;
  const { write } = command;
  if (write.type === 'put') return checkPut(context, write.request);
  if (write.type === 'delete-range') return checkDelete(context, write.request);
  return write.type === 'txn' ? checkTxn(context, write.request) : null;
}

function checkTxn(context: PermissionContext, txn: TxnRequest): Denial {
  return (
    firstDenial(txn.compare, (compare) => checkRange(context, 'read', compare)) ??
    firstDenial([...txn.success, ...txn.failure], (op) => checkOp(context, op))
  );
}

function checkOp(context: PermissionContext, { request }: RequestOp): Denial {
  switch (request?.$case) {
    case 'requestRange':
      return checkRange(context, 'read', request.requestRange);
    case 'requestPut':
      return context.rules.checksTxnPutOptions
        ? checkPut(context, request.requestPut)
        : checkKey(context, 'write', toByteString(request.requestPut.key));
    case 'requestDeleteRange':
      return checkDelete(context, request.requestDeleteRange);
    case 'requestTxn':
      return context.rules.checksNestedTxns ? checkTxn(context, request.requestTxn) : null;
    default:
      return null;
  }
}

function checkPut(context: PermissionContext, put: PutRequest): Denial {
  const key = toByteString(put.key);
  return (
    checkKey(context, 'write', key) ??
    checkLease(context, put.lease) ??
    (put.prevKv ? checkKey(context, 'read', key) : null)
  );
}

function checkDelete(context: PermissionContext, request: DeleteRangeRequest): Denial {
  return (
    checkRange(context, 'write', request) ??
    (request.prevKv ? checkRange(context, 'read', request) : null)
  );
}

/** A lease without keys needs no permission, and no user. */
function checkLease(context: PermissionContext, lease: bigint): Denial {
  const { rules, auth, caller, keysOf } = context;
  if (rules.exemptsAdminFromLeaseCheck && auth.checkAdmin(caller) === null) return null;
  return firstDenial(keysOf(lease), (key) => checkKey(context, 'write', key));
}

function checkKey({ auth, caller }: PermissionContext, access: Access, key: ByteString): Denial {
  const permissions = auth.callerPermissions(caller);
  if (typeof permissions === 'string') return permissions;
  return permissions[access].has(key) ? null : 'permission-denied';
}

function checkRange(
  context: PermissionContext,
  access: Access,
  { key, rangeEnd }: Pick<DeleteRangeRequest, 'key' | 'rangeEnd'>,
): Denial {
  const range = keyRangeOf(key, rangeEnd);
  // For a range that ends before it starts, etcd checks the start key only.
  if (range === null) return checkKey(context, access, toByteString(key));
  const permissions = context.auth.callerPermissions(context.caller);
  if (typeof permissions === 'string') return permissions;
  return permissions[access].covers(range) ? null : 'permission-denied';
}

function firstDenial<T>(items: Iterable<T>, check: (item: T) => Denial): Denial {
  for (const item of items) {
    const denial = check(item);
    if (denial !== null) return denial;
  }
  return null;
}
