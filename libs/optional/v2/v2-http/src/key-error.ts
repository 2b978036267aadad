/** Errors of the v2 keys API: code, text and HTTP status, which clients match on. */
import type { ServerResponse } from 'node:http';
import { Status, type StatusCode, quoteText } from '@conclave/base';
import { EtcdError, type V2Response } from '@conclave/wire';

import { sendBody } from '@conclave/client-endpoints';

export interface KeyError {
  readonly code: number;
  readonly cause: string;
  /** 0 if the request did not reach the store. */
  readonly index: number;
}

export const JSON_TYPE = 'application/json';

/**
 * The codes that this package and the discovery registry return. @conclave/v2 defines the store's.
 */
export const KeyErrorCode = {
  KEY_NOT_FOUND: 100,
  COMPARE_FAILED: 101,
  NOT_A_FILE: 102,
  TOO_MANY_PEERS: 103,
  KEY_EXISTS: 105,
  ROOT_IS_READ_ONLY: 107,
  UNAUTHORIZED: 110,
  NO_PREV_VALUE: 201,
  BAD_TTL: 202,
  BAD_INDEX: 203,
  INVALID_FIELD: 209,
  INVALID_FORM: 210,
  VALUE_ON_REFRESH: 211,
  NO_TTL_ON_REFRESH: 212,
  RAFT_INTERNAL: 300,
} as const;

const TEXTS: Readonly<Record<number, string>> = Object.freeze({
  100: 'Key not found',
  101: 'Compare failed',
  102: 'Not a file',
  103: 'Reached the max number of peers in the cluster',
  104: 'Not a directory',
  105: 'Key already exists',
  107: 'Root is read only',
  108: 'Directory not empty',
  110: 'The request requires user authentication',
  201: 'PrevValue is Required in POST form',
  202: 'The given TTL in POST form is not a number',
  203: 'The given index in POST form is not a number',
  209: 'Invalid field',
  210: 'Invalid POST form',
  211: 'Value provided on refresh',
  212: 'A TTL must be provided on refresh',
  300: 'Raft Internal Error',
  301: 'During Leader Election',
  400: 'watcher is cleared due to etcd recovery',
  401: 'The event in requested index is outdated and cleared',
});

/** All others are 400. */
const STATUS: Readonly<Record<number, number>> = Object.freeze({
  100: 404,
  101: 412,
  102: 403,
  105: 412,
  108: 403,
  110: 401,
  300: 500,
  301: 500,
});

/** `status` overrides etcd's HTTP status, for example to make clients retry. */
export function sendKeyError(
  response: ServerResponse,
  { code, cause, index }: KeyError,
  status = STATUS[code] ?? 400,
): void {
  const message = quoteText(TEXTS[code] ?? '');
  response.setHeader('X-Etcd-Index', index);
  const causeField = cause === '' ? '' : `"cause":${quoteText(cause)},`;
  const body = `{"errorCode":${code},"message":${message},${causeField}"index":${index}}\n`;
  sendBody(response, status, JSON_TYPE, body);
}

const AUTH_ERRORS: ReadonlySet<string> = new Set<string>([
  EtcdError.USER_EMPTY,
  EtcdError.PERMISSION_DENIED,
  EtcdError.BAD_TOKEN,
]);

export const UNAUTHORIZED: KeyError = Object.freeze({
  code: KeyErrorCode.UNAUTHORIZED,
  cause: 'Insufficient credentials',
  index: 0,
});

export function isAuthError(message: string): boolean {
  return AUTH_ERRORS.has(message);
}

/** Converts the status of a failed call to a v2 error. */
export function toKeyError(status: StatusCode, message: string): KeyError {
  if (isAuthError(message)) return UNAUTHORIZED;
  const isLate = status === Status.DEADLINE_EXCEEDED;
  const cause = isLate ? EtcdError.TIMEOUT : message;
  return { code: KeyErrorCode.RAFT_INTERNAL, cause, index: 0 };
}

export function setIndexes(
  response: ServerResponse,
  { etcdIndex, raftIndex, raftTerm }: Pick<V2Response, 'etcdIndex' | 'raftIndex' | 'raftTerm'>,
): void {
  response.setHeader('X-Etcd-Index', etcdIndex);
  // A standalone store has no Raft log.
  if (raftTerm === 0) return;
  response.setHeader('X-Raft-Index', raftIndex);
  response.setHeader('X-Raft-Term', raftTerm);
}
