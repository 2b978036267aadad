/** Callers, requests and error codes. */
import type { WriteRequest } from '@conclave/mvcc';
import type { RangeRequest } from '@conclave/wire';

/** The `api` package maps these to etcd's status codes and messages. */
export type AuthErrorCode =
  | 'root-user-missing'
  | 'root-role-missing'
  | 'user-exists'
  /** Also returned for an anonymous caller while authentication is enabled. */
  | 'user-empty'
  | 'user-not-found'
  | 'role-exists'
  | 'role-empty'
  | 'role-not-found'
  | 'role-not-granted'
  | 'permission-not-given'
  | 'permission-not-granted'
  | 'permission-denied'
  | 'bad-auth-management'
  | 'auth-not-enabled'
  | 'login-failed'
  | 'old-auth-revision';

/** The name of the root user and of the root role. */
export const ROOT = 'root';

/** A user, and the auth revision at which the user was authenticated. */
export interface Caller {
  /** Empty for an anonymous caller. */
  readonly username: string;
  readonly revision: number;
}

export const ANONYMOUS: Caller = Object.freeze({ username: '', revision: 0 });

/** A request that reads or writes keys. */
export type KeyRequest =
  | { readonly type: 'range'; readonly request: RangeRequest }
  | Exclude<WriteRequest, { readonly type: 'delete-keys' }>;

/** The `key` and `range_end` of a request or a permission. */
export interface KeySelection {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}
