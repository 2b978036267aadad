/**
 * Authenticates v2 requests. v2 clients use HTTP Basic, so the name and password are exchanged for
 * a token. Bare tokens and certificates work as in v3.
 */
import type { IncomingMessage } from 'node:http';
import { type CallHandler, type Metadata, Status } from '@conclave/base';
import { PasswordLogins, basicCredentials, readJsonHeaders } from '@conclave/http-api';
import { type LocalCaller, clientOriginOf, identityOf } from '@conclave/sockets';

const AUTHORIZATION = 'authorization';

export class V2Authenticator {
  readonly #logins: PasswordLogins;

  /** `handler` serves the Auth service. */
  constructor(handler: CallHandler) {
    this.#logins = new PasswordLogins(handler);
  }

  /** Calls `done` with null if the credentials are wrong, or with an error if they cannot be checked. */
  authenticate(
    request: IncomingMessage,
    route: string,
    done: (caller: LocalCaller | string | null) => void,
  ): void {
    const headers = readJsonHeaders(request.rawHeaders);
    const metadata: Metadata = headers.ok ? headers.metadata : new Map();
    const http = { method: request.method ?? '', route };
    const client = clientOriginOf(request);
    const caller: LocalCaller = { metadata, peer: identityOf(request.socket), http, client };
    const basic = basicCredentials(metadata.get(AUTHORIZATION));
    if (basic === null) return done(caller);
    void this.#logins.verifiedLogin(basic, caller).then((login) => {
      if (!login.ok) done(login.code === Status.UNAUTHENTICATED ? null : login.message);
      else done({ ...caller, metadata: new Map(metadata).set(AUTHORIZATION, login.token) });
    });
  }

  /** Evicts the request's cached token, and returns whether there was one. */
  evict(request: IncomingMessage): boolean {
    const basic = basicCredentials(request.headers.authorization);
    return basic !== null && this.#logins.evict(basic);
  }
}
