/**
 * Sends a request to all other members and collects their responses. Members that are down or run
 * an older release contribute nothing.
 */
import { type Channel, Status } from '@conclave/base';
import type { Cancel } from '@conclave/replica';
import type { Codec } from '@conclave/wire';
import type { ApiContext } from '../context.js';
import { forwardedMetadata, wasForwarded } from './to-leader.js';
import type { UnaryCall } from '../call/unary-call.js';
import { decodeResponse, whenLinked } from './member-link.js';

/** Short, because a user is waiting for the result. */
const TIMEOUT_MS = 1_000;

/**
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
    const metadata = forwardedMetadata(api, call.headers, undefined);
    cancels.push(replica.after(TIMEOUT_MS, end));
    const isLast = (): boolean => --left === 0;
    const query = (channel: Channel | null): void => {
      if (channel === null) return void (isLast() && end());
      const peerCall = channel.open(call.headers.method, metadata, TIMEOUT_MS, {
        message: (bytes) => {
          const response = decodeResponse(codecs.response, bytes);
          if (response !== null) responses.push(response);
        },
        ended: (code) => {
          if (code === Status.OK || code === Status.UNIMPLEMENTED) silent--;
          if (isLast()) end();
        },
        drained: () => undefined,
      });
      peerCall.send(body);
      peerCall.halfClose();
      cancels.push(() => peerCall.cancel());
    };
    for (const { id } of others) cancels.push(whenLinked(replica, id, TIMEOUT_MS, query));
    return () => {
      isOver = true;
      for (const cancel of cancels) cancel();
    };
  });
}
