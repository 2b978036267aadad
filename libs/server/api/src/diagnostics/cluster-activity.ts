/** Insight.Events and Insight.Gateways: one member's event history, and its gateways. */
import { EventsRequest, EventsResponse, GatewaysRequest, GatewaysResponse } from '@conclave/wire';
import type { UnaryCall } from '../call/unary-call.js';
import type { ApiContext } from '../context.js';
import { serveAtMember } from '../forwarding/to-member.js';

/** Short, so that a stalled member does not delay the results of the others. */
const FORWARDING = { waitMs: 2_000 };

export function events(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const respond = (): void => {
    const response = { header: null, events: [...(api.ports.events?.() ?? [])] };
    api.reply(call, EventsResponse.encode(response));
  };
  serveAtMember(api, call, EventsRequest.decode(body).memberID, body, respond, FORWARDING);
}

export function gateways(api: ApiContext, call: UnaryCall, body: Uint8Array): void {
  const respond = (): void => {
    const response = { header: null, gateways: api.ports.process?.gateways() ?? [] };
    api.reply(call, GatewaysResponse.encode(response));
  };
  serveAtMember(api, call, GatewaysRequest.decode(body).memberID, body, respond, FORWARDING);
}
