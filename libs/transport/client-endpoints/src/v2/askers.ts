/**
 * Authenticates v2 requests. v2 clients use HTTP Basic, so the name and password are exchanged for
 * a token, which is cached because a login takes about 70 ms. Bare tokens and certificates work as
 * in v3.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { type CallHandler, type Metadata, Status } from '@conclave/base';
import { type Asker, callOnce, identityOf } from '@conclave/sockets';
import { EtcdError, AuthenticateRequest, AuthenticateResponse, AuthService } from '@conclave/wire';

import { readJsonHead } from '../json/json-head.js';

const KEPT_MAX = 1_024;
const KEPT_MS = 60_000;
const LOGIN_MS = 10_000;
const AUTHORIZATION = 'authorization';
const BASIC = /^basic +([A-Za-z0-9+/]+={0,2})$/i;
const IS_OFF = EtcdError.AUTH_NOT_ENABLED;

interface Kept {
  /** Null if authentication is disabled. */
  readonly token: string | null;
  readonly untilMs: number;
}

export class Askers {
  readonly #handler: CallHandler;
  /** Keyed by a hash of the credentials, so that no password is retained. */
  readonly #kept = new Map<string, Kept>();

  /** `handler` serves the Auth service. */
  constructor(handler: CallHandler) {
    this.#handler = handler;
  }

  /** Calls `done` with null if the login fails. */
  of(request: IncomingMessage, route: string, done: (asker: Asker | null) => void): void {
    const head = readJsonHead(request.rawHeaders);
    const metadata: Metadata = head.ok ? head.metadata : new Map();
    const http = { method: request.method ?? '', route };
    const asker: Asker = { metadata, peer: identityOf(request.socket), http };
    const basic = BASIC.exec(metadata.get(AUTHORIZATION) ?? '')?.[1];
    if (basic === undefined) {
      done(asker);
      return;
    }
    this.#tokenOf(basic, asker, (found) => {
      if (found === null) {
        done(null);
        return;
      }
      const shown = new Map(metadata);
      shown.delete(AUTHORIZATION);
      if (found.token !== null) shown.set(AUTHORIZATION, found.token);
      done({ ...asker, metadata: shown });
    });
  }

  /** Evicts the request's cached token, and returns whether there was one. */
  forget(request: IncomingMessage): boolean {
    const basic = BASIC.exec(request.headers.authorization ?? '')?.[1];
    return basic !== undefined && this.#kept.delete(hashOf(basic));
  }

  #tokenOf(basic: string, asker: Asker, done: (kept: Kept | null) => void): void {
    const hash = hashOf(basic);
    const nowMs = performance.now();
    const known = this.#kept.get(hash);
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
    const nobody: Asker = { ...asker, metadata: new Map() };
    callOnce(
      this.#handler,
      path,
      login,
      LOGIN_MS,
      (code, message, bytes) => {
        if (code !== Status.OK && message !== IS_OFF) {
          done(null);
          return;
        }
        const token = bytes === null ? null : AuthenticateResponse.decode(bytes).token;
        const kept: Kept = { token, untilMs: performance.now() + KEPT_MS };
        this.#keep(hash, kept);
        done(kept);
      },
      nobody,
    );
  }

  #keep(hash: string, kept: Kept): void {
    if (this.#kept.size >= KEPT_MAX) this.#kept.clear();
    this.#kept.set(hash, kept);
  }
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('base64');
}
