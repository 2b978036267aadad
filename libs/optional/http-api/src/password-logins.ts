/**
 * Exchanges the credentials of HTTP Basic authentication for a token, and caches it, because a login
 * runs bcrypt. The cache must not outlive a revocation: members reject an outdated token in calls that
 * use keys, and all other calls use `verifiedLogin`.
 */
import { hash as digest } from 'node:crypto';
import { type CallHandler, EMPTY_METADATA, Status, type StatusCode } from '@conclave/base';
import { readAuthStatus } from '@conclave/client-endpoints';
import { type LocalCaller, callOnce } from '@conclave/sockets';
import { AuthService, AuthenticateRequest, AuthenticateResponse, EtcdError } from '@conclave/wire';

const LOGINS_MAX = 4_096;
const LOGIN_MS = 10_000;
const BASIC = /^basic +([A-Za-z0-9+/]+={0,2})$/i;
/**
 * The token while authentication is disabled. Members ignore it then, and reject it afterwards. Without
 * a token, they would use the client's certificate instead of its password.
 */
const PLACEHOLDER_TOKEN = 'none';

const WRONG_CREDENTIALS = [
  EtcdError.LOGIN_FAILED,
  'auth: authentication failed',
  'bcrypt: password length',
];

export type LoginResult =
  | { readonly ok: true; readonly token: string }
  | { readonly ok: false; readonly code: StatusCode; readonly message: string };

interface Login {
  readonly result: Promise<LoginResult>;
  /** An auth revision from before the login, or 0. */
  readonly authRevision: number;
  readonly isUrgent: boolean;
  /** Null while the login is in progress. */
  token: string | null;
}

/** Returns the base64 text of an `Authorization` header, or null if it has another scheme. */
export function basicCredentials(authorization = ''): string | null {
  return BASIC.exec(authorization)?.[1] ?? null;
}

export class PasswordLogins {
  readonly #handler: CallHandler;
  /** Oldest first. Keyed by a hash of the credentials, so that no password is retained. */
  readonly #logins = new Map<string, Login>();

  /** `handler` serves the Auth service. */
  constructor(handler: CallHandler) {
    this.#handler = handler;
  }

  /** Concurrent requests with the same credentials share one login. Failures are not cached. */
  login(credentials: string, caller: LocalCaller, authRevision = 0): Promise<LoginResult> {
    const hash = hashOf(credentials);
    const known = this.#logins.get(hash);
    const isUrgent = caller.isUrgent === true;
    // The login of a renewal must not wait in a queue, where it could also be rejected.
    const isTooSlow = isUrgent && known?.token === null && !known.isUrgent;
    if (known !== undefined && known.authRevision >= authRevision && !isTooSlow)
      return known.result;
    const result = this.#authenticate(credentials, caller).then((outcome) => {
      if (outcome.ok) login.token = outcome.token;
      else if (this.#logins.get(hash) === login) this.#logins.delete(hash);
      // Only a success evicts, so that wrong passwords cannot displace valid logins.
      const [oldest = ''] = this.#logins.keys();
      if (outcome.ok && this.#logins.size > LOGINS_MAX) this.#logins.delete(oldest);
      return outcome;
    });
    const login: Login = { result, authRevision, isUrgent, token: null };
    this.#logins.delete(hash);
    this.#logins.set(hash, login);
    return result;
  }

  /**
   * Like `login`, but replaces a cached token if it has expired or users have changed, so that the
   * call is not rejected for its token.
   */
  async verifiedLogin(credentials: string, caller: LocalCaller): Promise<LoginResult> {
    const token = this.#logins.get(hashOf(credentials))?.token ?? undefined;
    let status = await readAuthStatus(this.#handler, token);
    if (!status.ok && isTokenRejection(status.message)) {
      this.evict(credentials, token);
      status = await readAuthStatus(this.#handler);
    }
    if (!status.ok) return status;
    if (!status.enabled) return { ok: true, token: PLACEHOLDER_TOKEN };
    return this.login(credentials, caller, status.authRevision);
  }

  /** Evicts a login, unless it has a newer token than `rejected`. Returns whether it did. */
  evict(credentials: string, rejected?: string): boolean {
    const hash = hashOf(credentials);
    if (rejected !== undefined && this.#logins.get(hash)?.token !== rejected) return false;
    return this.#logins.delete(hash);
  }

  #authenticate(credentials: string, caller: LocalCaller): Promise<LoginResult> {
    const [name = '', ...rest] = Buffer.from(credentials, 'base64').toString('utf8').split(':');
    const request = AuthenticateRequest.encode({ name, password: rest.join(':') });
    const anonymous = { ...caller, metadata: EMPTY_METADATA };
    return new Promise((resolve) => {
      const done = (code: StatusCode, message: string, bytes: Uint8Array | null): void => {
        if (code === Status.OK && bytes !== null) {
          resolve({ ok: true, token: AuthenticateResponse.decode(bytes).token });
        } else if (message === EtcdError.AUTH_NOT_ENABLED) {
          resolve({ ok: true, token: PLACEHOLDER_TOKEN });
        } else resolve({ ok: false, code: loginStatus(code, message), message });
      };
      callOnce(this.#handler, AuthService.authenticate.path, request, LOGIN_MS, done, anonymous);
    });
  }
}

/** Whether a call failed because of its token, so that it may succeed after a new login. */
export function isTokenRejection(message: string): boolean {
  return message === EtcdError.BAD_TOKEN || message === EtcdError.OLD_AUTH_REVISION;
}

/** Returns UNAUTHENTICATED exactly if the credentials are wrong. */
function loginStatus(code: StatusCode, message: string): StatusCode {
  if (WRONG_CREDENTIALS.some((start) => message.startsWith(start))) return Status.UNAUTHENTICATED;
  return isTokenRejection(message) ? Status.UNAVAILABLE : code;
}

function hashOf(text: string): string {
  return digest('sha256', text, 'base64');
}
