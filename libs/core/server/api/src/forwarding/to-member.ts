/**
 * Routes a request that names a member to that member, which checks the caller's permissions
 * itself. Its response is relayed unchanged.
 *
 * A forwarded request is never forwarded again, because members may disagree about the membership.
 * An unreachable member is reported as FAILED_PRECONDITION, which gateways and clients do not
 * retry.
 */
import { type Channel, type Metadata, Status, hexId } from '@conclave/base';
import type { Cancel } from '@conclave/replica';
import type { Codec } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { failureOf } from '../error-table.js';
import { forwardedMetadata, wasForwarded } from './to-leader.js';
import type { UnaryCall } from '../call/unary-call.js';
import { callMember, tryDecode, whenLinked } from './member-link.js';

const LINK_MS = 3_000;

export interface ForwardOptions {
  /** How long to wait for the member. Defaults to the request timeout. */
  readonly waitMs?: number;
  /** The method to call on the other member. Defaults to the call's own. */
  readonly method?: string;
}

/** Runs `serve` if `memberId` is this member or 0n, and otherwise forwards the request. */
export function serveAtMember(
  api: ApiContext,
  call: UnaryCall,
  memberId: bigint,
  body: Uint8Array,
  serve: () => void,
  options: ForwardOptions = {},
): void {
  const { replica } = api;
  if (memberId === 0n || memberId === replica.memberId) return serve();
  const isKnown = replica.machine.members.some(({ id }) => id === memberId);
  if (!isKnown || wasForwarded(call.headers.metadata)) {
    return call.end(Status.NOT_FOUND, `conclave: member ${hexId(memberId)} not found`);
  }
  call.hold(() =>
    whenLinked(replica, memberId, LINK_MS, (channel) => {
      if (channel === null) failUnreachable(api, call, memberId, 'is not connected');
      else forward(api, call, memberId, body, channel, options);
    }),
  );
}

function forward(
  api: ApiContext,
  call: UnaryCall,
  memberId: bigint,
  body: Uint8Array,
  channel: Channel,
  { waitMs = Number.POSITIVE_INFINITY, method = call.headers.method }: ForwardOptions,
): void {
  const { replica, requestTimeoutMs } = api;
  const metadata: Metadata = forwardedMetadata(api, call.headers);
  const timeoutMs = Math.min(call.headers.timeoutMs ?? requestTimeoutMs, requestTimeoutMs, waitMs);
  let late: Cancel = () => undefined;
  call.hold(() => {
    const headers = { method, metadata, timeoutMs };
    const cancel = callMember(channel, headers, [body], ([response], code, message, origin) => {
      late();
      if (origin === 'lost' || origin === 'unsent') {
        failUnreachable(api, call, memberId, 'disconnected during the request');
      } else if (message === failureOf('catching-up').message) {
        failUnreachable(api, call, memberId, 'is catching up');
      } else if (code !== Status.OK) call.end(code, message);
      else if (response === undefined) call.end(Status.INTERNAL, 'the member sent no response');
      else call.reply(response);
    });
    // Links do not enforce deadlines.
    late = replica.after(timeoutMs, () => {
      cancel();
      failUnreachable(api, call, memberId, `did not respond within ${Math.round(timeoutMs)} ms`);
    });
    return () => {
      late();
      cancel();
    };
  });
}

function failUnreachable(api: ApiContext, call: UnaryCall, memberId: bigint, what: string): void {
  const { machine, memberId: ownId } = api.replica;
  const nameOf = (id: bigint): string => {
    const name = machine.members.find((member) => member.id === id)?.name ?? '';
    return name === '' ? hexId(id) : name;
  };
  const text = `conclave: member ${nameOf(memberId)} ${what} (reported by ${nameOf(ownId)})`;
  call.end(Status.FAILED_PRECONDITION, text);
}

/** Short, because a user is waiting for the result. */
const QUERY_MS = 1_000;
/** The handshakes of TCP, TLS, WebSocket and the link, and the query itself. */
const QUERY_ROUND_TRIPS = 5;

/**
 * Sends a request to all other members and collects their responses. Members that are down or lack
 * the method contribute nothing.
 *
 * Passes `done` the responses that arrived in time, and whether any are missing. A request that was
 * itself forwarded queries no other member.
 */
export function queryOtherMembers<Request, Response>(
  api: ApiContext,
  call: UnaryCall,
  codecs: { readonly request: Codec<Request>; readonly response: Codec<Response> },
  request: Request,
  done: (responses: readonly Response[], isPartial: boolean) => void,
): void {
  const { replica } = api;
  const others = wasForwarded(call.headers.metadata)
    ? []
    : replica.machine.members.filter(
        ({ id }) => id !== replica.memberId && replica.isConnected(id),
      );
  const responses: Response[] = [];
  const cancels: Cancel[] = [];
  let left = others.length;
  /** The members that have neither responded nor reported the method as unimplemented. */
  let silent = others.length;
  let isOver = false;
  const end = (): void => {
    if (isOver) return;
    isOver = true;
    for (const cancel of cancels) cancel();
    done(responses, silent > 0);
  };
  if (left === 0) return end();
  call.hold(() => {
    const body = codecs.request.encode(request);
    const metadata = forwardedMetadata(api, call.headers);
    const roundTripMs = replica.roundTripMs(others.map(({ id }) => id));
    const timeoutMs = QUERY_MS + Math.round(QUERY_ROUND_TRIPS * roundTripMs);
    const headers = { method: call.headers.method, metadata, timeoutMs };
    cancels.push(replica.after(timeoutMs, end));
    const isLast = (): boolean => --left === 0;
    const query = (channel: Channel | null): void => {
      if (channel === null) return void (isLast() && end());
      const cancel = callMember(channel, headers, [body], ([bytes], code) => {
        const response = bytes === undefined ? null : tryDecode(codecs.response, bytes);
        if (response !== null) responses.push(response);
        if (code === Status.OK || code === Status.UNIMPLEMENTED) silent--;
        if (isLast()) end();
      });
      cancels.push(cancel);
    };
    for (const { id } of others) cancels.push(whenLinked(replica, id, timeoutMs, query));
    return () => {
      isOver = true;
      for (const cancel of cancels) cancel();
    };
  });
}
