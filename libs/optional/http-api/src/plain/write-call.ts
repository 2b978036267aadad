/** What `PUT`, `DELETE` and transactions share: the body, the write ID, the lock and cancellation. */
import { WRITE_ID, fromByteString, parseWriteId } from '@conclave/base';
import {
  type Compare,
  CompareResult,
  KvService,
  type MethodDescriptor,
  type RequestOp,
  type ResponseOp,
  createdAt,
  prefixRange,
} from '@conclave/wire';
import { ApiError, type ErrorCode, hasCode, invalidValue } from './api-error.js';
import type { ApiRequest } from './api-request.js';
import { Cancellation } from './cancellation.js';
import { type Guard, guardedResults, guardedTxn } from './guarded-write.js';
import { type KeyRange, readKeyLeases } from './key-leases.js';
import { positionOf } from './key-selection.js';

export interface Write {
  /** The keys that the write may replace or delete. */
  readonly replaced: readonly KeyRange[];
  /** The check for `?lock=`. */
  readonly lock: Guard | null;
  readonly writeId: string | null;
}

export function writeOf({ message, target }: ApiRequest, replaced: readonly KeyRange[]): Write {
  const writeId = (message.headers[WRITE_ID] as string | undefined) ?? null;
  if (writeId !== null && !parseWriteId(writeId)?.position) {
    throw invalidValue('Write-Id', 'a version 7 UUID, or UUID/SEQUENCE/LOWEST', writeId);
  }
  // Members find the time 0 malformed, and a gateway would conclude that they lack write IDs.
  if (writeId?.startsWith('00000000-0000-')) {
    throw new ApiError('write-id-rejected', 'Write-Id has expired, because its time is 0');
  }
  return { replaced, lock: lockGuard(target.text('lock')), writeId };
}

export const LOCK_PATTERN = /^([\s\S]+)@([1-9][0-9]{0,14})$/;

/**
 * The lock is a parameter, because a write whose header a proxy has dropped would be applied unguarded.
 *
 * It names either the holder's key or its queue. A transaction has no "or", so the write is in the branch
 * that runs unless all create revisions differ from the token.
 */
function lockGuard(parameter: string | null): Guard | null {
  if (parameter === null) return null;
  const [, name, digits] = LOCK_PATTERN.exec(parameter) ?? [];
  if (name === undefined)
    throw invalidValue('lock', 'a lock and its fencing token, such as locks/job@12', parameter);
  const token = Number(digits);
  const text = `the lock is not held with the fencing token ${token}; acquire it again`;
  const error = (): ApiError => new ApiError('lock-lost', text);
  const key: Compare = {
    ...createdAt(fromByteString(name), token),
    result: CompareResult.NOT_EQUAL,
  };
  const queue = { ...key, ...prefixRange(`${name}/`) };
  return { compare: [key, queue], branch: 'failure', error };
}

/** Applies `operations` under the lock and `conditions`, or throws the error of the first that fails. */
export async function sendGuarded(
  request: ApiRequest,
  write: Write,
  conditions: readonly Guard[],
  operations: RequestOp[],
): Promise<{ revision: number; results: ResponseOp[] }> {
  const guards = write.lock === null ? conditions : [write.lock, ...conditions];
  try {
    const response = await sendWrite(request, write, KvService.txn, guardedTxn(guards, operations));
    return { revision: positionOf(response).revision, results: guardedResults(guards, response) };
  } catch (error) {
    if (write.lock === null || !hasCode(error, 'permission-denied')) throw error;
    const advice =
      'besides its keys, a write with lock=NAME@TOKEN needs to read NAME and the prefix NAME/';
    throw new ApiError(error.code, `${error.message}; ${advice}`);
  }
}

/**
 * A canceled write may still be applied, and the removal of a key's previous lease needs its result.
 * If the client disconnects, the write is therefore canceled only if it is delayed and no key has
 * such a lease.
 */
export async function sendWrite<Request, Response>(
  { caller, limits }: ApiRequest,
  { replaced, writeId }: Write,
  method: MethodDescriptor<Request, Response>,
  fields: Partial<Request>,
): Promise<Response> {
  if (replaced.length === 0) return caller.call(method, fields, { writeId });
  caller.cancellation.throwIfCanceled();
  const cancellation = new Cancellation();
  const dueMs = performance.now() + limits.writeGraceMs;
  const cancel = (): void => {
    readKeyLeases([{ caller, keys: replaced, revision: 0 }]).then(
      (leases) => leases.flat().length === 0 && cancellation.cancel(),
      // The write continues until its timeout.
      () => {},
    );
  };
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    timer = setTimeout(cancel, Math.max(0, dueMs - performance.now()));
  };
  caller.cancellation.on(stop);
  try {
    return await caller.call(method, fields, { writeId, cancellation });
  } finally {
    caller.cancellation.off(stop);
    clearTimeout(timer);
  }
}

export function readBody({ response, bodies, limits }: ApiRequest): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const fail = (code: ErrorCode, text: string): void => reject(new ApiError(code, text));
    bodies.read(
      response,
      (body) => {
        if (typeof body !== 'string') resolve(body);
        else if (body === 'too-large') fail('too-large', 'the body exceeds --max-request-bytes');
        else if (body === 'too-many') fail('too-many-requests', 'too many bodies are in flight');
        else fail('body-timeout', `the body did not arrive within ${limits.bodyMs} ms`);
      },
      () => fail('invalid-request', 'the body is incomplete'),
    );
  });
}
