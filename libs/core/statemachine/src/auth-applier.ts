/**
 * Authentication at apply: who may have this entry carried out, and entries about users and roles.
 *
 * Every request is judged by the state of this moment, whoever judged it before it was proposed, and whatever
 * alarms are raised. What no client can ask for is a member's own word, and passes. A command is judged by
 * its type in one switch, so that a new one without a place in it does not compile.
 */
import {
  type AuthErrorCode,
  type AuthStore,
  type Caller,
  type KeyRequest,
  type Tokens,
  allows,
  coversLease,
} from '@conclave/auth';
import { type ByteString, unreachable } from '@conclave/base';
import type { Lessor } from '@conclave/lease';
import { AlarmAction, type InternalAuthenticateRequest, type RequestHeader } from '@conclave/wire';
import type { AuthCommand, Command } from './command.js';

export interface AuthParts {
  readonly auth: AuthStore;
  readonly tokens: Tokens;
  readonly leases: Lessor;
}

export class AuthApplier {
  readonly #parts: AuthParts;
  readonly #keysOf: (lease: bigint) => Iterable<ByteString>;

  constructor(parts: AuthParts) {
    this.#parts = parts;
    this.#keysOf = (lease) => parts.leases.attached(lease);
  }

  /** Why the sender of an entry may not have this done; null: it may. Costs nothing while off. */
  refusal(command: Command, header: RequestHeader): AuthErrorCode | null {
    const { auth } = this.#parts;
    if (!auth.enabled) return null;
    const caller = { username: header.username, revision: header.authRevision };
    switch (command.type) {
      case 'write':
        return this.#keyRefusal(caller, command.write as KeyRequest);
      case 'lease-revoke':
        return this.#leaseRefusal(caller, command.request.ID);
      case 'lease-grant':
        return auth.userRefusal(caller);
      case 'alarm':
        if (command.request.action === AlarmAction.GET) return auth.userRefusal(caller);
        return auth.adminRefusal(caller);
      case 'compaction':
      case 'member-update':
      case 'import':
      case 'auth':
      case 'v2':
        return auth.adminRefusal(caller);
      case 'authenticate':
      case 'lease-expire':
      case 'lease-checkpoint':
      case 'cluster-version':
      case 'publish':
      case 'session-open':
      case 'session-close':
      case 'feature':
      case 'unknown':
        return null;
      default:
        return unreachable(command);
    }
  }

  /** Tokens of whoever lost the password, or is gone, end at once. */
  change({ change }: AuthCommand): AuthErrorCode | null {
    const { auth, tokens } = this.#parts;
    const refused = auth.change(change);
    if (refused !== null) return refused;
    if (change.type === 'disable') tokens.clear();
    if (change.type === 'user-delete' || change.type === 'user-change-password') {
      tokens.forget(change.request.name);
    }
    return null;
  }

  /**
   * Makes a token known, behind whose letters stands the index of this entry. The password was checked by
   * the member that asks, at the revision in the header: if users have changed since, it has to look again.
   */
  authenticate(
    { name, simpleToken }: InternalAuthenticateRequest,
    header: RequestHeader,
    index: number,
    nowMs: number,
  ): { readonly token: string } | AuthErrorCode {
    const { auth, tokens } = this.#parts;
    if (!auth.enabled) return 'auth-not-enabled';
    if (auth.user(name) === null) return 'login-failed';
    if (header.authRevision < auth.revision) return 'old-auth-revision';
    const token = `${simpleToken}.${index}`;
    tokens.add(token, name, nowMs);
    return { token };
  }

  #keyRefusal(caller: Caller, asked: KeyRequest): AuthErrorCode | null {
    const rights = this.#parts.auth.keyRights(caller);
    if (typeof rights === 'string') return rights;
    return allows(rights, asked, this.#keysOf) ? null : 'permission-denied';
  }

  /** Whoever ends a lease deletes all keys on it. */
  #leaseRefusal(caller: Caller, lease: bigint): AuthErrorCode | null {
    const rights = this.#parts.auth.keyRights(caller);
    if (typeof rights === 'string') return rights;
    return coversLease(rights.write, lease, this.#keysOf) ? null : 'permission-denied';
  }
}
