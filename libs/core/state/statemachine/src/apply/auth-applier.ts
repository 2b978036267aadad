/**
 * Checks permissions at apply time, and applies changes to users, roles and tokens.
 *
 * Every client request is checked against the current state, even though it was also checked before
 * it was proposed. Entries that only members propose are always allowed. The switch is exhaustive,
 * so a new command type does not compile without a rule.
 */
import {
  type AuthErrorCode,
  type Caller,
  type KeyRequest,
  allows,
  coversLease,
} from '@conclave/auth';
import { type ByteString, unreachable } from '@conclave/base';
import { AlarmAction, type InternalAuthenticateRequest, type RequestHeader } from '@conclave/wire';
import type { AuthCommand, Command } from './command.js';
import type { StateComponents } from '../components.js';

export class AuthApplier {
  readonly #parts: StateComponents;
  readonly #keysOf: (lease: bigint) => Iterable<ByteString>;

  constructor(parts: StateComponents) {
    this.#parts = parts;
    this.#keysOf = (lease) => parts.leases.attached(lease);
  }

  /** Returns an error if the entry's user may not run the command, or null. */
  check(command: Command, header: RequestHeader): AuthErrorCode | null {
    const { auth } = this.#parts;
    if (!auth.enabled) return null;
    const caller = { username: header.username, revision: header.authRevision };
    switch (command.type) {
      case 'write':
        return this.#checkKeys(caller, command.write as KeyRequest);
      case 'lease-revoke':
        return this.#checkLease(caller, command.request.ID);
      case 'lease-grant':
        return auth.checkUser(caller);
      case 'alarm':
        if (command.request.action === AlarmAction.GET) return auth.checkUser(caller);
        return auth.checkAdmin(caller);
      case 'compaction':
      case 'member-update':
      case 'import':
      case 'quota-set':
      case 'quota-remove':
      case 'revoke-certificates':
      case 'auth':
      case 'v2':
        return auth.checkAdmin(caller);
      case 'authenticate':
      case 'lease-expire':
      case 'lease-checkpoint':
      case 'cluster-version':
      case 'publish':
      case 'session-open':
      case 'session-close':
      case 'feature':
      case 'timeline-start':
      case 'recovery-start':
      case 'gap-cross':
      case 'unknown':
        return null;
      default:
        return unreachable(command);
    }
  }

  /** Applies a change. Deleting a user or changing a password revokes that user's tokens. */
  change({ change }: AuthCommand): AuthErrorCode | null {
    const { auth, tokens } = this.#parts;
    const rejection = auth.change(change);
    if (rejection !== null) return rejection;
    if (change.type === 'disable') tokens.clear();
    if (change.type === 'user-delete' || change.type === 'user-change-password') {
      tokens.revokeUser(change.request.name);
    }
    return null;
  }

  /**
   * Registers a simple token, with the entry's index as its suffix. The proposing member checked
   * the password at the header's auth revision, and must retry if that revision is stale.
   */
  authenticate(
    { name, simpleToken }: InternalAuthenticateRequest,
    header: RequestHeader,
    index: number,
    nowMs: number,
  ): { readonly token: string } | AuthErrorCode {
    const { auth, tokens } = this.#parts;
    if (!auth.enabled) return 'auth-not-enabled';
    const user = auth.user(name);
    if (user === null) return 'login-failed';
    if (header.authRevision < auth.revision) return 'old-auth-revision';
    const token = `${simpleToken}.${index}`;
    tokens.add(token, user.name, nowMs);
    return { token };
  }

  #checkKeys(caller: Caller, request: KeyRequest): AuthErrorCode | null {
    const permissions = this.#parts.auth.callerPermissions(caller);
    if (typeof permissions === 'string') return permissions;
    return allows(permissions, request, this.#keysOf) ? null : 'permission-denied';
  }

  /** Revoking a lease deletes its keys, so it requires write permission on all of them. */
  #checkLease(caller: Caller, lease: bigint): AuthErrorCode | null {
    const permissions = this.#parts.auth.callerPermissions(caller);
    if (typeof permissions === 'string') return permissions;
    return coversLease(permissions.write, lease, this.#keysOf) ? null : 'permission-denied';
  }
}
