/** Insight.Slow, and what is kept for it of a call that was slow. */
import { Status, type StatusCode } from '@conclave/base';
import {
  AuthService,
  AuthenticateRequest,
  DecodeError,
  type SlowCall,
  SlowRequest,
  SlowResponse,
} from '@conclave/wire';
import { type ApiContext, clientOf } from '../context.js';
import type { UnaryCall } from '../unary.js';
import { atMember } from './ask-member.js';
import { firstKeyOf } from './first-key.js';
import { slowestFirst } from './slowest.js';
import { type CallMoments, whereItWaited } from './where-it-waited.js';

const LIMIT_DEFAULT = 200;
const US_PER_MS = 1_000;
const NAME_LENGTH_MAX = 256;

export function slow(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = SlowRequest.decode(body);
  atMember(api, call, request.memberID, body, () => {
    const { minTimeMs, maxTimeMs, limit } = request;
    const asked = api.slow
      .all(api.replica.nowMs)
      .filter(({ timeMs }) => timeMs >= minTimeMs && (maxTimeMs === 0 || timeMs <= maxTimeMs));
    const calls = slowestFirst(asked).slice(0, limit || LIMIT_DEFAULT);
    api.reply(call, SlowResponse.encode({ header: null, calls, sinceMs: api.slow.sinceMs }));
  });
}

/** What is told of a call that is over. */
export interface PastCall extends CallMoments, Pick<UnaryCall, 'head' | 'row' | 'body'> {}

/** Whoever logs in has no token yet: only a name. */
function userOf(api: ApiContext, { head, body }: PastCall): string {
  if (head.method === AuthService.authenticate.path) return nameIn(body);
  const caller = api.access.callerOf(head);
  return typeof caller === 'string' ? '' : caller.username;
}

function nameIn(body: Uint8Array): string {
  try {
    return AuthenticateRequest.decode(body).name.slice(0, NAME_LENGTH_MAX);
  } catch (error) {
    if (error instanceof DecodeError) return '';
    throw error;
  }
}

/** Whoever gives up when their time is over does so on a clock and a way of their own. */
export function codeWhenLeft(timeoutMs: number | null, tookMs: number): StatusCode {
  const isLate = timeoutMs !== null && tookMs >= 0.95 * timeoutMs;
  return isLate ? Status.DEADLINE_EXCEEDED : Status.CANCELLED;
}

/** `call` is over after `tookMs`, with this status and answer: keeps it, if it is one of the slowest. */
export function keepIfSlow(
  api: ApiContext,
  call: PastCall,
  tookMs: number,
  code: StatusCode,
  answerBytes: number,
): void {
  const endMs = call.startMs + tookMs;
  const place = api.slow.placeFor(call.row, tookMs, endMs);
  if (place === null) return;
  const { replica } = api;
  const { head, body } = call;
  const kept: SlowCall = {
    timeMs: Math.round(replica.clock.wallMs() - tookMs),
    method: head.method,
    ...firstKeyOf(head.method, body),
    user: userOf(api, call),
    address: clientOf(head),
    requestBytes: body.length,
    answerBytes,
    code,
    tookUs: Math.round(tookMs * US_PER_MS),
    phases: whereItWaited(call, endMs, replica.timeline, replica.isLeader),
    stalledUs: Math.round(replica.timeline.stalledMs(call.startMs, endMs) * US_PER_MS),
    stalledBeforeUs: Math.round(replica.timeline.stalledBeforeMs(call.startMs) * US_PER_MS),
  };
  place.add(kept);
}
