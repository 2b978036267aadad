/**
 * The question behind every health endpoint: can the store be read? One Range of one key, limit 1,
 * keys only, linearizable or from this member alone.
 *
 * It is asked as root. A store that answers "who are you" all the same is in order, too. One that
 * is being filled from another cluster is not ready, but a member must not be restarted for it.
 */
import { type CallHandler, encodeUtf8, STORE_FILLING, Status } from '@conclave/base';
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

/** `done(null)` if the store can be read, else why not. */
export type StoreCheck = (serializable: boolean, done: (why: string | null) => void) => void;

export function storeCheck(handler: CallHandler, timeoutMs: number): StoreCheck {
  const linearizable = request(false);
  const local = request(true);
  return (serializable, done) => {
    const bytes = serializable ? local : linearizable;
    callOnce(handler, KvService.range.path, bytes, timeoutMs, (code, message) => {
      const isWell = AUTH_TEXTS.has(message) || (serializable && message === STORE_FILLING);
      done(code === Status.OK || isWell ? null : message);
    });
  };
}
