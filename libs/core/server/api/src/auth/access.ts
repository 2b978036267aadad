/**
 * Identifies callers and checks their permissions. Requests that go through the log are checked
 * again when they are applied.
 *
 * A caller is identified by its token or, without one, by the common name of its certificate. Both
 * are ignored while authentication is disabled. Every check uses the current users and roles, so a
 * revoked permission also affects calls in progress.
 */
import {
  type AuthErrorCode,
  type Caller,
  type JwtClaims,
  type JwtKeys,
  type KeyRequest,
  type KeyPermissions,
  ANONYMOUS,
  allows,
  coversLease,
  readJwt,
  withoutInvertedRanges,
} from '@conclave/auth';
import {
  type ByteString,
  type RequestHeaders,
  CallerMetadata,
  type Index,
  type Metadata,
  NUMBER_MAX,
  equalBytes,
} from '@conclave/base';
import { type Cache, CacheMap, residentBytes } from '@conclave/memory';
import type { KeyRange, RangeSet } from '@conclave/mvcc';
import type { ProposalResult, ReplicaView } from '@conclave/replica';
import type { WatchPermissions } from '@conclave/watch';
import type {
  MethodPermission,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '@conclave/wire';
import { failureOf, statusText } from '../error-table.js';
import type { AuthPorts } from '../options.js';

export type AccessErrorCode = AuthErrorCode | 'bad-token';

/** The number of letters before the index in a simple token. */
export const TOKEN_LETTERS = 16;
/** About 4,000 tokens that are signed with RSA. */
const CLAIMS_CACHED_BYTES = 4 * 2 ** 20;
const CLAIMS_BYTES = 200;
const BEARER = 'Bearer ';

export class Access {
  readonly #replica: Pick<ReplicaView, 'machine' | 'nowMs'>;
  readonly #keys: JwtKeys | null;
  readonly #wallMs: () => number;
  /**
   * Caches the claims of verified JWTs, because a signature check costs as much as many requests.
   */
  readonly #claims = new CacheMap<JwtClaims>(CLAIMS_CACHED_BYTES, (token, { username }) =>
    Math.ceil(
      residentBytes({ heapBytes: CLAIMS_BYTES + token.length + username.length, nativeBytes: 0 }),
    ),
  );
  readonly #keysOf: (lease: bigint) => Iterable<ByteString>;

  constructor(replica: Pick<ReplicaView, 'machine' | 'nowMs'>, ports: AuthPorts | undefined) {
    this.#replica = replica;
    this.#keys = ports?.jwt?.keys ?? null;
    this.#wallMs = () => ports?.wallMs() ?? 0;
    this.#keysOf = (lease) => replica.machine.leases.attached(lease);
  }

  get cache(): Cache {
    return this.#claims;
  }

  /** True if permissions are enforced. */
  get isEnforced(): boolean {
    return this.#replica.machine.auth.isEnforced;
  }

  /** True while users and roles are being loaded from a snapshot. No call may begin meanwhile. */
  get isLoading(): boolean {
    return this.#replica.machine.auth.isLoading;
  }

  callerOf({ metadata }: RequestHeaders): Caller | AccessErrorCode {
    const { enabled, revision } = this.#replica.machine.auth;
    if (!enabled) return ANONYMOUS;
    const username = metadata.get(CallerMetadata.USER);
    if (username !== undefined) return { username, revision };
    const token = tokenOf(metadata);
    if (token !== undefined) return this.#byToken(token, revision);
    const commonName = metadata.get(CallerMetadata.COMMON_NAME);
    if (commonName === undefined) return ANONYMOUS;
    return commonName === '' ? 'permission-denied' : { username: commonName, revision };
  }

  /**
   * Returns why the caller may not use a method that requires `permission`, or null. Permissions that
   * depend on the request body are not checked.
   */
  checkMethod(permission: MethodPermission, headers: RequestHeaders): AccessErrorCode | null {
    if (permission === 'open' || permission === 'internal') return null;
    const caller = this.callerOf(headers);
    if (permission === 'optional') return caller === 'bad-token' ? caller : null;
    if (typeof caller === 'string') return caller;
    const { auth } = this.#replica.machine;
    return permission === 'admin' ? auth.checkAdmin(caller) : auth.checkUser(caller);
  }

  /** Returns null if the caller is an administrator or satisfies `isSelf`. */
  checkSelfOrAdmin(
    headers: RequestHeaders,
    isSelf: (username: string) => boolean,
  ): AccessErrorCode | null {
    const caller = this.callerOf(headers);
    if (typeof caller === 'string') return caller;
    const denial = this.#replica.machine.auth.checkAdmin(caller);
    return denial !== null && caller.username !== '' && isSelf(caller.username) ? null : denial;
  }

  /** Checks the key permissions of a read that does not go through the log. */
  checkKeys(headers: RequestHeaders, type: 'range', request: RangeRequest): AccessErrorCode | null;
  checkKeys(
    headers: RequestHeaders,
    type: 'put' | 'delete-range' | 'txn',
    request: PutRequest | DeleteRangeRequest | TxnRequest,
  ): AccessErrorCode | null;
  checkKeys(
    headers: RequestHeaders,
    type: KeyRequest['type'],
    request: object,
  ): AccessErrorCode | null {
    if (!this.isEnforced) return null;
    const permissions = this.#permissions(headers);
    if (typeof permissions === 'string') return permissions;
    const checked = withoutInvertedRanges({ type, request } as KeyRequest);
    return allows(permissions, checked, this.#keysOf) ? null : 'permission-denied';
  }

  /** Returns the keys that the caller may read, or null for all keys. */
  readableKeys(headers: RequestHeaders): RangeSet | AccessErrorCode | null {
    if (!this.isEnforced) return null;
    const permissions = this.#permissions(headers);
    return typeof permissions === 'string' ? permissions : permissions.read;
  }

  /**
   * Listing the keys of a lease requires read permission on all of them. Renewing the lease
   * requires write permission.
   */
  checkLease(
    headers: RequestHeaders,
    lease: bigint,
    permission: 'read' | 'write',
  ): AccessErrorCode | null {
    if (!this.isEnforced) return null;
    const permissions = this.#permissions(headers);
    if (typeof permissions === 'string') return permissions;
    return coversLease(permissions[permission], lease, this.#keysOf) ? null : 'permission-denied';
  }

  /**
   * Reports whether a proposal failed because users or roles changed, or authentication was
   * enabled, before it was applied. Such a proposal had no effect and can be retried with the
   * caller's current identity.
   */
  isOutdated(headers: RequestHeaders, result: ProposalResult): boolean {
    if (!result.ok || result.result.ok) return false;
    const { code } = result.result;
    if (code === 'old-auth-revision') return true;
    if (code !== 'user-empty') return false;
    const caller = this.callerOf(headers);
    return typeof caller !== 'string' && caller.username !== '';
  }

  watchPermissions(headers: RequestHeaders): WatchPermissions {
    return new WatchStreamPermissions(this, this.#replica, headers);
  }

  /** The result repeats the check of an administrator's call, but ignores the token's expiry. */
  adminCheck(headers: RequestHeaders): () => AccessErrorCode | null {
    const caller = this.callerOf(headers);
    if (typeof caller === 'string') return () => caller;
    // `auth enable` must not abort a backup.
    if (caller.username === '') return () => null;
    const login = this.loginOf(headers);
    return () =>
      login?.hasOldPassword() ? 'bad-token' : this.#replica.machine.auth.checkAdmin(caller);
  }

  /** Returns the login of a stream's caller, or null if the caller has not used a password. */
  loginOf(headers: RequestHeaders): StreamLogin | null {
    const { metadata } = headers;
    if (tokenOf(metadata) === undefined || metadata.has(CallerMetadata.USER)) return null;
    const caller = this.callerOf(headers);
    return typeof caller === 'string' || caller === ANONYMOUS
      ? null
      : new StreamLogin(this.#replica, caller);
  }

  /**
   * Returns the index of the entry that issued the caller's token if that entry is not applied here
   * yet, and otherwise 0. A client that logged in on another member can arrive before the entry.
   */
  awaitedIndex(headers: RequestHeaders): Index {
    // The applied index is 0 until the snapshot has been loaded.
    if (this.isLoading) return 1;
    const token = this.simpleToken(headers);
    const index = token === undefined ? 0 : loginIndexOf(token);
    return index > this.#replica.machine.appliedIndex ? index : 0;
  }

  /** The token that the caller sent, valid or not. Undefined if there is none or tokens are JWTs. */
  simpleToken({ metadata }: RequestHeaders): string | undefined {
    return this.#keys === null ? tokenOf(metadata) : undefined;
  }

  /** Returns the metadata that identifies the caller to another member. */
  credentials(headers: RequestHeaders): Metadata {
    const caller = this.callerOf(headers);
    const out = new Map<string, string>();
    if (typeof caller !== 'string' && caller.username !== '') {
      return out.set(CallerMetadata.USER, caller.username);
    }
    for (const name of [...TOKEN_NAMES, CallerMetadata.COMMON_NAME]) {
      const value = headers.metadata.get(name);
      if (value !== undefined) out.set(name, value);
    }
    return out;
  }

  #permissions(headers: RequestHeaders): KeyPermissions | AccessErrorCode {
    const caller = this.callerOf(headers);
    return typeof caller === 'string'
      ? caller
      : this.#replica.machine.auth.callerPermissions(caller);
  }

  #byToken(token: string, revision: number): Caller | AccessErrorCode {
    if (this.#keys !== null) {
      const claims = this.#byJwt(this.#keys, token);
      if (typeof claims === 'string') return claims;
      // Only checks of keys compare revisions, so the token would otherwise remain valid for administration.
      const isRevoked =
        claims.revision < this.#replica.machine.auth.passwordRevision(claims.username);
      return isRevoked ? 'old-auth-revision' : claims;
    }
    const username = this.#replica.machine.tokens.use(token, this.#replica.nowMs);
    return username === null ? 'bad-token' : { username, revision };
  }

  #byJwt(keys: JwtKeys, token: string): Caller | AccessErrorCode {
    const nowSeconds = this.#wallMs() / 1_000;
    const cached = this.#claims.get(token);
    if (cached !== undefined && (cached.exp === null || nowSeconds < cached.exp)) return cached;
    this.#claims.delete(token);
    const claims = readJwt(keys, token, nowSeconds);
    if (claims === null) return 'bad-token';
    this.#claims.set(token, claims);
    return claims;
  }
}

/** The index of the log entry that issued a simple token; 0 if the token is malformed. */
export function loginIndexOf(token: string): Index {
  if (token.charAt(TOKEN_LETTERS) !== '.') return 0;
  const index = Number(token.slice(TOKEN_LETTERS + 1));
  return Number.isInteger(index) && index > 0 && index <= NUMBER_MAX ? index : 0;
}

const TOKEN_NAMES = ['token', 'authorization'] as const;

function tokenOf(metadata: Metadata): string | undefined {
  const token = metadata.get('token') ?? metadata.get('authorization');
  return token?.startsWith(BEARER) ? token.slice(BEARER.length) : token;
}

/** The login that has opened a stream. It outlives its token, but not its password. */
export class StreamLogin {
  readonly #replica: Pick<ReplicaView, 'machine'>;
  readonly #caller: Caller;
  #hash: Uint8Array | undefined;

  constructor(replica: Pick<ReplicaView, 'machine'>, caller: Caller) {
    this.#replica = replica;
    this.#caller = caller;
    this.#hash = replica.machine.auth.user(caller.username)?.password;
  }

  /** Compares hashes, because a snapshot does not show when a password has changed. */
  hasOldPassword(): boolean {
    const { auth } = this.#replica.machine;
    const { username, revision } = this.#caller;
    const hash = auth.user(username)?.password;
    if (!auth.enabled || hash === undefined) return false;
    // A JWT can arrive before this member has applied the password that it was issued for.
    if (revision >= auth.passwordRevision(username)) this.#hash = hash;
    return this.#hash === undefined || !equalBytes(this.#hash, hash);
  }
}

/**
 * The permissions of one watch stream. The username is remembered, because a watch depends on the
 * user's permissions and password, and outlives the token that created it.
 */
class WatchStreamPermissions implements WatchPermissions {
  readonly #access: Access;
  readonly #replica: Pick<ReplicaView, 'machine'>;
  readonly #headers: RequestHeaders;
  #username = '';
  #login: StreamLogin | null = null;

  constructor(access: Access, replica: Pick<ReplicaView, 'machine'>, headers: RequestHeaders) {
    this.#access = access;
    this.#replica = replica;
    this.#headers = headers;
  }

  checkCreate(range: KeyRange): string | null {
    const { isEnforced, isLoading } = this.#replica.machine.auth;
    if (!isEnforced) return null;
    // Clients and gateways respond to this reason by opening a new stream, which waits for the load.
    if (isLoading) return cancelReason('bad-token');
    const caller = this.#access.callerOf(this.#headers);
    if (typeof caller === 'string') return cancelReason(caller);
    this.#username = caller.username;
    this.#login ??= this.#access.loginOf(this.#headers);
    return this.#check(range, caller.revision);
  }

  checkLogin(): string | null {
    return this.#login?.hasOldPassword() ? failureOf('password-changed').message : null;
  }

  checkExisting(range: KeyRange): string | null {
    const { enabled, revision } = this.#replica.machine.auth;
    return enabled ? this.#check(range, revision) : null;
  }

  #check(range: KeyRange, revision: number): string | null {
    const permissions = this.#replica.machine.auth.callerPermissions({
      username: this.#username,
      revision,
    });
    if (typeof permissions === 'string') return cancelReason(permissions);
    return permissions.read.covers(range) ? null : cancelReason('permission-denied');
  }
}

/** Formats the error as Go prints a status, because clients compare the full text. */
function cancelReason(code: AccessErrorCode): string {
  return statusText(failureOf(code));
}
