/**
 * Authenticates v2 requests. v2 clients use HTTP Basic, so the name and password are exchanged for
 * a token, which is cached because a login takes about 70 ms. Bare tokens and certificates work as
 * in v3.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { type CallHandler, type Metadata, Status, type StatusCode } from '@conclave/base';
import { type LocalCaller, callOnce, identityOf } from '@conclave/sockets';
import { EtcdError, AuthenticateRequest, AuthenticateResponse, AuthService } from '@conclave/wire';

import { readJsonHeaders } from '@conclave/http-api';

const CACHED_TOKENS_MAX = 1_024;
const TOKEN_CACHE_MS = 60_000;
const LOGIN_MS = 10_000;
const AUTHORIZATION = 'authorization';
const BASIC = /^basic +([A-Za-z0-9+/]+={0,2})$/i;

interface CachedToken {
  /** Null if authentication is disabled. */
  readonly token: string | null;
  readonly untilMs: number;
}

export class V2Authenticator {
  readonly #handler: CallHandler;
  /** Keyed by a hash of the credentials, so that no password is retained. */
  readonly #tokens = new Map<string, CachedToken>();

  /** `handler` serves the Auth service. */
  constructor(handler: CallHandler) {
    this.#handler = handler;
  }

  /** Calls `done` with null if the login fails. */
  authenticate(
    request: IncomingMessage,
    route: string,
    done: (caller: LocalCaller | null) => void,
  ): void {
    const headers = readJsonHeaders(request.rawHeaders);
    const metadata: Metadata = headers.ok ? headers.metadata : new Map();
    const http = { method: request.method ?? '', route };
    const caller: LocalCaller = { metadata, peer: identityOf(request.socket), http };
    const basic = BASIC.exec(metadata.get(AUTHORIZATION) ?? '')?.[1];
    if (basic === undefined) {
      done(caller);
      return;
    }
    this.#login(basic, caller, (found) => {
      if (found === null) {
        done(null);
        return;
      }
      const withToken = new Map(metadata);
      withToken.delete(AUTHORIZATION);
      if (found.token !== null) withToken.set(AUTHORIZATION, found.token);
      done({ ...caller, metadata: withToken });
    });
  }

  /** Evicts the request's cached token, and returns whether there was one. */
  evict(request: IncomingMessage): boolean {
    const basic = BASIC.exec(request.headers.authorization ?? '')?.[1];
    return basic !== undefined && this.#tokens.delete(hashOf(basic));
  }

  #login(basic: string, caller: LocalCaller, done: (cached: CachedToken | null) => void): void {
    const hash = hashOf(basic);
    const nowMs = performance.now();
    const known = this.#tokens.get(hash);
    if (known !== undefined && known.untilMs > nowMs) {
      done(known);
      return;
    }
    const text = Buffer.from(basic, 'base64').toString('utf8');
    const colon = text.indexOf(':');
    const name = colon < 0 ? text : text.slice(0, colon);
    const password = colon < 0 ? '' : text.slice(colon + 1);
    const login = AuthenticateRequest.encode(AuthenticateRequest.create({ name, password }));
    const { path } = AuthService.authenticate;
    const anonymous: LocalCaller = { ...caller, metadata: new Map() };
    const onLogin = (code: StatusCode, message: string, bytes: Uint8Array | null): void => {
      if (code !== Status.OK && message !== EtcdError.AUTH_NOT_ENABLED) return done(null);
      const token = bytes === null ? null : AuthenticateResponse.decode(bytes).token;
      const cached: CachedToken = { token, untilMs: performance.now() + TOKEN_CACHE_MS };
      if (this.#tokens.size >= CACHED_TOKENS_MAX) this.#tokens.clear();
      this.#tokens.set(hash, cached);
      done(cached);
    };
    callOnce(this.#handler, path, login, LOGIN_MS, onLogin, anonymous);
  }
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('base64');
}
