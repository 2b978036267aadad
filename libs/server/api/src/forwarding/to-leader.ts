/**
 * Forwards calls that only the leader can serve and that do not go through the log. A follower
 * retries until the request timeout.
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
import type { Cancel } from '@conclave/replica';
import type { Codec } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { type ApiErrorCode, failureOf } from '../error-table.js';
import { callMember, tryDecode } from './member-link.js';
import type { UnaryCall } from '../call/unary-call.js';

const FORWARDED = 'conclave-forwarded';
/** The delay between attempts, as in etcd. */
const RETRY_MS = 50;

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
  const channel = api.replica.memberChannel(api.replica.leaderId);
  if (channel === null) return null;
  const span = headers.trace?.child('ask leader');
  const metadata = forwardedMetadata(api, headers, span);
  let over = false;
  const forwarded = { method: headers.method, metadata, timeoutMs };
  const cancel = callMember(channel, forwarded, requests, (messages, code, message) => {
    if (over) return;
    over = true;
    span?.end(code === Status.OK ? '' : message);
    done(code === Status.OK ? { ok: true, messages } : { ok: false, code, message });
  });
  return () => {
    if (over) return;
    over = true;
    span?.end('cancelled');
    cancel();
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
    let isRetrying = false;
    const cancel = attempt(() => {
      isRetrying = true;
      current = replica.after(RETRY_MS, round);
    });
    if (isRetrying) {
      leaderSeen = true;
      return;
    }
    if (cancel === null) current = replica.after(RETRY_MS, round);
    else {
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

/** Lets a retry detect that an earlier attempt succeeded although its response was lost. */
export interface RetryDetection {
  /** The error that the leader returns in that case. */
  readonly isDone: ApiErrorCode;
  done(): void;
}

/** Forwards a unary request to the leader and passes its response to `onResponse`. */
export function forwardUnary<T>(
  api: ApiContext,
  call: UnaryCall,
  body: Uint8Array,
  codec: Codec<T>,
  onResponse: (response: T) => void,
  repeated: RetryDetection | null = null,
): void {
  let isRepeated = false;
  if (wasForwarded(call.headers.metadata)) return call.fail('no-leader');
  call.awaited = 'ask leader';
  call.hold(() =>
    retryAtLeader(
      api,
      (again) =>
        callLeader(api, call.headers, [body], api.requestTimeoutMs, (result) => {
          if (call.isFinished) return;
          if (!result.ok && !isRetryable(result.code, result.message)) {
            const done = isRepeated ? repeated : null;
            const isDone = done !== null && failureOf(done.isDone).message === result.message;
            return isDone ? done.done() : call.end(result.code, result.message);
          }
          isRepeated = true;
          const message = result.ok ? result.messages[0] : undefined;
          const response = message === undefined ? null : tryDecode(codec, message);
          if (response === null) again();
          else onResponse(response);
        }),
      (code) => call.fail(code),
    ),
  );
}
