/** Who asks, what can be wrong with it, and the one name that means more than others. */
import type { WriteRequest } from '@conclave/mvcc';
import type { RangeRequest } from '@conclave/wire';

/** Named errors; `api` maps them to etcd's code and text. */
export type AuthErrorCode =
  | 'root-user-missing'
  | 'root-role-missing'
  | 'user-exists'
  /** Also: authentication is on, and nobody says who asks. */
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

/** A user and a role. Authentication cannot be switched on unless this user has this role. */
export const ROOT = 'root';

/** Who asks, and the revision of the auth store at which that was found out. */
export interface Caller {
  /** '': nobody said. */
  readonly username: string;
  readonly revision: number;
}

export const NOBODY: Caller = Object.freeze({ username: '', revision: 0 });

/** Everything that names keys: reads as well as writes. */
export type KeyRequest =
  | { readonly type: 'range'; readonly request: RangeRequest }
  | Exclude<WriteRequest, { readonly type: 'delete-keys' }>;
