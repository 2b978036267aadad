/** Insight.Slow: lists the slowest recent calls of a member. */
import { SlowRequest, SlowResponse } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import type { UnaryCall } from '../call/unary-call.js';
import { serveAtMember } from '../forwarding/to-member.js';
import { slowestFirst } from './slowest.js';

const LIMIT_DEFAULT = 200;

export function slow(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const request = SlowRequest.decode(body);
  serveAtMember(api, call, request.memberID, body, () => {
    const { minTimeMs, maxTimeMs, limit } = request;
    const matching = api.slow
      .all(api.replica.nowMs)
      .filter(({ timeMs }) => timeMs >= minTimeMs && (maxTimeMs === 0 || timeMs <= maxTimeMs));
    const calls = slowestFirst(matching).slice(0, limit || LIMIT_DEFAULT);
    api.reply(call, SlowResponse.encode({ header: null, calls, sinceMs: api.slow.sinceMs }));
  });
}
