/**
 * Forwards calls that only the leader can serve and that do not go through the log. A follower
 * retries until the request timeout, and abandons an attempt as soon as the leader changes.
 *
 * A forwarded call is marked and never forwarded again, so it cannot loop between two members that
 * each consider the other the leader.
 */
import {
  type RequestHeaders,
  type Metadata,
  type StatusCode,
  Status,
  TraceMetadata,
  type TraceSpan,
} from '@conclave/base';
import type { Cancel, ReplicaView } from '@conclave/replica';
import type { Codec } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';
import { callMember, tryDecode } from './member-link.js';
import { FORWARDED } from '../call/call-scope.js';
import type { UnaryCall } from '../call/unary-call.js';

/** The delay between attempts, as in etcd. */
const RETRY_MS = 50;
/** The delay while the link to a running leader is being opened. */
const LINK_MS = 10;

/** Runs `task` once: when the replica reports a change of leadership, or else after `timeoutMs`. */
export function afterLeaderChange(
  replica: ReplicaView,
  timeoutMs: number,
  task: () => void,
): Cancel {
  const run = (): void => {
    cancel();
    task();
  };
  const cancels = [replica.onLeaderChange(run), replica.after(timeoutMs, run)];
  const cancel = (): void => cancels.forEach((one) => one());
  return cancel;
}

export function wasForwarded(metadata: Metadata): boolean {
  return metadata.has(FORWARDED);
}

export type LeaderCallResult =
  | { readonly ok: true; readonly messages: readonly Uint8Array[] }
  | { readonly ok: false; readonly code: StatusCode; readonly message: string };

/**
 * Sends `requests` to the leader in one call and collects as many responses. Returns null if there
 * is no link to a leader.
 */
export function callLeader(
  api: ApiContext,
  headers: RequestHeaders,
  requests: readonly Uint8Array[],
  timeoutMs: number,
  done: (result: LeaderCallResult) => void,
): Cancel | null {
  const { replica } = api;
  const { leaderId } = replica;
  const channel = replica.memberChannel(leaderId);
  if (channel === null) return null;
  const span = headers.trace?.child('ask leader');
  const metadata = forwardedMetadata(api, headers, span);
  let over = false;
  /** Returns false if the call has already ended. */
  const end = (error: string): boolean => {
    if (over) return false;
    over = true;
    stopListening();
    span?.end(error);
    return true;
  };
  // The link to a leader that has lost power stays open for several seconds.
  const stopListening = replica.onLeaderChange(() => {
    const failure = failureOf('leader-changed');
    if (replica.leaderId === leaderId || !end(failure.message)) return;
    cancel();
    done({ ok: false, ...failure });
  });
  const forwarded = { method: headers.method, metadata, timeoutMs };
  const cancel = callMember(channel, forwarded, requests, (messages, code, message) => {
    if (!end(code === Status.OK ? '' : message)) return;
    done(code === Status.OK ? { ok: true, messages } : { ok: false, code, message });
  });
  return () => {
    if (end('cancelled')) cancel();
  };
}

/** Includes the caller's credentials, because the receiving member checks permissions itself. */
export function forwardedMetadata(
  api: ApiContext,
  headers: RequestHeaders,
  span?: TraceSpan,
): Metadata {
  const metadata = new Map([[FORWARDED, '1'], ...api.access.credentials(headers)]);
  return span === undefined ? metadata : metadata.set(TraceMetadata.PARENT, span.traceparent);
}

/**
 * One attempt of `retryAtLeader`. It calls `again` to request another, and returns null if it found
 * no leader.
 */
type Attempt = (again: () => void) => Cancel | null;

/**
 * Repeats `attempt` until it stops requesting retries. Calls `expired` if the request timeout
 * passes first.
 */
export function retryAtLeader(
  api: ApiContext,
  attempt: Attempt,
  expired: (code: ApiErrorCode) => void,
): Cancel {
  const { replica } = api;
  const deadlineMs = replica.nowMs + api.requestTimeoutMs;
  let stopped = false;
  let leaderSeen = false;
  let current: Cancel | null = null;
  const round = (): void => {
    if (stopped) return;
    if (replica.nowMs >= deadlineMs) {
      stopped = true;
      return expired(leaderSeen ? 'timeout' : 'no-leader');
    }
    const { leaderId } = replica;
    let isRetrying = false;
    const cancel = attempt(() => {
      isRetrying = true;
      current = afterLeaderChange(replica, replica.leaderId === leaderId ? RETRY_MS : 0, round);
    });
    if (isRetrying) {
      leaderSeen = true;
      return;
    }
    if (cancel === null) {
      const isOpening = leaderId !== 0n && replica.isConnected(leaderId);
      current = afterLeaderChange(replica, isOpening ? LINK_MS : RETRY_MS, round);
    } else {
      leaderSeen = true;
      current = cancel;
    }
  };
  round();
  return () => {
    stopped = true;
    current?.();
  };
}

/** Reports whether an error means that the member is not the leader or is unavailable. */
export function isRetryable(code: StatusCode, message: string): boolean {
  if (code === Status.UNAVAILABLE || code === Status.CANCELLED) return true;
  return message === failureOf('not-leader').message || message === 'not a primary lessor';
}

export interface ForwardedUnary<T> {
  readonly codec: Codec<T>;
  onResponse(response: T): void;
  /** Serves the call here, because this member has become the leader. */
  serve(): void;
  /** If a response was lost, a retry detects that attempt's success by the error `isDone`. */
  readonly repeated?: { readonly isDone: ApiErrorCode; done(): void };
}

/** Forwards a unary request to the leader. */
export function forwardUnary<T>(
  api: ApiContext,
  call: UnaryCall,
  body: Uint8Array,
  { codec, onResponse, serve, repeated }: ForwardedUnary<T>,
): void {
  let isRepeated = false;
  if (wasForwarded(call.headers.metadata)) return call.fail('no-leader');
  call.awaited = 'ask leader';
  const attempt: Attempt = (again) => {
    if (api.replica.isLeader) {
      serve();
      return () => undefined;
    }
    return callLeader(api, call.headers, [body], api.requestTimeoutMs, (result) => {
      if (call.isFinished) return;
      if (!result.ok && !isRetryable(result.code, result.message)) {
        const isDone =
          isRepeated && repeated && failureOf(repeated.isDone).message === result.message;
        return isDone ? repeated.done() : call.end(result.code, result.message);
      }
      isRepeated = true;
      const message = result.ok ? result.messages[0] : undefined;
      const response = message === undefined ? null : tryDecode(codec, message);
      if (response === null) again();
      else onResponse(response);
    });
  };
  call.hold(() => retryAtLeader(api, attempt, (code) => call.fail(code)));
}
