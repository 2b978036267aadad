/**
 * Keeps a simple token valid on every member for as long as it is used on any member. A gateway or a
 * client with several endpoints can switch members at any time, including when the member that it was
 * using has failed.
 *
 * - A member reports the tokens that its clients use to all other members, which renew them.
 * - A member fetches a token that it does not have from the others before it rejects a request. After
 *   a restart or a snapshot, it fetches all tokens, so that they survive a rolling restart.
 * - An open long-lived call counts as use of its token.
 *
 * None of this goes through the log, so reads do not cause writes and tokens stay out of backups.
 *
 * Invariant: a revoked token never becomes valid again. Only a fetch adds a token. The responder first
 * applies the log as far as the requester had, and the requester discards the response if it has
 * applied a revocation since.
 */
import { EMPTY_BYTES, EMPTY_METADATA, Status } from '@conclave/base';
import type { Cancel, ReplicaView } from '@conclave/replica';
import {
  TokenFetchRequest,
  TokenFetchResponse,
  TokenRenewRequest,
  TokensService,
} from '@conclave/wire';
import { loginIndexOf } from './access.js';
import { callMember, tryDecode, whenLinked } from '../forwarding/member-link.js';

/** Uses are batched for this long. */
const REPORT_DELAY_MS = 50;
const REPORT_TOKENS_MAX = 10_000;
/** Limits the peer traffic that invalid tokens cause. Beyond it, unknown tokens are rejected. */
const FETCHES_MAX = 1_024;
const FETCH_ATTEMPTS = 3;

/** `stale`: a revocation was applied during the fetch. `unreachable`: no member responded. */
type FetchResult = 'done' | 'stale' | 'unreachable';

export class TokenSync {
  readonly #replica: ReplicaView;
  /** The number of open long-lived calls for each token. */
  readonly #held = new Map<string, number>();
  #isStarted = false;
  #fetchesInFlight = 0;
  /** The value of `Tokens.clears` at which all tokens were last fetched. */
  #restoredClears = -1;
  #nextRestoreMs = 0;
  #nextHeldUseMs = 0;
  #nextReportMs = 0;

  constructor(replica: ReplicaView) {
    this.#replica = replica;
  }

  /** False while the member replays its log, when it may hold tokens that expired long ago. */
  get isStarted(): boolean {
    return this.#isStarted;
  }

  poll(): void {
    const { auth, tokens } = this.#replica.machine;
    if (!this.#isStarted) {
      // Replayed logins were given a full TTL. The other members have the real remaining time.
      tokens.clear();
      this.#isStarted = true;
    }
    if (!auth.enabled) return;
    const { nowMs } = this.#replica;
    if (this.#restoredClears !== tokens.clears && nowMs >= this.#nextRestoreMs) this.#restore();
    if (nowMs >= this.#nextHeldUseMs) {
      this.#nextHeldUseMs = nowMs + tokens.reportIntervalMs;
      for (const token of this.#held.keys()) tokens.use(token, nowMs);
    }
    if (nowMs >= this.#nextReportMs) this.#report(nowMs);
  }

  /** Keeps renewing a token until the returned function is called. */
  hold(token: string): Cancel {
    this.#held.set(token, (this.#held.get(token) ?? 0) + 1);
    return () => {
      const count = (this.#held.get(token) ?? 0) - 1;
      if (count > 0) this.#held.set(token, count);
      else this.#held.delete(token);
    };
  }

  /** Fetches tokens that this member lacks. Calls `done`, possibly at once, whatever the outcome. */
  recover(missing: readonly string[], done: () => void, attempts = FETCH_ATTEMPTS): void {
    const tokens = missing.filter((token) => this.#isLoginApplied(token));
    if (tokens.length === 0 || this.#fetchesInFlight >= FETCHES_MAX) return done();
    this.#fetch(tokens, (result) => {
      if (result === 'stale' && attempts > 1) this.recover(tokens, done, attempts - 1);
      else done();
    });
  }

  #report(nowMs: number): void {
    this.#nextReportMs = nowMs + REPORT_DELAY_MS;
    const tokens = this.#replica.machine.tokens.takeUsed(REPORT_TOKENS_MAX);
    if (tokens.length === 0) return;
    const request = TokenRenewRequest.encode({ tokens });
    for (const id of this.#peerIds()) {
      this.#callPeer(id, TokensService.renew.path, request, () => undefined);
    }
  }

  #restore(): void {
    const { clears } = this.#replica.machine.tokens;
    this.#nextRestoreMs = Number.POSITIVE_INFINITY;
    this.#fetch([], (result) => {
      if (result === 'done') this.#restoredClears = clears;
      this.#nextRestoreMs = this.#replica.nowMs + this.#replica.electionMs;
    });
  }

