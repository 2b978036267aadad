/**
 * Who calls, and whether that is enough: the one door to rights for everything that does not go
 * through the log. What does is judged again where it is applied.
 *
 * A caller is known by its token, else by the common name of its certificate. While authentication
 * is off nobody looks at either. Each check is made against the users of this moment, so a right
 * that is taken back counts from then on, also for calls under way.
 */
import {
  type AuthErrorCode,
  type Caller,
  type JwtClaims,
  type JwtKeys,
  type KeyRequest,
  type KeyRights,
  NOBODY,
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
} from '@conclave/base';
import type { KeyRange, RangeSet } from '@conclave/mvcc';
import type { ProposalResult, ReplicaView } from '@conclave/replica';
import type { WatchRights } from '@conclave/watch';
import type { MethodRight, RangeRequest, TxnRequest } from '@conclave/wire';
import { failureOf, statusText } from './error-table.js';
import type { AuthPorts } from './options.js';

export type AccessErrorCode = AuthErrorCode | 'bad-token';

/** Letters before the index in a simple token. */
export const TOKEN_LETTERS = 16;
const CLAIMS_KEPT_MAX = 4_096;
const BEARER = 'Bearer ';

export class Access {
  readonly #replica: Pick<ReplicaView, 'machine' | 'nowMs'>;
  readonly #keys: JwtKeys | null;
  readonly #wallMs: () => number;
  /** Of tokens whose signature was found to hold: checking one costs as much as many requests. */
  readonly #claims = new Map<string, JwtClaims>();
  readonly #keysOf: (lease: bigint) => Iterable<ByteString>;

  constructor(replica: Pick<ReplicaView, 'machine' | 'nowMs'>, ports: AuthPorts | undefined) {
    this.#replica = replica;
    this.#keys = ports?.jwt?.keys ?? null;
    this.#wallMs = () => ports?.wallMs() ?? 0;
    this.#keysOf = (lease) => replica.machine.leases.attached(lease);
  }

  /** False: everybody may do everything. */
  get isOn(): boolean {
    return this.#replica.machine.auth.isEnforced;
  }

  /** True while users and roles are being loaded from a snapshot. No call may begin meanwhile. */
  get isLoading(): boolean {
    return this.#replica.machine.auth.isLoading;
  }

  callerOf({ metadata }: RequestHeaders): Caller | AccessErrorCode {
    const { enabled, revision } = this.#replica.machine.auth;
    if (!enabled) return NOBODY;
    const username = metadata.get(CallerMetadata.USER);
    if (username !== undefined) return { username, revision };
    const token = tokenOf(metadata);
    if (token !== undefined) return this.#byToken(token, revision);
    const commonName = metadata.get(CallerMetadata.COMMON_NAME);
    if (commonName === undefined) return NOBODY;
    return commonName === '' ? 'permission-denied' : { username: commonName, revision };
  }

  /**
   * Why the caller may not call a method that takes this right, as far as that can be told before
   * its request.
   */
  methodRefusal(right: MethodRight, head: RequestHeaders): AccessErrorCode | null {
    if (right === 'open' || right === 'inside') return null;
    const caller = this.callerOf(head);
    if (right === 'optional') return caller === 'bad-token' ? caller : null;
    if (typeof caller === 'string') return caller;
    const { auth } = this.#replica.machine;
    return right === 'admin' ? auth.adminRefusal(caller) : auth.userRefusal(caller);
  }

  /** Null: whoever calls is an administrator, or this user. */
  selfRefusal(head: RequestHeaders, isSelf: (username: string) => boolean): AccessErrorCode | null {
    const caller = this.callerOf(head);
    if (typeof caller === 'string') return caller;
    const refusal = this.#replica.machine.auth.adminRefusal(caller);
    return refusal !== null && caller.username !== '' && isSelf(caller.username) ? null : refusal;
  }

