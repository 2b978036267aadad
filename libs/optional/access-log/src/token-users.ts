/** Maps tokens to their users. A token is never parsed here: only a member can verify it. */
import type { ApiContext } from '@conclave/api';
import { type CallHandler, type RequestHeaders, Status, peerAt } from '@conclave/base';
import { callOnce } from '@conclave/sockets';
import { DecodeError, InsightService, ReportRequest, ReportResponse } from '@conclave/wire';
import { resultOf } from './call-result.js';

export interface TokenUsers {
  /** Returns the verified user of the token in `headers`, or null if it is not known now. */
  userOf(token: string, headers: RequestHeaders): string | null;
  /**
   * Starts to resolve a token that `userOf` does not know, and returns false if that is not possible.
   * Otherwise `done` is called once. Without `done`, the result is only cached.
   */
  resolve?(token: string, done?: (user: string | null) => void): boolean;
  /** A member has issued the token to the user. */
  issued?(token: string, user: string): void;
}

/** `api` is a function because a member wraps its handlers while it is being constructed. */
export function memberTokenUsers(api: () => ApiContext): TokenUsers {
  return {
    userOf(_token, headers) {
      const { access, replica } = api();
      const simple = access.simpleToken(headers);
      // `callerOf` would renew a simple token.
      const caller =
        simple === undefined
          ? access.callerOf(headers)
          : replica.machine.tokens.peek(simple, replica.nowMs);
      return caller === null || typeof caller === 'string' ? null : caller.username || null;
    },
  };
}

const CACHE_CHARS_MAX = 4 * 1024 * 1024;
const ENTRY_CHARS = 64;
/** How long a token that could not be resolved is not looked up again. */
const FAILURE_MS = 1_000;
const LOOKUPS_MAX = 1_024;
/** Lookups before a call has a result. They are limited separately, because any client can cause them. */
const EARLY_LOOKUPS_MAX = 64;
const LOOKUP_TIMEOUT_MS = 3_000;
/** A member that lags may not know yet that authentication is enabled. Each attempt uses the next one. */
const ATTEMPTS_MAX = 3;
/** No metric has this prefix, so the response is small. */
const REPORT_REQUEST = ReportRequest.encode(ReportRequest.create({ metrics: ['-'] }));
/** Members do not log the calls of this address. */
const THIS_PROCESS = peerAt('edge');

/**
 * A gateway learns users from the logins that it forwards. For any other token, it calls Insight.Report
 * with that token, which returns the caller's name. A token
 * never changes its user, so the result stays correct.
 */
export class GatewayTokenUsers implements TokenUsers {
  readonly #router: CallHandler;
  /** The user, or the time until which a failed lookup is not repeated. Oldest first. */
  readonly #cache = new Map<string, string | number>();
  #cacheChars = 0;
  readonly #lookups = new Map<string, ((user: string | null) => void)[]>();

  constructor(router: CallHandler) {
    this.#router = router;
  }

  userOf(token: string): string | null {
    const known = this.#cache.get(token);
    return typeof known === 'string' ? known : null;
  }

  issued(token: string, user: string): void {
    this.#store(token, user);
  }

  resolve(token: string, done?: (user: string | null) => void): boolean {
    const running = this.#lookups.get(token);
    if (running !== undefined) {
      if (done) running.push(done);
      return true;
    }
    const known = this.#cache.get(token);
    if (typeof known === 'number' && performance.now() < known) return false;
    if (this.#lookups.size >= (done ? LOOKUPS_MAX : EARLY_LOOKUPS_MAX)) return false;
    this.#lookups.set(token, done ? [done] : []);
    this.#lookUp(token, 1);
    return true;
  }

  #lookUp(token: string, attempt: number): void {
    callOnce(
      this.#router,
      InsightService.report.path,
      REPORT_REQUEST,
      LOOKUP_TIMEOUT_MS,
      (code, text, response) => {
        const user = callerIn(response);
        const isFinal = code === Status.UNIMPLEMENTED || resultOf(code, text).isDenied;
        if (user === null && !isFinal && attempt < ATTEMPTS_MAX) {
          return this.#lookUp(token, attempt + 1);
        }
        this.#store(token, user ?? performance.now() + FAILURE_MS);
        const waiting = this.#lookups.get(token) ?? [];
        this.#lookups.delete(token);
        for (const done of waiting) done(user);
      },
      { metadata: new Map([['token', token]]), peer: THIS_PROCESS },
    );
  }

  #store(token: string, value: string | number): void {
    this.#evict(token);
    this.#cache.set(token, value);
    this.#cacheChars += entryChars(token, value);
    for (const oldest of this.#cache.keys()) {
      if (this.#cacheChars <= CACHE_CHARS_MAX) break;
      this.#evict(oldest);
    }
  }

  #evict(token: string): void {
    const value = this.#cache.get(token);
    if (value !== undefined) this.#cacheChars -= entryChars(token, value);
    this.#cache.delete(token);
  }
}

function entryChars(token: string, value: string | number): number {
  return ENTRY_CHARS + token.length + (typeof value === 'string' ? value.length : 0);
}

function callerIn(response: Uint8Array | null): string | null {
  try {
    return response === null ? null : ReportResponse.decode(response).caller || null;
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
