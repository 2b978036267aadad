/** Users, roles, tokens and permission checks. See README.md. */
export type { AuthChange } from './auth-change.js';
export { AuthStore, FIRST_AUTH_REVISION, type RoleRecord, type UserRecord } from './auth-store.js';
export { hasInvertedRange, withoutInvertedRanges } from './inverted-ranges.js';
export { type JwtClaims, type JwtKeys, readJwt, signJwt } from './jwt.js';
export { decodePasswordHash } from './password-hash.js';
export { Tokens, type ValidToken } from './tokens.js';
export { type AuthErrorCode, type Caller, type KeyRequest, ANONYMOUS, ROOT } from './types.js';
export { type KeyPermissions, type KeysOfLease, allows, coversLease } from './permission-check.js';
