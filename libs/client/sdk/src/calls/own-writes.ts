/**
 * Reports this client's writes of its registered keys, whichever method made them. A watch event does not
 * name its author, and a registration must not undo what its own program did.
 */
import { compareBytes, equalBytes } from '@conclave/base';
import {
  type DeleteRangeRequest,
  KvService,
  type MethodDescriptor,
  type PutRequest,
  type RequestOp,
  type ResponseHeader,
  type TxnRequest,
  type TxnResponse,
} from '@conclave/wire';
import { ClientError } from '../client-error.js';

export interface OwnWrite {
  readonly isDelete: boolean;
  /** Null if the outcome is unknown. */
  readonly revision: number | null;
}

/** The writes of one stored key. */
export class KeyWrites {
  readonly key: Uint8Array;
  /** The write that has completed last. */
  latest: OwnWrite | null = null;
  /** These never reject, and settle after `latest` is updated. */
  readonly inFlight = new Set<Promise<void>>();

  constructor(key: Uint8Array) {
    this.key = key;
  }

  track(operation: Operation, result: Promise<WriteResponse>): void {
    const possible = effectOn(this.key, operation);
    if (possible === null) return;
    const succeeded = (response: WriteResponse): void => {
      const effect = effectOn(this.key, operation, response as TxnResponse);
      const revision = response.header?.revision ?? 0;
      if (effect !== null) this.latest = { isDelete: effect === 'delete', revision };
    };
    const failed = (error: unknown): void => {
      if (error instanceof ClientError && !error.outcomeUnknown) return;
      this.latest = { isDelete: possible === 'delete', revision: null };
    };
    const settled: Promise<void> = result
      .then(succeeded, failed)
      .then(() => void this.inFlight.delete(settled));
    this.inFlight.add(settled);
  }
}

type Operation = RequestOp['request'];
type WriteResponse = { readonly header: ResponseHeader | null };

export class OwnWrites {
  readonly keys = new Set<KeyWrites>();

  observe<Q, R>(method: MethodDescriptor<Q, R>, message: Q, result: Promise<R>): void {
    const operation = this.keys.size === 0 ? null : operationOf(method.path, message);
    if (operation === null) return;
    for (const key of this.keys) key.track(operation, result as Promise<WriteResponse>);
  }
}

function operationOf(path: string, message: unknown): Operation {
  switch (path) {
    case KvService.put.path:
      return { $case: 'requestPut', requestPut: message as PutRequest };
    case KvService.deleteRange.path:
      return { $case: 'requestDeleteRange', requestDeleteRange: message as DeleteRangeRequest };
    case KvService.txn.path:
      return { $case: 'requestTxn', requestTxn: message as TxnRequest };
    default:
      return null;
  }
}

/** Without a response, both branches of a transaction count. */
function effectOn(key: Uint8Array, op: Operation, response?: TxnResponse): 'put' | 'delete' | null {
  if (op?.$case === 'requestPut') return equalBytes(op.requestPut.key, key) ? 'put' : null;
  if (op?.$case === 'requestDeleteRange')
    return covers(op.requestDeleteRange, key) ? 'delete' : null;
  if (op?.$case !== 'requestTxn') return null;
  const { success, failure } = op.requestTxn;
  const taken = response?.succeeded === true ? success : failure;
  for (const [at, { request }] of (response ? taken : [...success, ...failure]).entries()) {
    const inner = response?.responses[at]?.response;
    const effect = effectOn(
      key,
      request,
      inner?.$case === 'responseTxn' ? inner.responseTxn : undefined,
    );
    if (effect !== null) return effect;
  }
  return null;
}

function covers({ key: start, rangeEnd: end }: DeleteRangeRequest, key: Uint8Array): boolean {
  if (end.length === 0) return equalBytes(start, key);
  const isOpen = end.length === 1 && end[0] === 0;
  return compareBytes(start, key) <= 0 && (isOpen || compareBytes(key, end) < 0);
}
