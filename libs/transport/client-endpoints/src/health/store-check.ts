/**
 * The read behind the health endpoints: a keys-only Range of one key, linearizable or serializable.
 *
 * It runs as root, and an authentication error still counts as success. A store that is being
 * filled from another cluster is live but not ready, so that the member is not restarted.
 */
import { type CallHandler, encodeUtf8, IMPORT_IN_PROGRESS, Status } from '@conclave/base';
import { callOnce } from '@conclave/sockets';
import { EtcdError, KvService, RangeRequest } from '@conclave/wire';

const KEY = encodeUtf8('health');
const AUTH_TEXTS: ReadonlySet<string> = new Set<string>([
  EtcdError.USER_EMPTY,
  EtcdError.PERMISSION_DENIED,
]);

function request(serializable: boolean): Uint8Array {
  const range = RangeRequest.create({ key: KEY, limit: 1, keysOnly: true, serializable });
  return RangeRequest.encode(range);
}

/** Calls `done` with the reason for the failure, or with null. */
export type StoreCheck = (serializable: boolean, done: (failure: string | null) => void) => void;

export function storeCheck(handler: CallHandler, timeoutMs: number): StoreCheck {
  const linearizable = request(false);
  const local = request(true);
  return (serializable, done) => {
    const bytes = serializable ? local : linearizable;
    callOnce(handler, KvService.range.path, bytes, timeoutMs, (code, message) => {
      const isReadable =
        AUTH_TEXTS.has(message) || (serializable && message === IMPORT_IN_PROGRESS);
      done(code === Status.OK || isReadable ? null : message);
    });
  };
}