  /** Of a read that does not go through the log. */
  keyRefusal(head: RequestHeaders, type: 'range', request: RangeRequest): AccessErrorCode | null;
  keyRefusal(head: RequestHeaders, type: 'txn', request: TxnRequest): AccessErrorCode | null;
  keyRefusal(head: RequestHeaders, type: 'range' | 'txn', request: object): AccessErrorCode | null {
    if (!this.isOn) return null;
    const rights = this.#rightsOf(head);
    if (typeof rights === 'string') return rights;
    const asked = withoutInvertedRanges({ type, request } as KeyRequest);
    return allows(rights, asked, this.#keysOf) ? null : 'permission-denied';
  }

  /** The keys that the caller may read; null: all. */
  readableKeys(head: RequestHeaders): RangeSet | AccessErrorCode | null {
    if (!this.isOn) return null;
    const rights = this.#rightsOf(head);
    return typeof rights === 'string' ? rights : rights.read;
  }

  /**
   * To see the keys on a lease takes the right to read them, to keep it alive the right to write
   * them.
   */
  leaseRefusal(
    head: RequestHeaders,
    lease: bigint,
    right: 'read' | 'write',
  ): AccessErrorCode | null {
    if (!this.isOn) return null;
    const rights = this.#rightsOf(head);
    if (typeof rights === 'string') return rights;
    return coversLease(rights[right], lease, this.#keysOf) ? null : 'permission-denied';
  }

  /**
   * Users or roles changed, or authentication was switched on, between the moment when the caller was
   * recognised and that of apply. Nothing was done, so the same may be asked again by whoever it is now.
   */
  isOutdated(head: RequestHeaders, result: ProposalResult): boolean {
    if (!result.ok || result.result.ok) return false;
    const { code } = result.result;
    if (code === 'old-auth-revision') return true;
    if (code !== 'user-empty') return false;
    const caller = this.callerOf(head);
    return typeof caller !== 'string' && caller.username !== '';
  }

  watchRights(head: RequestHeaders): WatchRights {
    return new WatcherRights(this.#replica, () => this.callerOf(head));
  }

  /**
   * The index of the entry that made the caller's token known, if it is not applied here yet:
   * whoever logged in elsewhere may be faster than the log. 0: nothing to wait for.
   */
  awaitedIndex(head: RequestHeaders): Index {
    // The applied index is 0 until the snapshot has been loaded.
    if (this.isLoading) return 1;
    const token = this.simpleToken(head);
    const index = token === undefined ? 0 : loginIndexOf(token);
    return index > this.#replica.machine.appliedIndex ? index : 0;
  }

  /** The token that the caller sent, valid or not. Undefined if there is none or tokens are JWTs. */
  simpleToken({ metadata }: RequestHeaders): string | undefined {
    return this.#keys === null ? tokenOf(metadata) : undefined;
  }

  /** What says on another member who calls. */
  credentials(head: RequestHeaders): Metadata {
    const caller = this.callerOf(head);
    const out = new Map<string, string>();
    if (typeof caller !== 'string' && caller.username !== '') {
      return out.set(CallerMetadata.USER, caller.username);
    }
    for (const name of [...TOKEN_NAMES, CallerMetadata.COMMON_NAME]) {
      const value = head.metadata.get(name);
      if (value !== undefined) out.set(name, value);
    }
    return out;
  }

  #rightsOf(head: RequestHeaders): KeyRights | AccessErrorCode {
    const caller = this.callerOf(head);
    return typeof caller === 'string' ? caller : this.#replica.machine.auth.keyRights(caller);
  }

  #byToken(token: string, revision: number): Caller | AccessErrorCode {
    if (this.#keys !== null) return this.#byJwt(this.#keys, token);
    const username = this.#replica.machine.tokens.use(token, this.#replica.nowMs);
    return username === null ? 'bad-token' : { username, revision };
  }

  #byJwt(keys: JwtKeys, token: string): Caller | AccessErrorCode {
    const nowSeconds = this.#wallMs() / 1_000;
    const kept = this.#claims.get(token);
    if (kept !== undefined && (kept.exp === null || nowSeconds < kept.exp)) return kept;
    this.#claims.delete(token);
    const claims = readJwt(keys, token, nowSeconds);
    if (claims === null) return 'bad-token';
    if (this.#claims.size >= CLAIMS_KEPT_MAX) this.#claims.clear();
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

/**
 * The rights behind one stream of watches. Whoever made a watcher is remembered: its token may have
 * ended long since when rights change, and the watch lives on the user's right, not on the token.
 */
class WatcherRights implements WatchRights {
  readonly #replica: Pick<ReplicaView, 'machine'>;
  readonly #callerNow: () => Caller | AccessErrorCode;
  #username = '';

  constructor(replica: Pick<ReplicaView, 'machine'>, callerNow: () => Caller | AccessErrorCode) {
    this.#replica = replica;
    this.#callerNow = callerNow;
  }

  refusal(range: KeyRange): string | null {
    const { isEnforced, isLoading } = this.#replica.machine.auth;
    if (!isEnforced) return null;
    // Clients and gateways respond to this reason by opening a new stream, which waits for the load.
    if (isLoading) return reasonOf('bad-token');
    const caller = this.#callerNow();
    if (typeof caller === 'string') return reasonOf(caller);
    this.#username = caller.username;
    return this.#judge(range, caller.revision);
  }

  loss(range: KeyRange): string | null {
    const { enabled, revision } = this.#replica.machine.auth;
    return enabled ? this.#judge(range, revision) : null;
  }

  #judge(range: KeyRange, revision: number): string | null {
    const rights = this.#replica.machine.auth.keyRights({ username: this.#username, revision });
    if (typeof rights === 'string') return reasonOf(rights);
    return rights.read.covers(range) ? null : reasonOf('permission-denied');
  }
}

/** Clients compare the whole text, which is how Go prints a status. */
function reasonOf(code: AccessErrorCode): string {
  return statusText(failureOf(code));
}
