/**
 * The authentication token. The client logs in before its first request, and again when a server
 * rejects the token: tokens expire, a simple token may be unknown to another member, and a JWT becomes
 * invalid when users or roles change. A request with a rejected token was not applied, so it is safe to
 * repeat.
 */
import { EMPTY_METADATA, type Metadata, Status, type StatusCode } from '@conclave/base';
import { EtcdError } from '@conclave/wire';
import { ClientError } from '../client-error.js';
import { isTransient } from './transient.js';

/** The credentials of a user. */
export interface User {
  readonly name: string;
  readonly password: string;
}

/**
 * etcd's errors if users changed or authentication was enabled after the login. They have no distinct
 * status. An invalid token has one, but etcd's gRPC proxy drops it.
 */
const STALE_TOKEN_ERRORS: readonly string[] = [
  EtcdError.OLD_AUTH_REVISION,
  EtcdError.USER_EMPTY,
  EtcdError.BAD_TOKEN,
];

export function isTokenRejected(status: StatusCode | null, message: string): boolean {
  return status === Status.UNAUTHENTICATED || STALE_TOKEN_ERRORS.includes(message);
}

export class Credentials {
  /** A login has succeeded at some time. */
  wasAccepted = false;
  readonly #logIn: (() => Promise<string>) | null;
  #pending: Promise<Metadata> | null = null;
  /** Null until the client has logged in. */
  #current: Metadata | null;

  /** `logIn` is null for an anonymous client. */
  constructor(logIn: (() => Promise<string>) | null) {
    this.#logIn = logIn;
    this.#current = logIn === null ? EMPTY_METADATA : null;
  }

  get hasUser(): boolean {
    return this.#logIn !== null;
  }

  /** The metadata to send, or null if the caller must wait for `ensureLoggedIn`. */
  get current(): Metadata | null {
    return this.#current;
  }

  /** Discards a rejected token, unless a concurrent request has already replaced it. */
  invalidate(rejected: Metadata): void {
    if (this.#current === rejected && this.hasUser) this.#current = null;
  }

  /** Logs in if necessary. Concurrent callers share one login. */
  ensureLoggedIn(): Promise<Metadata> {
    if (this.#current !== null) return Promise.resolve(this.#current);
    this.#pending ??= this.#renew().finally(() => {
      this.#pending = null;
    });
    return this.#pending;
  }

  async #renew(): Promise<Metadata> {
    const token = await this.#token();
    this.wasAccepted = true;
    this.#current = token === null ? new Map() : new Map([['token', token]]);
    return this.#current;
  }

  /** Returns null if authentication is disabled. */
  async #token(): Promise<string | null> {
    try {
      return (await this.#logIn?.()) ?? null;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (error.message === EtcdError.AUTH_NOT_ENABLED) return null;
      if (isTransient(error) || error.message === EtcdError.TOO_MANY_REQUESTS) throw error;
      const { status, endpoint, message } = error;
      throw new ClientError('unauthenticated', message, { status, endpoint, cause: error });
    }
  }
}