  /** Fetches the given tokens from all other members, or all tokens if `wanted` is empty. */
  #fetch(wanted: string[], done: (result: FetchResult) => void): void {
    const { machine, nowMs: sentMs } = this.#replica;
    const { tokens, appliedIndex } = machine;
    const { revocations } = tokens;
    // The index is 0 while a snapshot is being loaded.
    if (appliedIndex === 0) return done('unreachable');
    const peerIds = this.#peerIds();
    if (peerIds.length === 0) return done('done');
    const request = TokenFetchRequest.encode({ tokens: wanted, appliedIndex });
    let pending = peerIds.length;
    let result: FetchResult = 'unreachable';
    let isDone = false;
    const received = (bytes: Uint8Array | null): void => {
      if (--pending === 0) this.#fetchesInFlight--;
      const response = bytes === null ? null : tryDecode(TokenFetchResponse, bytes);
      if (tokens.revocations !== revocations) result = 'stale';
      else if (response !== null) {
        result = 'done';
        // The response lists the most recently used token first, and `add` expects it last.
        for (const { token, username, remainingMs } of response.tokens.reverse()) {
          // All tokens of a user share the stored name.
          const name = machine.auth.user(username)?.name ?? username;
          if (this.#isLoginApplied(token)) tokens.add(token, name, sentMs, remainingMs);
        }
      }
      const { nowMs } = this.#replica;
      const hasAll = wanted.length > 0 && wanted.every((token) => tokens.peek(token, nowMs));
      if (isDone || (pending > 0 && !hasAll)) return;
      isDone = true;
      done(result);
    };
    this.#fetchesInFlight++;
    for (const id of peerIds) this.#callPeer(id, TokensService.fetch.path, request, received);
  }

  /** A token from a later login arrives through the log, in order with changes to its user. */
  #isLoginApplied(token: string): boolean {
    const index = loginIndexOf(token);
    return index > 0 && index <= this.#replica.machine.appliedIndex;
  }

  #peerIds(): bigint[] {
    const { machine, memberId } = this.#replica;
    return machine.members.map(({ id }) => id).filter((id) => id !== memberId);
  }

  /**
   * Calls `done` once, within an election timeout, with the response or null. A member that lacks the
   * method counts as having sent an empty response.
   */
  #callPeer(
    id: bigint,
    method: string,
    request: Uint8Array,
    done: (response: Uint8Array | null) => void,
  ): void {
    const replica = this.#replica;
    let cancelCall: Cancel | null = null;
    let cancelLink: Cancel | null = null;
    let isDone = false;
    const finish = (response: Uint8Array | null): void => {
      if (isDone) return;
      isDone = true;
      cancelTimer();
      done(response);
    };
    const cancelTimer = replica.after(replica.electionMs, () => {
      cancelLink?.();
      cancelCall?.();
      finish(null);
    });
    cancelLink = whenLinked(replica, id, replica.electionMs, (channel) => {
      if (channel === null) return finish(null);
      const headers = { method, metadata: EMPTY_METADATA, timeoutMs: replica.electionMs };
      cancelCall = callMember(channel, headers, [request], ([response = EMPTY_BYTES], code) => {
        finish(code === Status.OK ? response : null);
      });
    });
  }
}
