/**
 * Checks authorization. A read or write may succeed only if the permission was held at some point
 * during the call, and may be denied only if it was missing at some point. For a watch event, the
 * interval starts at the event's revision.
 */
import { toByteString } from '@conclave/base';
import { DeleteRangeRequest, PutRequest, RangeRequest } from '@conclave/wire';
import { Method } from '../workload/requests.js';
import type { Finding, Operation } from './history.js';

/** The guest's permissions from one point in time onward. */
export interface GuestPermissions {
  /** The stamp at which they took effect. */
  readonly at: number;
  /** The store's revision at that time. */
  readonly revision: number;
  readonly read: ReadonlySet<string>;
  readonly write: ReadonlySet<string>;
}

/** A watch event that the guest received. */
export interface GuestWatchEvent {
  readonly key: string;
  readonly revision: number;
  /** The stamp at which it arrived. */
  readonly at: number;
}

export const PERMISSION_DENIED = 'etcdserver: permission denied';

/** `log` is in time order and starts with the initial permissions. */
export function checkPermissions(
  log: readonly GuestPermissions[],
  operations: readonly Operation[],
  observations: readonly GuestWatchEvent[],
): Finding[] {
  return [
    ...operations.flatMap((op) => checkOperation(log, op)),
    ...observations.flatMap(({ key, revision, at }) => {
      const isSeen = permissionsDuring(log, (one) => one.revision < revision, at).some((one) =>
        one.read.has(key),
      );
      const text = `the guest received ${key} at revision ${revision} after losing permission`;
      return isSeen ? [] : [{ rule: 'I28', text }];
    }),
  ];
}

function checkOperation(log: readonly GuestPermissions[], op: Operation): Finding[] {
  const required = requiredPermission(op);
  if (required === null) return [];
  const { key, right } = required;
  const held = permissionsDuring(log, (one) => one.at < op.call, op.ret).map((one) =>
    one[right].has(key),
  );
  const what = `operation ${op.id}, to ${right} ${key},`;
  if (op.outcome.type === 'ok' && !held.includes(true)) {
    return [{ rule: 'I28', text: `${what} was executed without permission` }];
  }
  const isDenied = op.outcome.type === 'refused' && op.outcome.message === PERMISSION_DENIED;
  if (isDenied && !held.includes(false)) {
    return [{ rule: 'I28', text: `${what} was denied despite having permission` }];
  }
  return [];
}

/** Returns the last permissions that satisfy `isBefore`, and all later ones up to `end`. */
function permissionsDuring(
  log: readonly GuestPermissions[],
  isBefore: (one: GuestPermissions) => boolean,
  end: number,
): readonly GuestPermissions[] {
  const first = Math.max(0, log.findLastIndex(isBefore));
  return log.slice(first).filter((one, i) => i === 0 || one.at <= end);
}

function requiredPermission({
  method,
  request,
}: Operation): { key: string; right: 'read' | 'write' } | null {
  switch (method) {
    case Method.RANGE:
      return { key: toByteString(RangeRequest.decode(request).key), right: 'read' };
    case Method.PUT:
      return { key: toByteString(PutRequest.decode(request).key), right: 'write' };
    case Method.DELETE:
      return { key: toByteString(DeleteRangeRequest.decode(request).key), right: 'write' };
    default:
      return null;
  }
}
