/** What a dry run needs to know about authentication. A request in the log is assumed to be permitted. */
import { ROOT, decodePasswordHash } from '@conclave/auth';
import { EMPTY_BYTES, type EngineRow, equalBytes } from '@conclave/base';
import {
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  RequestField,
  User,
  decodeInternalRaftRequest,
} from '@conclave/wire';
import { AUTH_KEY, decodeNumbers, userKey } from './rows.js';

export interface AuthSummary {
  isEnabled: boolean;
  /** Empty if root has no password. */
  rootHash: Uint8Array;
}

export type AuthUpdate = (auth: AuthSummary) => void;

/** Throws DecodeError. */
export function readAuthRow(auth: AuthSummary, { key, value }: EngineRow): null {
  if (equalBytes(key, AUTH_KEY)) auth.isEnabled = decodeNumbers(value, 2)?.[0] === 1;
  if (equalBytes(key, userKey(ROOT))) auth.rootHash = Uint8Array.from(User.decode(value).password);
  return null;
}

/** Returns null if the entry does not change the summary. Throws DecodeError. */
export function authUpdateOf(field: number, data: Uint8Array): AuthUpdate | null {
  if (field === RequestField.AUTH_ENABLE || field === RequestField.AUTH_DISABLE)
    return (auth) => void (auth.isEnabled = field === RequestField.AUTH_ENABLE);
  if (field === RequestField.AUTH_USER_DELETE) {
    if (AuthUserDeleteRequest.decode(decodeInternalRaftRequest(data).body).name !== ROOT)
      return null;
    return (auth) => void (auth.rootHash = auth.isEnabled ? auth.rootHash : EMPTY_BYTES);
  }
  const isAdded = field === RequestField.AUTH_USER_ADD;
  if (!isAdded && field !== RequestField.AUTH_USER_CHANGE_PASSWORD) return null;
  const codec = isAdded ? AuthUserAddRequest : AuthUserChangePasswordRequest;
  const { name, hashedPassword } = codec.decode(decodeInternalRaftRequest(data).body);
  const hash = name === ROOT ? decodePasswordHash(hashedPassword) : null;
  if (hash === null) return null;
  // Adding an existing user fails.
  return (auth) =>
    void (auth.rootHash = isAdded && auth.rootHash.length > 0 ? auth.rootHash : hash);
}
