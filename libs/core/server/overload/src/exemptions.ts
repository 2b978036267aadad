/** Which requests wait in which queue, and which never wait. No other file makes that choice. */
import { AuthService, KvService, LeaseService } from '@conclave/wire';

/** A *get* reads one key, and a *list* reads a range. */
export type RequestType = 'write' | 'get' | 'list' | 'login';

/** Other methods renew leases, administer the cluster, or wait for other clients as Lock does. */
const TYPES: ReadonlyMap<string, RequestType> = new Map([
  [KvService.range.path, 'get'],
  [KvService.put.path, 'write'],
  [KvService.deleteRange.path, 'write'],
  [KvService.txn.path, 'write'],
  [LeaseService.leaseGrant.path, 'write'],
  [LeaseService.leaseRevoke.path, 'write'],
  [AuthService.authenticate.path, 'login'],
]);

/**
 * Returns null if the call starts at once. Only its request shows whether a Range is a list, or a
 * transaction is read-only. `isUrgent` marks the calls of the server itself, and of exempt HTTP requests.
 * Any client can set it, so it does not exempt a write.
 */
export function requestTypeOf(method: string, isUrgent: boolean): RequestType | null {
  const type = TYPES.get(method) ?? null;
  return isUrgent && type !== 'write' ? null : type;
}

/** A connection can be suspended only while it has an open call of this method. */
export const RENEWAL_METHOD = LeaseService.leaseKeepAlive.path;

/** Only its body shows whether a v2 `PUT` is a renewal. */
const RENEWALS_AND_MONITORING =
  /^PUT \/v2\/keys|^POST \/api\/locks|^\w+ \/(?:api\/renew|v3\w*\/(?:kv\/)?lease\/keepalive|health|livez|readyz|metrics|version)/;
/** A browser does not reconnect after an error status. */
const EVENT_STREAMS = /^GET \/api\/events/;
const ORIGIN = /^https?:\/\/[^/]*/i;

/** An HTTP `request` that is exempt starts at once. If only its `calls` are, it waits in the queue for input. */
export function httpExemption(method = '', url = ''): 'request' | 'calls' | 'none' {
  const line = `${method} ${url.startsWith('/') ? url : url.replace(ORIGIN, '')}`;
  if (RENEWALS_AND_MONITORING.test(line)) return 'request';
  return EVENT_STREAMS.test(line) ? 'calls' : 'none';
}
