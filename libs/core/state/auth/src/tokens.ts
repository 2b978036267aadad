/**
 * The simple tokens that are valid on one member. A token consists of random letters and the index of
 * the log entry that issued it. It expires when it has not been used for its TTL, and it is revoked when
 * its user is deleted or changes password.
 *
 * Tokens are not part of the replicated state. `TokenSync` in the api package reports their use to the
 * other members, and restores them after a restart or a snapshot.
 */

export interface TokenOptions {
  readonly ttlMs: number;
  /** At this limit, a new token evicts the least recently used one. */
  readonly tokensMax: number;
}

export interface ValidToken {
  readonly token: string;
  readonly username: string;
  readonly remainingMs: number;
}

interface TokenState {
  readonly username: string;
  expiresMs: number;
  /** When a use was last queued for `takeUsed`. */
  reportedMs: number;
}

/** Below this size, expired tokens are only removed when they are looked up. */
const SWEEP_MIN = 1_024;
const REPORTS_PER_TTL = 10;
/** A token, its state and its entry. The name of its user is shared with the `AuthStore`. */
const TOKEN_BYTES = 240;

export class Tokens {
  /** The use of a token is reported at most once in this interval. */
  readonly reportIntervalMs: number;
  readonly #options: TokenOptions;
  /** Ordered from least to most recently used, to within `reportIntervalMs`. */
  readonly #tokens = new Map<string, TokenState>();
  /** A subset of the keys of `#tokens`. */
  readonly #used = new Set<string>();
  #sweepAt = SWEEP_MIN;
  #revocations = 0;
  #clears = 0;

  constructor(options: TokenOptions) {
    this.#options = options;
    this.reportIntervalMs = options.ttlMs / REPORTS_PER_TTL;
  }

  get size(): number {
    return this.#tokens.size;
  }

  get heapBytes(): number {
    return TOKEN_BYTES * this.#tokens.size;
  }

  /** The number of calls to `forget` and `clear` so far. */
  get revocations(): number {
    return this.#revocations;
  }

  /** The number of calls to `clear` so far. */
  get clears(): number {
    return this.#clears;
  }

  /** Adds a token. If the token is present, its lifetime can only be extended. */
  add(token: string, username: string, nowMs: number, remainingMs = this.#options.ttlMs): void {
    const expiresMs = nowMs + Math.min(remainingMs, this.#options.ttlMs);
    const state = this.#tokens.get(token);
    if (state !== undefined) {
      state.expiresMs = Math.max(state.expiresMs, expiresMs);
      return;
    }
    if (this.#tokens.size >= this.#sweepAt) this.#sweep(nowMs);
    if (this.#tokens.size >= this.#options.tokensMax) this.#evict();
    const reportedMs = expiresMs - this.#options.ttlMs;
    this.#tokens.set(token, { username, expiresMs, reportedMs });
  }

  /** Renews a token that a client has presented. Returns its user, or null if it is not valid. */
  use(token: string, nowMs: number): string | null {
    const state = this.#valid(token, nowMs);
    if (state === undefined) return null;
    state.expiresMs = nowMs + this.#options.ttlMs;
    if (nowMs - state.reportedMs >= this.reportIntervalMs) {
      state.reportedMs = nowMs;
      this.#used.add(token);
      this.#moveToEnd(token, state);
    }
    return state.username;
  }

  /** Renews a token that was used on another member. Returns false if it is not valid here. */
  renew(token: string, nowMs: number): boolean {
    const state = this.#valid(token, nowMs);
    if (state === undefined) return false;
    state.expiresMs = nowMs + this.#options.ttlMs;
    this.#moveToEnd(token, state);
    return true;
  }

  /** Looks a token up without renewing it. */
  peek(token: string, nowMs: number): ValidToken | null {
    const state = this.#valid(token, nowMs);
    if (state === undefined) return null;
    return { token, username: state.username, remainingMs: Math.floor(state.expiresMs - nowMs) };
  }

  /** All tokens, the most recently used first. Some may have expired. */
  list(): string[] {
    return [...this.#tokens.keys()].reverse();
  }

  /** Dequeues up to `limit` tokens whose use must be reported to the other members. */
  takeUsed(limit: number): string[] {
    const taken: string[] = [];
    for (const token of this.#used) {
      if (taken.length === limit) break;
      taken.push(token);
      this.#used.delete(token);
    }
    return taken;
  }

  /** Revokes all tokens of a user. */
  revokeUser(username: string): void {
    this.#revocations++;
    for (const [token, state] of this.#tokens) {
      if (state.username === username) this.#delete(token);
    }
  }

  clear(): void {
    this.#revocations++;
    this.#clears++;
    this.#tokens.clear();
    this.#used.clear();
    this.#sweepAt = SWEEP_MIN;
  }

  #valid(token: string, nowMs: number): TokenState | undefined {
    const state = this.#tokens.get(token);
    if (state === undefined || state.expiresMs > nowMs) return state;
    this.#delete(token);
    return undefined;
  }

  #moveToEnd(token: string, state: TokenState): void {
    this.#tokens.delete(token);
    this.#tokens.set(token, state);
  }

  #delete(token: string): void {
    this.#tokens.delete(token);
    this.#used.delete(token);
  }

  /** Runs each time the size has doubled, so its amortized cost per token is constant. */
  #sweep(nowMs: number): void {
    for (const [token, { expiresMs }] of this.#tokens) {
      if (expiresMs <= nowMs) this.#delete(token);
    }
    this.#sweepAt = Math.max(SWEEP_MIN, 2 * this.#tokens.size);
  }

  #evict(): void {
    const [oldest] = this.#tokens.keys();
    if (oldest !== undefined) this.#delete(oldest);
  }
}
